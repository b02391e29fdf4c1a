import { setTimeout as sleep } from "node:timers/promises";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";
import { clusterOf, percentile } from "../support/demo.ts";
import { create, exportOne, untilImported } from "../support/many-services.ts";
import { dropPacketsTo } from "../support/packet-filter.ts";
import { cpuSecondsOf, untilAtRest } from "../support/process-usage.ts";
import { SliceWatch } from "./slice-watch.ts";

const MEMBERS: ResourceName = "clustersetmembers.causeway.dev";
/** Longer than the delays of the work that follows a change: conditions, Events and the check of the slices. */
const DELAYED_WORK_MS = 32_000;

/** The failover in the importing cluster. Times start at the failure. */
export interface Death {
  /** Until the first service has moved. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** CPU time of the daemon until the last service has moved. */
  readonly cpuMs: number;
  /** Includes the work that waits until the traffic has moved. */
  readonly cpuUntilRestMs: number;
  readonly writes: readonly EndpointSlice[];
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}

export async function until(holds: () => boolean, limitMs = 600_000): Promise<void> {
  const end = performance.now() + limitMs;
  while (!holds()) {
    if (performance.now() > end) throw new Error("the clusters did not come to rest");
    await sleep(20);
  }
}

export function signal(cluster: RunningCluster, name: "SIGSTOP" | "SIGCONT"): void {
  const { pid } = cluster.daemon;
  if (pid === undefined) throw new Error(`${cluster.id} has no daemon`);
  process.kill(pid, name);
}

/** Lets east and west export the same services, and waits until north has imported them. */
export async function prepare(demo: Demo, services: number): Promise<void> {
  const [east, west, north] = [clusterOf(demo, "east"), clusterOf(demo, "west"), clusterOf(demo, "north")];
  create(north, "failoverpolicies.causeway.dev", {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { namespace: "shop", name: "west-first" },
    spec: { targetRef: { selector: {} }, tiers: [{ type: "Clusters", clusters: ["west"] }] },
  });
  // East must not import from west: its own failover would compete with that of north for the same cores.
  await refuseExports(east, "west");
  for (let at = 0; at < services; at += 1) {
    for (const cluster of [east, west]) exportOne(cluster, at, 2);
    if (at % 50 === 0) await sleep(1);
  }
  for (const cluster of [north, east, west]) await untilImported(cluster, services, performance.now());
  for (const cluster of [north, east, west]) await untilAtRest(cluster.daemon.pid!);
  await untilDelayedWorkIsDone(north);
}

async function refuseExports({ api: { storage } }: RunningCluster, name: string): Promise<void> {
  await until(() => storage.get(MEMBERS, { name }) !== undefined);
  const withoutGrants = { ...storage.get(MEMBERS, { name })!, spec: { grants: { namespaces: [] } } };
  storage.update(MEMBERS, withoutGrants);
}

async function untilDelayedWorkIsDone({ daemon }: RunningCluster): Promise<void> {
  await sleep(DELAYED_WORK_MS);
  await untilAtRest(daemon.pid!);
}

export async function silentDeath(west: RunningCluster, north: RunningCluster): Promise<Death> {
  using watch = new SliceWatch(north, "west");
  using _filter = dropPacketsTo(west.daemon.pid!);
  const cpuBefore = cpuSecondsOf(north.daemon.pid!);
  const usedMs = () => 1_000 * (cpuSecondsOf(north.daemon.pid!) - cpuBefore);
  signal(west, "SIGSTOP");
  const startedAt = performance.now();
  await until(() => watch.readyCount === 0);
  const cpuMs = usedMs();
  const times = [...watch.changedAt.values()].map((at) => at - startedAt);
  const [firstMs, halfMs, lastMs] = [percentile(times, 0), percentile(times, 0.5), percentile(times, 1)];
  await untilDelayedWorkIsDone(north);
  const cpuUntilRestMs = usedMs();
  console.log(
    `  silent death: first service ${seconds(firstMs)}, half ${seconds(halfMs)}, last ${seconds(lastMs)}; ${watch.writes} writes, ${watch.deletes} deletes`,
  );
  console.log(
    `  CPU: ${seconds(cpuMs)}, or ${(cpuMs / times.length).toFixed(2)} ms for each service; ${seconds(cpuUntilRestMs)} until the daemon is at rest`,
  );
  return { firstMs, lastMs, cpuMs, cpuUntilRestMs, writes: watch.written };
}
