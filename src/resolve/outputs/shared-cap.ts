/** Decides which items stay when a list for clients exceeds its cap. All lists use this rule. */
import { byText } from "../../model/names.ts";
import { createPrefixedHash } from "../selection/hash.ts";

export interface Place {
  readonly cluster: string;
  /** A lower number is served first. Default: 0. */
  readonly priority?: number;
  /** Identifies the pod within its cluster, such as its address. */
  readonly key: string;
  /** How many turns the item takes, as if it were listed that many times. At least 1, which is the default. */
  readonly turns?: number;
}

/** The items of one cluster and priority. */
interface Group {
  readonly cluster: string;
  readonly priority: number;
  /** Indexes of the items. */
  readonly members: number[];
  turns: number;
}

/**
 * Returns the indexes of the first `maxCount` items of an order that can be cut at any length. A higher priority comes first.
 * Clusters of equal priority take turns in proportion to their items, and each has one turn before any has a second (Adams's method
 * of apportionment). Within a cluster, the hash of the key decides, so one pod more or less replaces at most two items.
 * @param seed lists with different seeds keep different items
 */
export function firstInServingOrder<T>(
  items: readonly T[],
  maxCount: number,
  placeOf: (item: T) => Place,
  seed: string,
): readonly number[] {
  const hashOf = createPrefixedHash(`${seed} `);
  const hashes = new Uint32Array(items.length);
  const byPriority = new Map<number, Map<string, Group>>();
  let group: Group | undefined;
  items.forEach((item, at) => {
    const { cluster, priority = 0, key, turns = 1 } = placeOf(item);
    hashes[at] = hashOf(key);
    if (group?.cluster !== cluster || group.priority !== priority)
      group = byPriority
        .getOrInsert(priority, new Map())
        .getOrInsert(cluster, { cluster, priority, members: [], turns: 0 });
    group.members.push(at);
    group.turns += turns;
  });
  const order: number[] = [];
  for (const [, groups] of [...byPriority].sort(([a], [b]) => a - b)) {
    if (order.length === maxCount) break;
    const turns = listTurns(
      [...groups.values()],
      maxCount - order.length,
      (at) => placeOf(items[at]!),
      hashes,
    );
    for (const { at } of turns) order.push(at);
  }
  return order;
}

interface Turn {
  /** Index of the item. */
  readonly at: number;
  readonly cluster: string;
  /** Position within the cluster, from 0 to 1. */
  readonly turn: number;
}

/** The first `room` turns among the groups of one priority. */
function listTurns(
  groups: readonly Group[],
  room: number,
  placeAt: (at: number) => Place,
  hashes: Uint32Array,
): readonly Turn[] {
  const total = groups.reduce((sum, { turns }) => sum + turns, 0);
  const taken: Turn[] = [];
  for (const { cluster, members, turns } of groups) {
    // No cluster gets more than its share and one turn, so most items of a long list need not be sorted.
    const most = Math.ceil((room * turns) / total) + 1;
    const highest = withHighestHashes(members, hashes, most);
    highest.sort((a, b) => Math.sign(hashes[b]! - hashes[a]!) || byText(placeAt(a).key, placeAt(b).key));
    let count = 0;
    for (const at of highest) {
      const end = Math.min(count + (placeAt(at).turns ?? 1), most);
      for (; count < end; count += 1) taken.push({ at, cluster, turn: count / turns });
    }
  }
  return taken.sort((a, b) => Math.sign(a.turn - b.turn) || byText(a.cluster, b.cluster)).slice(0, room);
}

/** Keeps the `count` members with the highest hashes, and a few more. */
function withHighestHashes(members: readonly number[], hashes: Uint32Array, count: number): number[] {
  if (members.length <= count) return [...members];
  // A bucket for each value of the first byte finds the limit without sorting.
  const buckets = new Uint32Array(256);
  for (const at of members) buckets[hashes[at]! >>> 24]! += 1;
  let lowest = buckets.length;
  for (let found = 0; found < count; found += buckets[lowest]!) lowest -= 1;
  return members.filter((at) => hashes[at]! >>> 24 >= lowest);
}

/** Keeps the items of {@link firstInServingOrder}, in their original order. */
export function keepWithinCap<T>(
  items: readonly T[],
  maxCount: number,
  placeOf: (item: T) => Place,
  seed: string,
): readonly T[] {
  if (items.length <= maxCount) return items;
  const kept = new Uint32Array(firstInServingOrder(items, maxCount, placeOf, seed));
  return [...kept.sort()].map((at) => items[at]!);
}
