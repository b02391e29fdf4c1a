import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { isReachable } from "../../src/model/member.ts";
import { detectionTimes, startIdleSet } from "../../test/sim/detection.ts";
import type { Fault } from "../../test/sim/faults/faults.ts";
import { integer } from "../../test/sim/options.ts";
import type { Simulation, SimulationOptions } from "../../test/sim/simulation.ts";
import { loadProgram, THIS_PROGRAM } from "../../test/sim/world/program.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";

// Measures how soon a failed cluster is found unreachable, and counts running clusters that are found unreachable by mistake. The
// daemon's own core runs in virtual time, so the figures are the same on every machine.
//
//   --clusters 16      measures only silent deaths, in a set of this size
//   --rtt 250          round trip in ms, default 100
//   --loss 10          packet loss in percent, default 0
//   --conservative     as with `gossip.failureDetection: conservative`
//   --beside FOLDER    measures only a rolling update from the copy of `src` in this folder

const MESH_DEAD_MS = 15_000;
const OVERLAY_DEAD_MS = 45_000;
const RELAYED_DEAD_MS = 60_000;
const TARGET = "c0001";
const PAUSE: Fault = { atMs: 0, kind: "stop", a: TARGET, forMs: 3_000 };

const { values } = parseArgs({
  options: {
    clusters: { type: "string" },
    rtt: { type: "string", default: "100" },
    loss: { type: "string", default: "0" },
    conservative: { type: "boolean", default: false },
    beside: { type: "string" },
  },
});
const path = {
  latencyMs: integer("--rtt", values.rtt, 1, 1_000) / 2,
  lossRatio: integer("--loss", values.loss, 0, 50) / 100,
};

function startSet(count: number, run: number, options: Partial<SimulationOptions> = {}): Simulation {
  const limits = { hasFastDetection: !values.conservative };
  return startIdleSet(count, { seed: `detection ${count} ${run}`, path, limits, ...options });
}

/** @returns times in ms until the clusters that had a session with a failed cluster, and the rest, found it unreachable */
function measureDeaths(count: number, isSilent = true): Record<"neighbours" | "rest", number[]> {
  const result = { neighbours: [] as number[], rest: [] as number[] };
  for (let run = 0; run < 300 / count; run += 1) {
    const set = startSet(count, run);
    const members = set
      .cluster(TARGET)
      .core!.members()
      .filter(({ self }) => !self);
    const forMs = set.isMesh ? MESH_DEAD_MS : OVERLAY_DEAD_MS;
    // A silent cluster does not even refuse connections.
    const faults: Fault[] = [{ atMs: 0, kind: "crash", a: TARGET, isSilent, forMs }];
    if (isSilent) faults.push({ atMs: 0, kind: "isolate", a: TARGET, forMs });
    const times = detectionTimes(set, TARGET, faults, forMs - 1);
    for (const { cluster, verdict } of members)
      result[verdict === "connected" ? "neighbours" : "rest"].push(times.get(cluster) ?? Infinity);
  }
  return result;
}

function printDeaths(what: string, tookMs: readonly number[], targetSeconds: number): void {
  const p50 = (percentile(tookMs, 0.5) / 1_000).toFixed(2);
  checkFigure(`${what} (p50 ${p50} s), p99`, percentile(tookMs, 0.99) / 1_000, " s", {
    atMost: targetSeconds,
  });
}

function measureSilentDeaths(count: number): void {
  const { neighbours, rest } = measureDeaths(count);
  printDeaths(`silent death, ${count} clusters`, neighbours, targetSecondsOf(count));
  if (rest.length > 0) printDeaths("  clusters without a session", rest, 30);
}

