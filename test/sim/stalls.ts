/** Sets of clusters whose daemons stall again and again, as they do with too little CPU time. */
import { detectionTimes, silentDeath, startIdleSet } from "./detection.ts";
import type { Simulation, SimulationOptions } from "./simulation.ts";
import { seededRandom } from "./world/random.ts";

export interface Stalls {
  readonly maxMs: number;
  /** The longest time for which a daemon runs between two stalls. */
  readonly maxGapMs: number;
}

export const SHORT_STALLS: Stalls = { maxMs: 150, maxGapMs: 400 };
export const LONG_STALLS: Stalls = { maxMs: 3_000, maxGapMs: 3_000 };

const MINUTE_MS = 60_000;
const TARGET = "c0001";
const OBSERVER = "c0000";

/** Lets each daemon stall at random times for the next `forMs`. */
function injectStalls(set: Simulation, { maxMs, maxGapMs }: Stalls, forMs: number, seed: string): void {
  const random = seededRandom(seed);
  for (const { name } of set.clusters)
    for (let atMs = 0; atMs < forMs;) {
      const stallMs = 50 + random() * (maxMs - 50);
      set.timeline.after(atMs, () => set.inject({ atMs: 0, kind: "stop", a: name, forMs: stallMs }));
      atMs += stallMs + 20 + random() * maxGapMs;
    }
}

/** All daemons stall for a minute, and 20 s later a cluster fails. @returns after how many ms another one finds it unreachable */
export function detectAfterStalls(
  clusterCount: number,
  seed: number,
  options: Partial<SimulationOptions> = {},
): number {
  const set = startIdleSet(clusterCount, { ...options, seed: `s${seed}` });
  injectStalls(set, LONG_STALLS, MINUTE_MS, `r${seed}`);
  set.advance(MINUTE_MS + 20_000);
  return detectionTimes(set, TARGET, silentDeath(TARGET, MINUTE_MS), 30_000).get(OBSERVER) ?? Infinity;
}

/** All daemons stall for three minutes, and after 30 s the links begin to lose packets. @returns the number of false demotions */
export function countDemotionsWithStalls(
  clusterCount: number,
  seed: number,
  stalls: Stalls,
  lossRatio: number,
  options: Partial<SimulationOptions> = {},
): number {
  const set = startIdleSet(clusterCount, {
    seed: `s${seed}`,
    path: { latencyMs: 50, jitterMs: 0 },
    ...options,
  });
  injectStalls(set, stalls, 3 * MINUTE_MS, `l${seed}`);
  set.advance(30_000);
  set.inject({ atMs: 0, kind: "loss", ratio: lossRatio, forMs: 150_000 });
  set.advance(160_000);
  return set.notes.filter(({ note }) => note.kind === "peerState" && note.to === "unreachable").length;
}
