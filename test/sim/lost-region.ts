import { demotionTimes, silentDeath, startIdleSet } from "./detection.ts";
import type { SimulationOptions } from "./simulation.ts";

export const REGION_COUNT = 3;
const CONNECTED_MS = 5_000;
const FAILURE_MS = 20_000;
const GIVE_UP_MS = 150_000;
const STEP_MS = 1_000;

export interface RegionLoss {
  /** For each cluster of the region, the time until the last survivor found it unreachable. */
  readonly tookMs: readonly number[];
  readonly falseDemotions: number;
}

export interface RegionLossOptions extends Partial<SimulationOptions> {
  /** If true, the setup changes the exports of only the clusters that will fail, instead of all. This saves two thirds of its CPU time. */
  readonly hasShortStart?: boolean;
}

/** Starts a set, and lets all clusters of one region fail silently at the same moment. Consecutive clusters are in different regions. */
export function loseRegion(count: number, region: number, options: RegionLossOptions): RegionLoss {
  const regionOf = (name: string): string => `region-${Number(name.slice(1)) % REGION_COUNT}`;
  const set = startIdleSet(count, { ...options, regionOf, seedsOf: () => [] }, CONNECTED_MS);
  const names = set.clusters.map(({ name }) => name);
  const lost = names.filter((name) => regionOf(name) === `region-${region}`);
  const survivors = names.filter((name) => !lost.includes(name));
  // A second relayed head proves that a cluster is alive. Changes bring it a minute sooner than beacons do.
  for (const service of ["shop/cart", "shop/orders"]) {
    for (const name of options.hasShortStart ? lost : names) set.change(set.cluster(name), service);
    set.advance(STEP_MS);
  }
  set.advance(FAILURE_MS - set.timeline.nowMs);
  for (const fault of lost.flatMap((name) => silentDeath(name, 2 * GIVE_UP_MS))) set.inject(fault);
  const lastTimeOf = (target: string): number => {
    const times = demotionTimes(set, target, FAILURE_MS);
    return Math.max(...survivors.map((name) => times.get(name) ?? Infinity));
  };
  while (set.timeline.nowMs < FAILURE_MS + GIVE_UP_MS && lost.map(lastTimeOf).includes(Infinity))
    set.advance(STEP_MS);
  const falseDemotions = survivors.reduce((sum, name) => sum + demotionTimes(set, name, 0).size, 0);
  return { tookMs: lost.map(lastTimeOf), falseDemotions };
}
