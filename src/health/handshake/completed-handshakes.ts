import { LRUCache } from "lru-cache";
import { formatHostPort, type HostPort } from "../../model/network/host-port.ts";
import type { Clock } from "../../runtime/clock.ts";

/** An address and port is no longer tried after it may have seen this many connections. MySQL blocks a host after 100. */
export const MAX_COMPLETED = 50;
/**
 * The count of an address is forgotten after this long without a lookup, which means that its pod is gone. A ready pod is looked up at each
 * turn, so its count never expires. MySQL's own count does not expire either.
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
