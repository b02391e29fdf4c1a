import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { stringify } from "yaml";
import { ALERTS, type AlertRule } from "../../deploy/alerts.ts";
import { eventually } from "../../support/eventually.ts";
import { HANGS_AFTER_MS } from "../../support/until.ts";

export interface Target {
  readonly cluster: string;
  /** `host:port` of a daemon's /metrics. */
  readonly address: string;
}

type Labels = Readonly<Record<string, string>>;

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

/** Runs Prometheus with the rules of alerts.yaml. Only their times differ: every `for` is 3 s, and rates are taken over 15 s. */
export async function startPrometheus(targets: readonly Target[]): Promise<Prometheus> {
  await using parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-prometheus-`)).path;
  writeConfiguration(folder);
  writeTargets(folder, targets);
  const child = spawn(
    "prometheus",
    ["--config.file=prometheus.yaml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0"],
    { cwd: folder, stdio: ["ignore", "ignore", "pipe"] },
  );
  await once(child, "spawn");
  const exited = once(child, "exit");
  parts.defer(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  let log = "";
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  const get = async <T>(path: string): Promise<T> => {
    const address = /"Listening on".* address=(\S+)/.exec(log)?.[1] ?? assert.fail(log);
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

function writeConfiguration(folder: string): void {
  const rules = ALERTS.map((rule) => ({
    ...rule,
    expr: rule.expr.replaceAll("[5m]", "[15s]"),
    for: `${WAIT_SECONDS}s`,
  }));
  writeFileSync(`${folder}/rules.yaml`, stringify({ groups: [{ name: "causeway", rules }] }));
  const configuration = {
    global: { scrape_interval: "2s", evaluation_interval: "1s" },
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
