import { demotionTimes, silentDeath, startIdleSet } from "../../test/sim/detection.ts";
import { clusterNames, type Simulation, type SimulationOptions } from "../../test/sim/simulation.ts";

// Faults in sets without a full mesh. Such a set takes long to start, so one set gets all faults, each in another cluster.

/** Times in ms until the clusters that had a session with a failed cluster, and the rest, found it unreachable. */
export type DeathTimes = Record<"neighbours" | "rest", number[]>;

const CONNECTED_MS = 5_000;
const CHANGE_SPREAD_MS = 1_000;
/** The failures begin at this time, so that they come before, during and after the first round of beacons. */
const FIRST_DEATH_MS = 20_000;
/** Time between two faults. It is no multiple of the heartbeat interval. */
const GAP_MS = 2_300;
const GIVE_UP_MS = 25_000;
const STEP_MS = 1_000;
const RECOVERY_MS = 8_000;
const LOSS_MS = 60_000;
const FOREVER_MS = 3_600_000;

/** Lets the last clusters of a set fail silently, one after the other. The times are those of the clusters that remain. */
export function measureLargeDeaths(
  count: number,
  deathCount: number,
  options: Partial<SimulationOptions>,
): DeathTimes {
  const set = startIdleSet(count, { ...options, seedsOf: () => [] }, CONNECTED_MS);
  const survivors = set.clusters.slice(0, -deathCount);
  const victims = set.clusters.slice(-deathCount);
  // A second relayed head proves that a cluster is alive. Changes bring it a minute sooner than beacons do.
  for (const service of ["shop/cart", "shop/orders"]) {
    for (const victim of victims) set.change(victim, service);
    set.advance(CHANGE_SPREAD_MS);
  }
  set.advance(FIRST_DEATH_MS - set.timeline.nowMs);
  const deaths = victims.map(({ name, core }) => {
    const death = { name, atMs: set.timeline.nowMs, neighbours: core!.connectedPeers };
    for (const fault of silentDeath(name, FOREVER_MS)) set.inject(fault);
    set.advance(GAP_MS);
    return death;
  });
  const collect = (): DeathTimes => {
    const result: DeathTimes = { neighbours: [], rest: [] };
    for (const { name, atMs, neighbours } of deaths) {
      const times = demotionTimes(set, name, atMs);
      for (const { cluster } of survivors)
        result[neighbours.includes(cluster) ? "neighbours" : "rest"].push(times.get(cluster) ?? Infinity);
    }
    return result;
  };
  const endMs = set.timeline.nowMs + GIVE_UP_MS;
  while (set.timeline.nowMs < endMs && Object.values(collect()).flat().includes(Infinity))
    set.advance(STEP_MS);
  return collect();
}

/** Counts how often running clusters are found unreachable in one large set. */
export class LargeSetMistakes {
  readonly #set: Simulation;
  #nextTarget = 0;

  constructor(count: number, options: Partial<SimulationOptions>) {
    const names = clusterNames(count);
    const seedsOf = (name: string): string[] => [1, 2].map((back) => names.at(names.indexOf(name) - back)!);
    this.#set = startIdleSet(count, { ...options, isSettled: false, seedsOf });
  }

  /** Pauses or cuts off several clusters in turn. @returns the share of the other clusters that found them unreachable */
  shareAfter(kind: "stop" | "isolate", forMs: number, trialCount: number): number {
    const set = this.#set;
    const count = this.#countDuring(() => {
      for (let trial = 0; trial < trialCount; trial += 1) {
        const a = set.clusters[this.#nextTarget++ % set.clusters.length]!.name;
        set.inject({ atMs: 0, kind, a, forMs });
        set.advance(forMs + GAP_MS);
      }
    });
    return count / trialCount / (set.clusters.length - 1);
  }

  /** Lets all links lose packets for a minute. */
  countDuringLoss(ratio: number): number {
    return this.#countDuring(() => {
      this.#set.inject({ atMs: 0, kind: "loss", ratio, forMs: LOSS_MS });
      this.#set.advance(LOSS_MS);
    });
  }

  #countDuring(act: () => void): number {
    const { notes } = this.#set;
    const first = notes.length;
    act();
    this.#set.advance(RECOVERY_MS);
    return notes.slice(first).filter(({ note }) => note.kind === "peerState" && note.to === "unreachable")
      .length;
  }
}
