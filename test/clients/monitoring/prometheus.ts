import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { stringify } from "yaml";
import { type AlertRule, RULES } from "../../deploy/alerts.ts";
import { eventually } from "../../support/eventually.ts";
import { HANGS_AFTER_MS } from "../../support/until.ts";
import { startServer } from "./server-process.ts";

export interface Target {
  readonly cluster: string;
  /** `host:port` of a daemon's /metrics. */
  readonly address: string;
}

export type Labels = Readonly<Record<string, string>>;

export interface FiringAlert {
  /** The cluster, the alert, and its peer or code: `east CausewayPeerSilent west`. */
  readonly id: string;
  readonly labels: Labels;
  readonly annotations: AlertRule["annotations"];
}

export interface Prometheus extends AsyncDisposable {
  /** All firing alerts except CausewayWatchdog. */
  alerts(): Promise<readonly FiringAlert[]>;
  query(expression: string): Promise<readonly { readonly metric: Labels }[]>;
  setTargets(targets: readonly Target[]): void;
}

const WAIT_SECONDS = 3;

export interface Setup {
  readonly rules: readonly object[];
  readonly scrapeInterval: string;
  readonly evaluationInterval: string;
  /** `host:port` of each. */
  readonly alertmanagers: readonly string[];
}

/** The rules of alerts.yaml with other times: every `for` is 3 s, a state is kept for 3 s, and rates are taken over 15 s. */
const QUICK: Setup = {
  rules: RULES.map((rule) => ({
    ...rule,
    expr: rule.expr.replaceAll("[5m]", "[15s]").replaceAll("[3m]", `[${WAIT_SECONDS}s]`),
    ...("alert" in rule && { for: `${WAIT_SECONDS}s` }),
  })),
  scrapeInterval: "2s",
  evaluationInterval: "1s",
  alertmanagers: [],
};

export async function startPrometheus(targets: readonly Target[], setup = QUICK): Promise<Prometheus> {
  await using parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-prometheus-`)).path;
  writeConfiguration(folder, setup);
  writeTargets(folder, targets);
  const { address } = parts.use(
    await startServer("prometheus", ["--config.file=prometheus.yaml", "--storage.tsdb.path=data"], folder),
  );
  const get = async <T>(path: string): Promise<T> => {
    const response = await fetch(`http://${address}/api/v1/${path}`);
    if (!response.ok) assert.fail(`${path}: ${await response.text()}`);
    return ((await response.json()) as { data: T }).data;
  };
  const query: Prometheus["query"] = async (expression) =>
    (await get<{ result: { metric: Labels }[] }>(`query?query=${encodeURIComponent(expression)}`)).result;
  await eventually(
    "Prometheus has scraped every target",
    async () => (await query("up")).length === targets.length,
  );
  const opened = parts.move();
  return {
    query,
    async alerts() {
      const { alerts } = await get<{ alerts: (Omit<FiringAlert, "id"> & { state: string })[] }>("alerts");
      return alerts
        .filter(({ state, labels }) => state === "firing" && labels.alertname !== "CausewayWatchdog")
        .map(({ labels, annotations }) => ({
          id: [labels.cluster, labels.alertname, labels.peer, labels.code].filter(Boolean).join(" "),
          labels,
          annotations,
        }));
    },
    setTargets: (next) => writeTargets(folder, next),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}

/** Waits until exactly the alerts with these ids fire, for so long that any other pending alert would have fired too. */
export async function untilAlerts(
  prometheus: Prometheus,
  ids: readonly string[],
  ignored?: RegExp,
): Promise<readonly FiringAlert[]> {
  const endMs = performance.now() + 2 * HANGS_AFTER_MS;
  for (let stableSeconds = 0; ; await sleep(1_000)) {
    const alerts = (await prometheus.alerts()).filter(({ id }) => !ignored?.test(id));
    const firing = new Set(alerts.map(({ id }) => id));
    if (performance.now() > endMs) assert.deepEqual(firing, new Set(ids));
    stableSeconds = isDeepStrictEqual(firing, new Set(ids)) ? stableSeconds + 1 : 0;
    if (stableSeconds > 2 * WAIT_SECONDS) return alerts;
  }
}

function writeConfiguration(
  folder: string,
  { rules, scrapeInterval, evaluationInterval, alertmanagers }: Setup,
): void {
  writeFileSync(`${folder}/rules.yaml`, stringify({ groups: [{ name: "causeway", rules }] }));
  const configuration = {
    global: { scrape_interval: scrapeInterval, evaluation_interval: evaluationInterval },
    alerting: { alertmanagers: [{ static_configs: [{ targets: alertmanagers }] }] },
    rule_files: ["rules.yaml"],
    // The Prometheus operator names the job after the PodMonitor.
    scrape_configs: [
      {
        job_name: "causeway-system/causeway",
        file_sd_configs: [{ files: ["targets.json"], refresh_interval: "1s" }],
      },
    ],
  };
  writeFileSync(`${folder}/prometheus.yaml`, stringify(configuration));
}

function writeTargets(folder: string, targets: readonly Target[]): void {
  const groups = targets.map(({ cluster, address }) => ({
    targets: [address],
    labels: { cluster, pod: address },
  }));
  writeFileSync(`${folder}/targets.json`, JSON.stringify(groups));
}
