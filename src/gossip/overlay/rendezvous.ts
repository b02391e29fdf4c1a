import { sha256 } from "../../wire/binary.ts";

/**
 * Orders candidates by rendezvous hashing: the order depends only on the key and the names. When a candidate disappears, the
 * order of the others stays the same.
 * @param nameOf returns a different name for each candidate
 */
export function byRendezvous<T>(
  key: string,
  candidates: readonly T[],
  nameOf: (candidate: T) => string,
): T[] {
  return byWeight(candidates, (candidate) => weightOf(key, nameOf(candidate)));
}

/** Orders candidates like {@link byRendezvous}, but for one fixed key, so that the hashes can be cached. */
export class Rendezvous {
  readonly #key: string;
  #weights = new Map<string, string>();

  constructor(key: string) {
    this.#key = key;
  }

  order<T>(candidates: readonly T[], nameOf: (candidate: T) => string): T[] {
    const before = this.#weights;
    this.#weights = new Map(
      candidates.map(nameOf).map((name) => [name, before.get(name) ?? weightOf(this.#key, name)]),
    );
    return byWeight(candidates, (candidate) => this.#weights.get(nameOf(candidate))!);
  }
}

function byWeight<T>(candidates: readonly T[], weight: (candidate: T) => string): T[] {
  return candidates
    .map((candidate) => ({ candidate, weight: weight(candidate) }))
    .sort((a, b) => (a.weight < b.weight ? -1 : 1))
    .map(({ candidate }) => candidate);
}

function weightOf(key: string, name: string): string {
  return sha256(Buffer.from(`${key}\0${name}`));
}
