import { LRUCache } from "lru-cache";
import { formatHostPort, type HostPort } from "../../model/network/host-port.ts";
import type { Clock } from "../../runtime/clock.ts";

/**
 * An address and port is no longer tried once this many handshakes with it may have completed by accident. The server sees each as an
 * aborted connection, and MySQL blocks a client host after 100 of them.
 */
export const MAX_COMPLETED = 50;
/**
 * The count for an address is forgotten after this long without a lookup, because the pod must be gone. The count for a ready pod never
 * expires, because each routine handshake looks it up. That matches MySQL, whose count does not expire either.
 */
const FORGET_MS = 600_000;

/** Counts, for each address and port, the handshakes that the kernel may have completed. */
export class CompletedHandshakes {
  readonly #counts: LRUCache<string, number>;

  constructor(clock: Clock) {
    this.#counts = new LRUCache({
      maxSize: 10_000,
      sizeCalculation: () => 1,
      ttl: FORGET_MS,
      ttlResolution: 0,
      updateAgeOnGet: true,
      perf: clock,
    });
  }

  add(address: HostPort): void {
    this.#counts.set(formatHostPort(address), this.#countOf(address) + 1);
  }

  isUsedUp(address: HostPort): boolean {
    return this.#counts.size > 0 && this.#countOf(address) >= MAX_COMPLETED;
  }

  #countOf(address: HostPort): number {
    return this.#counts.get(formatHostPort(address)) ?? 0;
  }
}
