import type { ImportedEndpoint } from "../../model/imported-service.ts";

/** A template for endpoints that differ only in their address. It is not related to Kubernetes kinds. */
export interface Kind {
  /** Two kinds are equal if their keys are equal. */
  readonly key: string;
  readonly sample: ImportedEndpoint;
}

/** The endpoints of one service in one cluster. */
export interface Packed {
  /** All addresses in one string, separated by spaces. */
  readonly addresses: string;
  /** One kind for each address, in the same order. */
  readonly kinds: readonly Kind[];
}

/**
 * A list of {@link Packed}, stored in one string and one array. A service usually has few endpoints in each cluster, so separate
 * objects for each cluster would need more memory than the endpoints themselves.
 */
export class PackedList {
  readonly #addresses: string;
  readonly #kinds: readonly Kind[];
  /** For each item, where it ends in `#addresses` and in `#kinds`. */
  readonly #addressEnds: readonly number[];
  readonly #kindEnds: readonly number[];

  constructor(items: readonly Packed[]) {
    const [addresses, kinds] = [items.map((item) => item.addresses), items.map((item) => item.kinds)];
    this.#addresses = addresses.join("");
    this.#kinds = ([] as readonly Kind[]).concat(...kinds); // Unlike `flat`, `concat` reserves no extra space.
    this.#addressEnds = endsOf(addresses);
    this.#kindEnds = endsOf(kinds);
  }

  at(index: number): Packed {
    return {
      addresses: this.#addresses.slice(this.#addressEnds[index - 1] ?? 0, this.#addressEnds[index]),
      kinds: this.#kinds.slice(this.#kindEnds[index - 1] ?? 0, this.#kindEnds[index]),
    };
  }
}

function endsOf(parts: readonly { readonly length: number }[]): readonly number[] {
  let end = 0;
  return parts.map(({ length }) => {
    end += length;
    return end;
  });
}
