import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import { isReachable } from "../../src/model/member.ts";
import { detectionTimes, silentDeath, startIdleSet } from "../../test/sim/detection.ts";
import type { Fault } from "../../test/sim/faults/faults.ts";
import { integer } from "../../test/sim/options.ts";
import { clusterNames, type Simulation, type SimulationOptions } from "../../test/sim/simulation.ts";
import {
  countDemotionsWithStalls,
  detectAfterStalls,
  LONG_STALLS,
  SHORT_STALLS,
} from "../../test/sim/stalls.ts";
import { loadProgram, type Program, THIS_PROGRAM } from "../../test/sim/world/program.ts";
import { RELEASE } from "../support/bundles.ts";
import { percentile } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { LargeSetMistakes, measureLargeDeaths } from "./large-sets.ts";
import { measureLostRegion } from "./lost-region.ts";
import { allowedBeside, loadRelease } from "./released-program.ts";

// Measures how soon a failed cluster is found unreachable, and counts running clusters that are found unreachable by mistake. The
// daemon's own core runs in virtual time, so the figures are the same on every machine.
//
//   --clusters 16      measures only silent deaths, in a set of this size
//   --hubs 3           with --clusters: the set has this many hubs
//   --region           with --clusters: one of three regions fails at once
//   --once             with --region: makes one run instead of three, for large sets
//   --deaths 5         clusters that fail in a set without a full mesh, default 20
//   --overlay 32       measures only false demotions, in an overlay of this size
//   --rtt 250          round trip in ms, default 100
//   --loss 10          packet loss in percent, default 0
//   --busy             measures only daemons that stall, and sets of 8 in which packet loss begins
//   --conservative     as with `gossip.failureDetection: conservative`
//   --beside FOLDER    measures only a rolling update from the copy of `src` in this folder
//
// The largest failures are not measured by default, because each takes several minutes, and the first needs 5 GiB:
//
//   --clusters 1000 --deaths 1
//   --clusters 255 --region --once
//   --clusters 255 --region --once --hubs 3

const MESH_DEAD_MS = 15_000;
const RELAYED_DEAD_MS = 60_000;
/** With these limits, sets that are quick to simulate form an overlay too. */
const EARLY_OVERLAY = { meshMax: 16, meshAgain: 12 };
/** Number of faults of each kind in an overlay. */
const OVERLAY_TRIALS = 12;
const LOSS_RUNS = 200;
/** Number of runs for each size of the set and each length of stalls. */
const STALL_RUNS = 150;
const TARGET = "c0001";
const PAUSE: Fault = { atMs: 0, kind: "stop", a: TARGET, forMs: 3_000 };

const { values } = parseArgs({
  options: {
    clusters: { type: "string" },
    hubs: { type: "string" },
    region: { type: "boolean", default: false },
    once: { type: "boolean", default: false },
    deaths: { type: "string", default: "20" },
    overlay: { type: "string" },
    rtt: { type: "string", default: "100" },
    loss: { type: "string", default: "0" },
    busy: { type: "boolean", default: false },
    conservative: { type: "boolean", default: false },
    beside: { type: "string" },
  },
});
const path = {
  latencyMs: integer("--rtt", values.rtt, 1, 1_000) / 2,
  lossRatio: integer("--loss", values.loss, 0, 50) / 100,
};

function optionsOf(count: number, run: number): Partial<SimulationOptions> {
  return { seed: `detection ${count} ${run}`, path, limits: { hasFastDetection: !values.conservative } };
}

function startSet(count: number, run: number, options: Partial<SimulationOptions> = {}): Simulation {
  return startIdleSet(count, { ...optionsOf(count, run), ...options });
}

/** @returns times in ms until the other clusters of a full mesh found a failed cluster unreachable */
function measureMeshDeaths(count: number, isSilent = true): number[] {
  const forMs = MESH_DEAD_MS;
  const crash: Fault = { atMs: 0, kind: "crash", a: TARGET, isSilent: false, forMs };
  return Array.from({ length: Math.ceil(300 / count) }, (_, run) => {
    const set = startSet(count, run);
    const times = detectionTimes(set, TARGET, isSilent ? silentDeath(TARGET, forMs) : [crash], forMs - 1);
    return set.clusters.flatMap(({ name }) => (name === TARGET ? [] : (times.get(name) ?? Infinity)));
  }).flat();
}

function printDeaths(what: string, tookMs: readonly number[], targetSeconds: number): void {
  const p50 = (percentile(tookMs, 0.5) / 1_000).toFixed(2);
  checkFigure(`${what} (p50 ${p50} s), p99`, percentile(tookMs, 0.99) / 1_000, " s", {
    atMost: targetSeconds,
  });
}

function measureSilentDeaths(count: number, hubCount = 0): void {
  if (hubCount === 0 && count <= GOSSIP_LIMITS.meshMax) {
    printDeaths(`silent death, ${count} clusters`, measureMeshDeaths(count), meshSecondsOf(count));
    return;
  }
  const deathCount = Math.min(integer("--deaths", values.deaths, 1, 500), Math.ceil((count - hubCount) / 2));
  const hubs = hubCount > 0 && { hubs: clusterNames(hubCount) };
  const { neighbours, rest } = measureLargeDeaths(count, deathCount, { ...optionsOf(count, 0), ...hubs });
  const what = `silent death, ${count} clusters${hubs ? `, ${hubCount} hubs` : ""}`;
  printDeaths(what, neighbours, hubs ? 5 : 4);
  if (rest.length > 0) printDeaths("  clusters without a session", rest, hubs ? 6.5 : 5);
}

