import { RECENT_AT_BYTES, RECENT_BYTES } from "./recent-queries.ts";

const SLOT_COUNT = 2_048;
/** Offset and size of {@link DeniedNames} in the shared memory of the DNS table. */
export const DENIED_AT_BYTES = RECENT_AT_BYTES + RECENT_BYTES;
export const DENIED_BYTES = SLOT_COUNT * 8;

/**
 * Records when some watched names last got NXDOMAIN. Each slot has the hash of a name and a time in seconds. A name replaces
 * an earlier one that has the same slot.
 */
export class DeniedNames {
  readonly #words: Uint32Array;

  constructor(table: SharedArrayBuffer) {
    this.#words = new Uint32Array(table, DENIED_AT_BYTES, SLOT_COUNT * 2);
  }

  watch(hash: number): void {
    this.#words.set([hash, 0], slotOf(hash));
  }

  record(hash: number): void {
    const at = slotOf(hash);
    if (this.#words[at] === hash >>> 0) this.#words[at + 1] = Date.now() / 1_000;
  }

  /** @returns wall clock; 0 if the name is not watched, or has not been denied since */
  lastAtMs(hash: number): number {
    const at = slotOf(hash);
    return this.#words[at] === hash >>> 0 ? this.#words[at + 1]! * 1_000 : 0;
  }
}

function slotOf(hash: number): number {
  return (hash & (SLOT_COUNT - 1)) * 2;
}
