import { byText, type ClusterId, type ServiceName } from "../../model/names.ts";
import { hashText } from "../selection/hash.ts";

export interface Pickable {
  readonly address: string;
  /** The weight must be above 0. */
  readonly weight: number;
}

/**
 * Picks items by weighted rendezvous hashing. Different importing clusters pick different items. If an item is added or removed,
 * at most one other picked item changes.
 * @returns the picked items in their original order
 * @see draft-ietf-bess-weighted-hrw, "Weighted HRW"
 */
export function pickSome<T extends Pickable>(
  items: readonly T[],
  maxCount: number,
  importer: ClusterId,
  service: ServiceName,
): readonly T[] {
  if (maxCount >= items.length) return items;
  const scored = items.map((item) => ({ item, score: scoreOf(item, importer, service) }));
  const best = scored.toSorted((a, b) => b.score - a.score || byText(a.item.address, b.item.address));
  const picked = new Set(best.slice(0, maxCount).map(({ item }) => item));
  return items.filter((item) => picked.has(item));
}

function scoreOf({ address, weight }: Pickable, importer: ClusterId, service: ServiceName): number {
  const chance = (hashText(`${importer} ${service} ${address}`) + 0.5) / 2 ** 32;
  return -weight / Math.log(chance);
}
