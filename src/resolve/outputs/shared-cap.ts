/** Decides which items stay when a list for clients exceeds its cap. All lists use this rule. */
import { byText } from "../../model/names.ts";
import { hashText } from "../selection/hash.ts";

export interface Place {
  readonly cluster: string;
  /** A lower number is served first. Default: 0. */
  readonly priority?: number;
  /** Identifies the pod within its cluster, such as its address. */
  readonly key: string;
}

/**
 * Orders items so that a list can be cut at any length. A higher priority comes first. Clusters of equal priority take turns in
 * proportion to their items, and each has one turn before any has a second (Adams's method of apportionment). Within a cluster,
 * the hash of the key decides, so one pod more or less replaces at most two items.
 * @param seed lists with different seeds keep different items
 */
export function inServingOrder<T>(
  items: readonly T[],
  placeOf: (item: T) => Place,
  seed: string,
): readonly T[] {
  const placed = items.map((item) => {
    const { cluster, priority = 0, key } = placeOf(item);
    return { item, cluster, priority, key, hash: hashText(`${seed} ${key}`), turn: 0 };
  });
  for (const group of Map.groupBy(placed, ({ priority, cluster }) => `${priority} ${cluster}`).values()) {
    group.sort((a, b) => b.hash - a.hash || byText(a.key, b.key));
    for (const [at, each] of group.entries()) each.turn = at / group.length;
  }
  return placed
    .sort((a, b) => a.priority - b.priority || a.turn - b.turn || byText(a.cluster, b.cluster))
    .map(({ item }) => item);
}

/** Keeps the first `maxCount` items of {@link inServingOrder}, in their original order. */
export function keepWithinCap<T>(
  items: readonly T[],
  maxCount: number,
  placeOf: (item: T) => Place,
  seed: string,
): readonly T[] {
  if (items.length <= maxCount) return items;
  const kept = new Set(inServingOrder(items, placeOf, seed).slice(0, maxCount));
  return items.filter((item) => kept.has(item));
}
