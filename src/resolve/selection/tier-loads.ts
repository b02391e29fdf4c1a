import type { TierReturn } from "../../model/failover.ts";

/** Endpoint counts of a tier (the clusters with the same priority). Each endpoint counts with the weight of its cluster. */
export interface TierHealth {
  readonly total: number;
  readonly ready: number;
  /** Whether the tier has `minReady` endpoints. */
  readonly isEnough: boolean;
}

interface SpillRules {
  /** With 1.4, a tier keeps its full load until fewer than 71.4 % of its endpoints are ready. */
  readonly overprovisioning: number;
  readonly panicThreshold: number;
}

export interface TierLoad {
  /** Part of all traffic, 0 to 1. The sum of all tiers is 1, or 0 if no tier has a ready endpoint. */
  readonly loadRatio: number;
  /**
   * Envoy's condition for panic: all tiers together cannot carry the traffic, and the tier's ratio of ready endpoints is below
   * `panicThreshold`. Unlike Envoy, Causeway then adds only clusters that are known to work.
   */
  readonly panic: boolean;
  readonly returning?: TierReturn;
}

/** Ratios below this value are rounding errors, and count as 0. */
export const EPSILON = 1e-9;

/** Whether `ready` pods can carry the load of `needed` ones. */
export function isEnough(
  ready: number,
  needed: number,
  rules: Pick<SpillRules, "overprovisioning">,
): boolean {
  return rules.overprovisioning * ready > needed - EPSILON;
}

/**
 * Envoy's algorithm for priority levels: each tier receives what its health allows, and the next tiers receive the rest.
 * @param tiers nearest first
 * @see envoyproxy/envoy docs/root/intro/arch_overview/upstream/load_balancing/priority.rst and panic_threshold.rst
 */
export function spillLoads(tiers: readonly TierHealth[], rules: SpillRules): readonly TierLoad[] {
  const healths = tiers.map(({ total, ready, isEnough }) =>
    total > 0 && isEnough ? Math.min(1, (rules.overprovisioning * ready) / total) : 0,
  );
  const totalHealth = Math.min(
    1,
    healths.reduce((sum, each) => sum + each, 0),
  );
  let rest = 1;
  return tiers.map(({ total, ready }, at) => {
    const share = totalHealth > 0 ? Math.min(rest, healths[at]! / totalHealth) : 0;
    const loadRatio = share < EPSILON ? 0 : share;
    rest -= loadRatio;
    const panic = totalHealth < 1 - EPSILON && total > 0 && ready / total < rules.panicThreshold;
    return { loadRatio, panic };
  });
}

/** Gives all traffic to the first tier with enough ready endpoints. */
export function activePassiveLoads(tiers: readonly TierHealth[]): readonly TierLoad[] {
  const active = tiers.findIndex(({ ready, isEnough }) => isEnough && ready > 0);
  return tiers.map((_, at) => ({ loadRatio: at === active ? 1 : 0, panic: false }));
}
