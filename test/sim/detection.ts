import type { Fault } from "./faults/faults.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";
import type { Program } from "./world/program.ts";

/** Time until all sessions are open. */
const CONNECTED_MS = 10_000;
const STEP_MS = 5_000;

/**
 * Starts connected clusters without services, in five regions, at a round trip of 100 ms.
 * @param readyMs how long the set runs. Default: until its sessions are open and, without a full mesh, no peer is `unknown`
 */
export function startIdleSet(
  clusterCount: number,
  options: Partial<SimulationOptions> = {},
  readyMs?: number,
): Simulation {
  const simulation = new Simulation({
    seed: `detection ${clusterCount}`,
    clusterCount,
    faults: [],
    faultPhaseMs: 1,
    changesPerSecond: 0,
    services: [],
    isSettled: options.replicated === undefined && options.programOf === undefined,
    path: { latencyMs: 50 },
    regionOf: (name) => `region-${Number(name.slice(1)) % 5}`,
    ...options,
  });
  simulation.begin();
  simulation.advance(readyMs ?? CONNECTED_MS);
  if (readyMs !== undefined || simulation.isMesh) return simulation;
  while (hasUnknownPeers(simulation)) simulation.advance(STEP_MS);
  return simulation;
}

function hasUnknownPeers({ clusters }: Simulation): boolean {
  return clusters.some(({ core }) => core!.members().some(({ verdict }) => verdict === "unknown"));
}

/** The faults of a host that fails: it does not even refuse connections. */
export function silentDeath(a: string, forMs: number): Fault[] {
  return [
    { atMs: 0, kind: "crash", a, isSilent: true, forMs },
    { atMs: 0, kind: "isolate", a, forMs },
  ];
}

/** @returns after how many ms each daemon first found the target unreachable, counted from `startMs` */
export function demotionTimes(
  { notes }: Simulation,
  target: string,
  startMs: number,
): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const { atMs, by, note } of notes) {
    const isFound = note.kind === "peerState" && note.cluster === target && note.to === "unreachable";
    if (isFound && atMs >= startMs && !times.has(by)) times.set(by, atMs - startMs);
  }
  return times;
}

/** Applies faults and advances the clock. @returns after how many ms each daemon first found the target unreachable */
export function detectionTimes(
  simulation: Simulation,
  target: string,
  faults: readonly Fault[],
  forMs: number,
): ReadonlyMap<string, number> {
  const startMs = simulation.timeline.nowMs;
  for (const fault of faults) simulation.inject(fault);
  simulation.advance(forMs);
  return demotionTimes(simulation, target, startMs);
}

/** A set in which all links lose packets. */
export interface LossySet {
  readonly clusterCount: number;
  readonly lossRatio: number;
  readonly outboundOnly: readonly string[];
}

/** Counts how often a cluster is found unreachable, although none fails. */
export function countFalseDemotions(set: LossySet, program: Program, seed: string, forMs: number): number {
  const { clusterCount, lossRatio, outboundOnly } = set;
  const simulation = startIdleSet(clusterCount, { seed, outboundOnly, programOf: () => program });
  simulation.inject({ atMs: 0, kind: "loss", ratio: lossRatio, forMs });
  simulation.advance(forMs);
  return simulation.notes.filter(({ note }) => note.kind === "peerState" && note.to === "unreachable").length;
}
