import { AddressRanges } from "../../model/network/ranges.ts";
import type { Clock } from "../../runtime/clock.ts";
import { TURN_BUDGET_MS } from "../../runtime/event-loop.ts";
import type { Resolver } from "../resolver/resolver.ts";

/** After a search that took longer than a turn, further changes are collected for this time. */
const COLLECT_MS = 1_000;

/**
 * Enqueues the imports with an endpoint at an address that this cluster has begun or ceased to use. The search reads all imported
 * endpoints, so with many of them, the nodes that join together share one search.
 */
export class AddressChanges implements Disposable {
  readonly #resolver: Pick<Resolver, "enqueueWithAddress">;
  readonly #clock: Clock;
  readonly #collected = new Set<string>();
  #timer: Disposable | undefined;

  constructor(resolver: Pick<Resolver, "enqueueWithAddress">, clock: Clock) {
    this.#resolver = resolver;
    this.#clock = clock;
  }

  add(ranges: readonly string[]): void {
    for (const range of ranges) this.#collected.add(range);
    if (this.#timer === undefined) this.#search();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #search(): void {
    this.#timer = undefined;
    if (this.#collected.size === 0) return;
    const ranges = new AddressRanges([...this.#collected]);
    this.#collected.clear();
    const startMs = this.#clock.now();
    this.#resolver.enqueueWithAddress({ has: (address) => ranges.has({ address }) });
    if (this.#clock.now() - startMs > TURN_BUDGET_MS)
      this.#timer = this.#clock.setTimer(COLLECT_MS, () => this.#search());
  }
}
