/** A cluster or tier that the policy gives a part of the traffic. */
export interface Share {
  /** Part of all traffic that it should receive, above 0. */
  readonly meantRatio: number;
  /** Number of its endpoints that are chosen for traffic. */
  readonly chosen: number;
  readonly mayBeReserve: boolean;
}

/**
 * Maximum part of the traffic that goes to other endpoints because of {@link findTooSmall}. They receive at most a third more than
 * they should, which is within the default overprovisioning of 140 %.
 */
const MAX_DROPPED_RATIO = 0.25;

/**
 * Finds the shares that are so small that no traffic is nearer than the traffic of their endpoints: these would receive more than
 * twice as much as they should. A share keeps all its endpoints or none, because fewer endpoints would each receive even more.
 */
export function findTooSmall<T extends Share>(shares: readonly T[]): readonly T[] {
  const dropped: T[] = [];
  let droppedRatio = 0;
  let total = shares.reduce((sum, { chosen }) => sum + chosen, 0);
  for (const share of shares.toSorted((a, b) => b.chosen / b.meantRatio - a.chosen / a.meantRatio)) {
    const { chosen, meantRatio, mayBeReserve } = share;
    if (chosen / total <= 2 * meantRatio + EPSILON) break;
    if (!mayBeReserve || droppedRatio + meantRatio > MAX_DROPPED_RATIO) continue;
    dropped.push(share);
    droppedRatio += meantRatio;
    total -= chosen;
  }
  return dropped;
}

/** Smaller differences of ratios are rounding errors. */
const EPSILON = 1e-9;
