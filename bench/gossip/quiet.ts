import { parseArgs } from "node:util";
import type { ClusterId } from "../../src/model/names.ts";
import { deltaAfter, type LogState } from "../../src/store/log-state.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { clusterNames, Simulation } from "../../test/sim/simulation.ts";
import type { SimCluster } from "../../test/sim/world/cluster.ts";
import { pick, seededRandom } from "../../test/sim/world/random.ts";
import { checkFigure } from "../support/goal.ts";

// Measures the traffic of an idle clusterset, and how long two halves of a clusterset need to synchronize after a partition.
// The daemon's own core and codec run in virtual time. `--minutes 10` sets the duration of the partition, and `--clusters 14`
// the size of the clusterset. `--idle 1000` measures only an idle clusterset of that size, which takes 4 GiB
// (`NODE_OPTIONS=--max-old-space-size=6000`) and a few minutes.

const LATENCY_MS = 50;
const READY_MS = 30_000;
const IDLE_MS = 60_000;
/** Overhead of a sent frame: TCP and IP headers with timestamps, a TLS record, and the headers of HTTP/2 and gRPC. */
const FRAME_BYTES = 52 + 22 + 9 + 5;
const ACKNOWLEDGEMENT_BYTES = 52;
const TARGETS_KB = new Map([
  [10, 2],
  [50, 4],
  [100, 2.5],
]);
/** Target for all other sizes, up to 1,000 clusters. */
const DEFAULT_TARGET_KB = 8;
/** Clustersets above this size have no services and no seeds: their clusters know each other from the start. */
const LARGE_COUNT = 64;
const SERVICES = ["shop/cart", "shop/orders", "pay/api"];
const CHANGE_EVERY_MS = 1_000;
const STEP_MS = 20;
const GIVE_UP_MS = 60_000;

function startSet(clusterCount: number): Simulation {
  const simulation = new Simulation({
    seed: `quiet ${clusterCount}`,
    clusterCount,
    faults: [],
    faultPhaseMs: 1,
    changesPerSecond: 0,
    isSettled: true,
    path: { latencyMs: LATENCY_MS },
    ...(clusterCount > LARGE_COUNT && { services: [], seedsOf: () => [] }),
  });
  simulation.begin();
  simulation.advance(READY_MS);
  return simulation;
}

/** Bytes that all clusters have sent so far, including the overhead of TCP, TLS and gRPC. */
function sentBytes({ clusters }: Simulation): number {
  let bytes = 0;
  for (const { core } of clusters) {
    const { frames, bytes: payload } = core!.counters;
    bytes += payload.sent;
    for (const { direction, value } of frames)
      bytes += value * (direction === "sent" ? FRAME_BYTES : ACKNOWLEDGEMENT_BYTES);
  }
  return bytes;
}

function measureIdle(count: number): void {
  const simulation = startSet(count);
  const before = sentBytes(simulation);
  simulation.advance(IDLE_MS);
  const each = (sentBytes(simulation) - before) / count / IDLE_MS;
  checkFigure(`${count} idle clusters: each sends`, each, " KB/s", {
    atMost: TARGETS_KB.get(count) ?? DEFAULT_TARGET_KB,
  });
}

/** Returns the logs of all clusters, as each cluster currently has them. */
function snapshot({ clusters }: Simulation): ReadonlyMap<SimCluster, ReadonlyMap<ClusterId, LogState>> {
  return new Map(
    clusters.map((cluster) => {
      const store = cluster.store!;
      return [cluster, new Map([...store.origins()].map((origin) => [origin, store.logOf(origin)!]))];
    }),
  );
}

/**
 * Returns the minimum number of bytes that could synchronize all clusters, if each one received only the changes that it lacks.
 */
function minimumBytes(simulation: Simulation, held: ReturnType<typeof snapshot>): number {
  let bytes = 0;
  for (const { cluster: origin, store } of simulation.clusters) {
    const state = store!.logOf(origin)!;
    const { epoch, seq } = state.head.head.mark;
    for (const logs of held.values()) {
      const known = logs.get(origin)!.head.head.mark;
      if (known.seq === seq) continue;
      const records = deltaAfter(state, known) ?? [];
      const frame = {
        kind: "delta",
        log: { origin, scope: "" },
        to: { epoch, seq },
        chunk: 0,
        records: records.map(({ key, payload }) => (payload === undefined ? { key } : { key, payload })),
        dropped: [],
        repair: false,
        completedBuckets: [],
        head: state.head.signed,
      } as const;
      bytes += encodeFrame(frame).length;
    }
  }
  return bytes;
}

function haveAll({ clusters }: Simulation): boolean {
  return clusters.every((origin) => {
    const seq = origin.store!.logOf(origin.cluster)!.head.head.mark.seq;
    return clusters.every(({ store }) => store!.logOf(origin.cluster)?.head.head.mark.seq === seq);
  });
}

function recordBytes({ clusters }: Simulation): number {
  return clusters.reduce((sum, { core }) => sum + core!.counters.bytes.received, 0);
}

function measureHealing(minutes: number, count: number): void {
  const forMs = minutes * 60_000;
  const simulation = startSet(count);
  const random = seededRandom("halves");
  for (const cluster of simulation.clusters) {
    for (let atMs = 0; atMs < forMs - CHANGE_EVERY_MS; atMs += CHANGE_EVERY_MS)
      simulation.timeline.after(atMs + random() * CHANGE_EVERY_MS, () =>
        simulation.change(cluster, pick(random, SERVICES)),
      );
  }
  const names = clusterNames(count).slice(0, count / 2);
  simulation.inject({ atMs: 0, kind: "partition", names, forMs });
  simulation.advance(forMs - 1);
  const [held, before, healedMs] = [snapshot(simulation), recordBytes(simulation), simulation.timeline.nowMs];
  while (!haveAll(simulation) && simulation.timeline.nowMs < healedMs + GIVE_UP_MS)
    simulation.advance(STEP_MS);
  const tookMs = simulation.timeline.nowMs - healedMs;
  console.log(
    `  two halves of ${count} clusters, ${minutes} minutes partitioned, one change per second in each cluster`,
  );
  checkFigure("until all clusters are in sync", tookMs / 1_000, " s", { atMost: 3 });
  checkFigure(
    "bytes sent, relative to the minimum",
    (recordBytes(simulation) - before) / minimumBytes(simulation, held),
    " ×",
    {
      atMost: 2,
    },
  );
}

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "2" },
    clusters: { type: "string", default: "50" },
    idle: { type: "string" },
  },
});
if (values.idle !== undefined) measureIdle(Number(values.idle));
else {
  for (const count of TARGETS_KB.keys()) measureIdle(count);
  measureHealing(Number(values.minutes), Number(values.clusters));
}
