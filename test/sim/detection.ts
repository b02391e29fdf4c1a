import type { Fault } from "./faults/faults.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";
import type { Program } from "./world/program.ts";

/** Time until all sessions are open and, in an overlay, each cluster has a sign of life from all others. */
const MESH_READY_MS = 10_000;
const OVERLAY_READY_MS = 90_000;

/** Starts connected clusters without services, in five regions, at a round trip of 100 ms. */
export function startIdleSet(clusterCount: number, options: Partial<SimulationOptions> = {}): Simulation {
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
  simulation.advance(simulation.isMesh ? MESH_READY_MS : OVERLAY_READY_MS);
  return simulation;
}

/** Applies faults and advances the clock. @returns after how many ms each daemon first found the target unreachable */
export function detectionTimes(
  simulation: Simulation,
  target: string,
  faults: readonly Fault[],
  forMs: number,
): ReadonlyMap<string, number> {
  const [startMs, firstNote] = [simulation.timeline.nowMs, simulation.notes.length];
  for (const fault of faults) simulation.inject(fault);
  simulation.advance(forMs);
  const times = new Map<string, number>();
  for (const { atMs, by, note } of simulation.notes.slice(firstNote)) {
    const isFound = note.kind === "peerState" && note.cluster === target && note.to === "unreachable";
    if (isFound && !times.has(by)) times.set(by, atMs - startMs);
  }
  return times;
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
