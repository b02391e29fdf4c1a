/** The configurations of Alertmanager under which the alerts must arrive. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { allYamlOf } from "../documents.ts";
import type { Route, Routing } from "./alertmanager.ts";

interface AlertmanagerConfig {
  readonly metadata: { readonly namespace: string };
  readonly spec: {
    readonly route: {
      readonly receiver: string;
      readonly matchers: readonly Readonly<Record<"name" | "matchType" | "value", string>>[];
      readonly groupBy: readonly string[];
      readonly groupInterval: string;
    };
  };
}

const PAGE = readFileSync(new URL("../../../deploy/manual/topics/monitoring.md", import.meta.url), "utf8");
const [manual, teamConfig] = allYamlOf(PAGE).map((text): unknown => parse(text)) as [
  Routing,
  AlertmanagerConfig,
];

/** The defaults of Alertmanager. They are written out, so that a test can shorten them. */
const DEFAULT_TIMES = { group_wait: "30s", group_interval: "5m", repeat_interval: "4h" };

export const MANUAL_ROUTING: Routing = { ...manual, route: { ...DEFAULT_TIMES, ...manual.route } };

/** The Prometheus operator limits such a route to the object's namespace, puts it first, and lets the alert continue to the other routes. */
function routeOf({ metadata, spec: { route } }: AlertmanagerConfig): Route {
  return {
    receiver: route.receiver,
    matchers: [
      ...route.matchers.map(({ name, matchType, value }) => `${name}${matchType}"${value}"`),
      `namespace="${metadata.namespace}"`,
    ],
    group_by: route.groupBy,
    group_interval: route.groupInterval,
    continue: true,
  };
}

const heartbeat = manual.route.routes!.find(({ receiver }) => receiver === "heartbeat")!;

function inhibit(source: string, target: string, ...alsoEqual: readonly string[]): object {
  return { source_matchers: [source], target_matchers: [target], equal: ["namespace", ...alsoEqual] };
}

/**
 * Behaves like the defaults of kube-prometheus (manifests/alertmanager-secret.yaml there), with the manual's route for the watchdog and its AlertmanagerConfig.
 * Alerts are grouped by namespace, and a higher severity inhibits a lower one of the same alert.
 */
export const KUBE_PROMETHEUS_ROUTING: Routing = {
  route: {
    ...DEFAULT_TIMES,
    repeat_interval: "12h",
    receiver: "default",
    group_by: ["namespace"],
    routes: [
      routeOf(teamConfig),
      { ...heartbeat, group_interval: "1m" },
      { receiver: "nowhere", matchers: ['alertname="InfoInhibitor"'] },
      { receiver: "critical", matchers: ['severity="critical"'] },
    ],
  },
  inhibit_rules: [
    inhibit('alertname="InfoInhibitor"', 'severity="info"'),
    inhibit('severity="warning"', 'severity="info"', "alertname"),
    inhibit('severity="critical"', 'severity=~"info|warning"', "alertname"),
  ],
};

/** Like the rule of kube-prometheus, this fires for each namespace that has an alert with the severity `info`, and no worse one that fires. */
export const INFO_INHIBITOR = {
  alert: "InfoInhibitor",
  expr: `group by (namespace) (ALERTS{severity="info"})
    unless group by (namespace) (ALERTS{severity=~"critical|warning", alertstate="firing"})`,
  labels: { severity: "none" },
};

const UNIT_SECONDS = { s: 1, m: 60, h: 3_600, d: 86_400 } as const;

/** Divides all times in a configuration of Prometheus or Alertmanager by a factor. */
export function speedUp<T>(configuration: T, factor: number): T {
  const text = JSON.stringify(configuration).replaceAll(
    /(?<=["[:])(\d+)([smhd])(?=["\]:])/g,
    (_, count: string, unit: keyof typeof UNIT_SECONDS) =>
      `${(1_000 * Number(count) * UNIT_SECONDS[unit]) / factor}ms`,
  );
  return JSON.parse(text) as T;
}