/** Of three clusters, two have no session with each other. One of them fails. */
function measureRelayedDeaths(): void {
  const observer = "c0002";
  const forMs = RELAYED_DEAD_MS;
  const death = silentDeath(TARGET, forMs);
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

function meshSecondsOf(count: number): number {
  if (count < 5) return 4;
  return count <= 16 ? 2.5 : 3;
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

function outage(forMs: number): Fault {
  return { atMs: 0, kind: "isolate", a: TARGET, forMs };
}

function measureMistakes(): void {
  const none = { atMost: 0 };
  checkFigure("a process pauses for 3 s: demotions", countMistakes(PAUSE), "", none);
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

/** A lossy path sometimes loses all probes, so this has a rate, and not a count of 0. */
function measureLossThatBegins(): void {
  let mistaken = 0;
  for (let run = 0; run < LOSS_RUNS; run += 1) {
    const set = startSet(8, run);
    set.inject({ atMs: 0, kind: "loss", ratio: 0.3, forMs: 60_000 });
    set.advance(70_000);
    if (countDemotions(set) > 0) mistaken += 1;
  }
  checkFigure(`30 % loss begins: of ${LOSS_RUNS} runs, with a demotion`, (100 * mistaken) / LOSS_RUNS, " %", {
    atMost: 5,
  });
}

/** Measures how a minute of stalls affects a later detection, and compares false demotions during stalls with the last release. */
async function measureStalls(): Promise<void> {
  const released = await loadRelease();
  const limits = { hasFastDetection: !values.conservative };
  for (const count of [2, 3]) {
    const tookMs = Array.from({ length: 50 }, (_, run) => detectAfterStalls(count, run, { path, limits }));
    const what = `death after stalls, ${count} clusters (p50 ${(percentile(tookMs, 0.5) / 1_000).toFixed(2)} s), max`;
    checkFigure(what, Math.max(...tookMs) / 1_000, " s", { atMost: 5 });
  }
  for (const lossRatio of [0, 0.1, 0.3]) {
    const countIn = (program: Program): number => {
      let sum = 0;
      for (const count of [2, 3])
        for (const stalls of [SHORT_STALLS, LONG_STALLS])
          for (let run = 0; run < STALL_RUNS; run += 1)
            sum += countDemotionsWithStalls(count, run, stalls, lossRatio, {
              limits,
              programOf: () => program,
            });
      return sum;
    };
    const releasedCount = countIn(released);
    checkFigure(
      `${4 * STALL_RUNS} runs of stalls, ${100 * lossRatio} % loss (${RELEASE}: ${releasedCount})`,
      countIn(THIS_PROGRAM),
      " demotions",
      { atMost: lossRatio === 0 ? releasedCount : allowedBeside(releasedCount) },
    );
  }
}

/**
 * Compares an overlay with a full mesh for outages, and with the last release for lossy links. In a second overlay, half of the
 * clusters run that release.
 */
async function measureOverlayMistakes(count: number): Promise<void> {
  const options = optionsOf(count, 0);
  const limits = { ...options.limits, ...EARLY_OVERLAY };
  const released = await loadRelease();
  const start = (programOf: (name: string) => Program): LargeSetMistakes =>
    new LargeSetMistakes(count, { ...options, limits, programOf });
  const releasedCount = start(() => released).countDuringLoss(0.3);
  const meshPercent = new Map(
    [2_000, 3_000].map((forMs) => [forMs, Math.floor((100 * countMistakes(outage(forMs))) / 280)]),
  );
  for (const isMixed of [false, true]) {
    console.log(`  ${count} clusters${isMixed ? `, half of them ${RELEASE}` : ""}: false demotions`);
    const programOf = (name: string): Program =>
      isMixed && Number(name.slice(1)) % 2 === 1 ? released : THIS_PROGRAM;
    const set = start(programOf);
    const check = (what: string, kind: "stop" | "isolate", forMs: number, atMost = 0): void =>
      checkFigure(`  ${what} of ${forMs} ms`, 100 * set.shareAfter(kind, forMs, OVERLAY_TRIALS), " %", {
        atMost,
      });
    check("pause", "stop", 3_000);
    check("network outage", "isolate", 1_500);
    for (const [forMs, percent] of meshPercent) check("network outage", "isolate", forMs, percent);
    // The outages have switched some host checks off, so this needs a new set.
    checkFigure(
      `  30 % loss begins (${RELEASE}: ${releasedCount})`,
      start(programOf).countDuringLoss(0.3),
      "",
      {
        atMost: allowedBeside(releasedCount),
      },
    );
  }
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
} else if (values.busy) {
  measureLossThatBegins();
  await measureStalls();
} else if (values.overlay !== undefined) {
  await measureOverlayMistakes(integer("--overlay", values.overlay, EARLY_OVERLAY.meshMax + 1, 1_000));
} else if (values.clusters !== undefined) {
  const count = integer("--clusters", values.clusters, 2, 1_000);
  const hubCount = integer("--hubs", values.hubs ?? "0", 0, count - 1);
  if (values.region) measureLostRegion(count, hubCount, optionsOf(count, 0), values.once);
  else measureSilentDeaths(count, hubCount);
} else {
  measureMistakes();
  measureLossThatBegins();
  await measureStalls();
  printDeaths("broken connections, 16 clusters", measureMeshDeaths(16, false), 2.5);
  measureRelayedDeaths();
  for (const count of [2, 3, 16, 64, 100, 255]) measureSilentDeaths(count);
  measureSilentDeaths(100, 3);
  measureLostRegion(15, 0, optionsOf(15, 0));
  measureLostRegion(24, 3, optionsOf(24, 0));
  measureLostRegion(100, 0, optionsOf(100, 0));
  await measureOverlayMistakes(70);
}