/** Of three clusters, two have no session with each other. One of them fails. */
function measureRelayedDeaths(): void {
  const observer = "c0002";
  const forMs = RELAYED_DEAD_MS;
  const death: Fault[] = [
    { atMs: 0, kind: "crash", a: TARGET, isSilent: true, forMs },
    { atMs: 0, kind: "isolate", a: TARGET, forMs },
  ];
  for (const isCut of [true, false]) {
    const tookMs = Array.from({ length: 50 }, (_, run) => {
      const set = startSet(3, run, { isSettled: false, outboundOnly: isCut ? [] : [TARGET, observer] });
      if (isCut)
        set.inject({ atMs: 0, kind: "cut", a: TARGET, b: observer, isOneWay: false, forMs: 2 * forMs });
      set.advance(10_000 + 310 * run);
      return detectionTimes(set, TARGET, death, forMs - 1).get(observer) ?? Infinity;
    });
    printDeaths(isCut ? "behind a cut link" : "between outbound-only clusters", tookMs, 8);
  }
}

function targetSecondsOf(count: number): number {
  if (count < 5) return 4;
  if (count <= 16) return 2.5;
  return count <= 64 ? 3 : 12;
}

/** Counts how often a cluster was found unreachable. @param except a cluster that counts neither as observer nor as peer */
function countDemotions({ notes }: Simulation, except?: string): number {
  return notes.filter(
    ({ by, note }) =>
      by !== except && note.kind === "peerState" && note.cluster !== except && !isReachable(note.to),
  ).length;
}

/** Applies a fault to 20 new sets. In the same set, repeated faults would switch the host checks off. */
function countMistakes(fault: Fault, clusterCount = 8, except?: string): number {
  let count = 0;
  for (let run = 0; run < 20; run += 1) {
    const set = startSet(clusterCount, run);
    set.inject(fault);
    set.advance(("forMs" in fault ? fault.forMs : 0) + 10_000);
    count += countDemotions(set, except);
  }
  return count;
}

function measureMistakes(): void {
  const none = { atMost: 0 };
  const outage = (forMs: number): Fault => ({ atMs: 0, kind: "isolate", a: TARGET, forMs });
  checkFigure("a process pauses for 3 s: demotions", countMistakes(PAUSE), "", none);
  checkFigure(
    "30 % loss begins: demotions",
    countMistakes({ atMs: 0, kind: "loss", ratio: 0.3, forMs: 60_000 }),
    "",
    none,
  );
  checkFigure(
    "a cluster is cut off: demotions among the others",
    countMistakes(outage(30_000), 8, TARGET),
    "",
    none,
  );
  for (const forMs of [1_000, 1_500, 2_000, 3_000])
    console.log(
      `  network outage of ${forMs} ms: ${countMistakes(outage(forMs))} demotions of 280 possible; in a set of two ${countMistakes(outage(forMs), 2)} of 40`,
    );
}

/** Replaces the daemons of 8 clusters one by one. After each, a daemon of either version pauses. */
async function measureRollingUpdate(folder: string): Promise<void> {
  const older = await loadProgram(resolve(folder));
  const programs = new Map<string, object>();
  const programOf = (name: string) => {
    const program = { ...older };
    programs.set(name, program);
    return program;
  };
  let count = 0;
  for (let run = 0; run < 5; run += 1) {
    const set = startSet(8, run, { programOf });
    for (const { name } of set.clusters) {
      Object.assign(programs.get(name)!, THIS_PROGRAM);
      set.inject({ atMs: 0, kind: "restart", a: name, forMs: 5_000 });
      for (const a of [name, set.clusters.at(-1)!.name]) {
        set.advance(12_000);
        set.inject({ atMs: 0, kind: "stop", a, forMs: 3_000 });
      }
      set.advance(10_000);
    }
    count += countDemotions(set);
  }
  checkFigure("5 rolling updates with pauses of 3 s: demotions", count, "", { atMost: 0 });
}

if (values.beside !== undefined) {
  await measureRollingUpdate(values.beside);
} else if (values.clusters !== undefined) {
  measureSilentDeaths(integer("--clusters", values.clusters, 2, 1_000));
} else {
  measureMistakes();
  printDeaths("broken connections, 16 clusters", measureDeaths(16, false).neighbours, 2.5);
  measureRelayedDeaths();
  for (const count of [2, 3, 16, 64, 100]) measureSilentDeaths(count);
}
