import { mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseDocument } from "yaml";
import type { ExtraSettings } from "../../src/demo/daemon-config.ts";
import { type Demo, type DemoOptions, type RunningCluster, startDemo } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { untilReady } from "../../src/demo/ready.ts";
import { DaemonError } from "../../src/model/errors.ts";
import { ready } from "../../test/daemon/demo-clusters.ts";

/** Neither `npm start` nor the tests use these ports by default. If a range is taken, the next one is tried. */
const FIRST_PORT_BASE = 24_300;
const LAST_PORT_BASE = 24_900;
const PORTS_EACH = 100;
/** The demo does not use this offset from a cluster's gossip port. */
export const CHECK_PORT_OFFSET = 2_000;

/** Starts the demo's three clusters in a temporary folder, calls `run`, and deletes the folder. */
export async function withDemo<T>(
  settings: ExtraSettings,
  run: (demo: Demo) => Promise<T>,
  replicas = 1,
  programOf: DemoOptions["programOf"] = () => undefined,
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), "causeway-bench-"));
  try {
    await using demo = await startOnFreePorts({ folder, settings, replicas, programOf });
    await untilReady(demo, new AbortController().signal);
    return await run(demo);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Like {@link withDemo}, with the default settings and this program as every daemon. */
export function withDemoOf<T>(program: string, run: (demo: Demo) => Promise<T>): Promise<T> {
  return withDemo({}, run, 1, () => program);
}

/** Like {@link withDemoOf}, with one cluster that has no examples. */
export async function withOneCluster<T>(
  program: string,
  run: (cluster: RunningCluster, demo: Demo) => Promise<T>,
): Promise<T> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "causeway-bench-"));
  const places = [{ id: "east", region: "eu", zones: ["eu-a", "eu-b"], examples: ["namespace"] }];
  // A starved daemon must not lose its Lease.
  const settings = { replica: { leaseMs: 60_000, renewMs: 40_000 } };
  await using demo = await startOnFreePorts({
    folder: folder.path,
    places,
    settings,
    programOf: () => program,
  });
  await untilReady(demo, new AbortController().signal);
  return await run(demo.clusters[0]!, demo);
}

async function startOnFreePorts(options: Omit<DemoOptions, "portBase" | "onDaemonExit">): Promise<Demo> {
  for (let portBase = FIRST_PORT_BASE; ; portBase += PORTS_EACH) {
    try {
      return await startDemo({ ...options, portBase, onDaemonExit: () => {} });
    } catch (error) {
      const isTaken = error instanceof DaemonError && error.code === "PORT_TAKEN";
      if (!isTaken || portBase === LAST_PORT_BASE) throw error;
    }
  }
}

/** Turns on the health check, which is the default in a pod. Outside a pod, it dials only loopback addresses. */
export async function restartWithChecks(cluster: RunningCluster): Promise<void> {
  const { configFile, daemon, ports } = cluster;
  const listen = `${DEMO_HOST}:${ports.gossip + CHECK_PORT_OFFSET}`;
  const config = parseDocument(readFileSync(configFile, "utf8"));
  config.set("checks", { listen, advertise: [listen] });
  writeFileSync(configFile, String(config));
  await daemon.replace();
  await ready(cluster);
  if (readFileSync(cluster.logFile, "utf8").includes("health check is off"))
    throw new Error(`the daemon of ${cluster.id} cannot listen for checks at ${listen}`);
}

export function clusterOf({ clusters }: Demo, id: string): RunningCluster {
  const found = clusters.find((cluster) => cluster.id === id);
  if (found === undefined) throw new Error(`no cluster ${id}`);
  return found;
}

/** Reads `/metrics` once. @returns a function that returns the value of a metric, summed over its series */
export async function metrics({ ports }: RunningCluster): Promise<(name: string) => number> {
  // Do not use keep-alive: the server closes idle connections, and a request on one of them would fail.
  const headers = { connection: "close" };
  const answer = await fetch(`http://${DEMO_HOST}:${ports.http}/metrics`, { headers });
  const lines = (await answer.text()).split("\n");
  return (name) => {
    const series = lines.filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
    return series.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
  };
}

/** Returns the value below which this share of the samples lies. `share` is a number from 0 to 1. */
export function percentile(samples: readonly number[], share: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? Number.NaN;
}
