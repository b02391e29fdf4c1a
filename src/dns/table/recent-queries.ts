/** Offset and size of the counters in the shared memory of the DNS table, between the readers' epochs and the slots. */
export const RECENT_AT_BYTES = 8_192;
export const RECENT_BYTES = 65_536;
export const AGE_INTERVAL_MS = 60_000;
const REMEMBERED_INTERVALS = 5;

/**
 * Remembers which names were queried in the last four to five minutes. The hash of a name selects a byte, which counts down
 * once a minute. The result only affects the order of writes to the Kubernetes API, so collisions and races between threads
 * are harmless.
 */
export class RecentQueries {
  readonly #remaining: Uint8Array;

  constructor(table: SharedArrayBuffer) {
    this.#remaining = new Uint8Array(table, RECENT_AT_BYTES, RECENT_BYTES);
  }

  record(hash: number): void {
    const at = hash & (RECENT_BYTES - 1);
    // An unnecessary write would invalidate the cache line in all other threads.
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
