import type { View } from "./views.ts";

/** Remembers which deleted pods one view has already dropped, and so must not show again. */
export class ReplacedEndpoints {
  /** What each tier has had since the view was last right about it. A view that uses one tier shows nothing about the others. */
  readonly #ofTier = new Map<string | undefined, Set<string>>();
  readonly #dropped = new Set<string>();

  /** @returns the endpoints that have returned, although their exporter no longer has them */
  observe({ tier, expected }: View, found: readonly string[]): readonly string[] {
    const known = this.#ofTier.getOrInsertComputed(tier, () => new Set());
    for (const endpoint of expected) {
      known.add(endpoint);
      this.#dropped.delete(endpoint);
    }
    // While the view is wrong, an endpoint can also be missing because of a failover, and return with the failback.
    if (found.join() === expected.join()) {
      for (const endpoint of known.difference(new Set(expected))) this.#dropped.add(endpoint);
      this.#ofTier.set(tier, new Set(expected));
    }
    return found.filter((endpoint) => this.#dropped.has(endpoint));
  }
}
