/** Offset and size of the counters of {@link RecentQueries} in the shared memory of the DNS table. */
export const RECENT_AT_BYTES = 8_192;
export const RECENT_BYTES = 65_536;
export const AGE_INTERVAL_MS = 60_000;
const REMEMBERED_INTERVALS = 5;

/**
 * Remembers which names were queried in the last four to five minutes. The hash of a name selects a counter. A query sets the
 * counter to 5, and it decreases once a minute. Hash collisions and races between threads are harmless: the result only affects
 * the order of writes to the Kubernetes API.
 */
export class RecentQueries {
  readonly #remaining: Uint8Array;

  constructor(table: SharedArrayBuffer) {
    this.#remaining = new Uint8Array(table, RECENT_AT_BYTES, RECENT_BYTES);
  }

  record(hash: number): void {
    const at = hash & (RECENT_BYTES - 1);
    // Write only if the value changes: each write invalidates the CPU cache line in all other threads.
    if (this.#remaining[at] !== REMEMBERED_INTERVALS) this.#remaining[at] = REMEMBERED_INTERVALS;
  }

  has(hash: number): boolean {
    return this.#remaining[hash & (RECENT_BYTES - 1)] !== 0;
  }

  /** Must be called every {@link AGE_INTERVAL_MS}. */
  age(): void {
    for (let at = 0; at < RECENT_BYTES; at += 1) if (this.#remaining[at] !== 0) this.#remaining[at]! -= 1;
  }
}
