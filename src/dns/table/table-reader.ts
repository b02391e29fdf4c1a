import { DENIED_AT_BYTES, DENIED_BYTES, DeniedNames } from "./denied-names.ts";
import { ENTRY_KEY, ENTRY_KEY_LENGTH } from "./entry.ts";
import { RecentQueries } from "./recent-queries.ts";

// A hash table in shared memory with the answers of each name. One thread writes it, and others read it without locks.
//
// A reader sees either the old or the new answers of a name, because memory is reclaimed by epochs:
// - The writer writes an entry to unused memory, then stores its offset in a slot with one atomic operation. The entry never
//   changes. A change writes another entry, and stores its offset in the same slot.
// - A reader publishes the current epoch before it reads a slot, and clears it when it has copied the answers. The writer
//   increments the epoch after each batch of changes. It reuses the memory of an entry that was removed in epoch `e` only
//   when every reader is idle or began after `e`, so that none can still read it.
// - Atomic operations take longer than the rest of a look-up, so a reader publishes the epoch once for many look-ups. The
//   look-ups themselves use ordinary reads. These are safe for two reasons: processors read aligned words atomically, and a
//   reader finds an entry only through its slot, which the writer sets after it has written the entry.
// - Slots use open addressing with linear probing, `MAX_PROBES` probes at most. There are two arrays of slots: when one
//   has too many deleted slots, the writer copies all names to the other, and switches to it with one atomic operation.
//
// Entries are appended to segments. A segment without current entries is reused. When too many bytes are unused, the writer
// moves the entries out of the segment with the most unused bytes.

// Indexes of the 32-bit words at the start of the table.
export const SEED = 0;
export const EPOCH = 1;
export const SERIAL = 2;
export const FLAGS = 3;
export const SLOT_MASK = 4;
/** Index of the 32-bit word that says where the current array of slots begins. */
export const SLOTS = 5;
/** Each reader publishes its epoch in one 32-bit word. These words are on separate cache lines. */
const FIRST_READER_WORD = 16;
const READER_STRIDE_WORDS = 16;
export const MAX_READERS = 64;
export const SLOTS_AT_BYTES = DENIED_AT_BYTES + DENIED_BYTES;

export const FLAG_SYNCED = 1;
export const FLAG_INCOMPLETE = 2;

export const EMPTY = 0;
/** Marks a deleted slot. Searches continue after it. */
export const DELETED = 1;
/** Entries are aligned to 8 bytes, so that a slot of 32 bits can address 16 GiB. */
export const ALIGNMENT_BYTES = 8;
export const MAX_PROBES = 1_024;

/** Reads the table. Each thread has its own reader, with a unique index below {@link MAX_READERS}. */
export class TableReader {
  readonly #buffer: SharedArrayBuffer;
  readonly #word: number;
  readonly #slotMask: number;
  readonly seed: number;
  readonly recentQueries: RecentQueries;
  readonly deniedNames: DeniedNames;
  #words: Int32Array;
  #depth = 0;
  /** The whole table. Read an entry only between `enter` and `leave`. */
  bytes: Uint8Array;

  constructor(buffer: SharedArrayBuffer, index: number) {
    this.#buffer = buffer;
    this.#word = readerWord(index);
    this.#words = new Int32Array(buffer, 0, buffer.byteLength >> 2);
    this.bytes = new Uint8Array(buffer, 0, buffer.byteLength);
    this.#slotMask = this.#words[SLOT_MASK]!;
    this.recentQueries = new RecentQueries(buffer);
    this.deniedNames = new DeniedNames(buffer);
    this.seed = this.#words[SEED]!;
  }

  get synced(): boolean {
    return (this.#words[FLAGS]! & FLAG_SYNCED) !== 0;
  }

  get incomplete(): boolean {
    return (this.#words[FLAGS]! & FLAG_INCOMPLETE) !== 0;
  }

  get serial(): number {
    return this.#words[SERIAL]! >>> 0;
  }

  /**
   * Protects the entries that `find` returns from reuse until `leave` is called. Do not wait between the two calls. Calls can
   * be nested, and inner calls are almost free: to answer many queries in a row, call `enter` once before all of them.
   */
  enter(): void {
    this.#depth += 1;
    if (this.#depth > 1) return;
    Atomics.store(this.#words, this.#word, this.#words[EPOCH]!);
    // The atomic read prevents later reads from moving before the store.
    Atomics.load(this.#words, this.#word);
  }

  leave(): void {
    this.#depth -= 1;
    if (this.#depth === 0) Atomics.store(this.#words, this.#word, 0);
  }

  /**
   * @param key contains a name in lower case in its first `length` bytes
   * @param hash hash of the name, with this table's seed
   * @returns the offset of the name's entry in `bytes`, or 0 if the table does not have the name
   */
  find(key: Uint8Array, length: number, hash: number): number {
    const first = this.#words[SLOTS]!;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const slot = first + ((hash + probe) & this.#slotMask);
      const reference = this.#words[slot]!;
      if (reference === EMPTY) return 0;
      if (reference === DELETED) continue;
      const at = reference * ALIGNMENT_BYTES;
      if (at >= this.bytes.length) this.#updateViews();
      if (isEntryOf(this.#words, this.bytes, at, hash, key, length)) return at;
    }
    return 0;
  }

  #updateViews(): void {
    this.#words = new Int32Array(this.#buffer, 0, this.#buffer.byteLength >> 2);
    this.bytes = new Uint8Array(this.#buffer, 0, this.#buffer.byteLength);
  }
}

export function readerWord(index: number): number {
  return FIRST_READER_WORD + index * READER_STRIDE_WORDS;
}

export function isEntryOf(
  words: Int32Array,
  bytes: Uint8Array,
  at: number,
  hash: number,
  key: Uint8Array,
  length: number,
): boolean {
  if (words[at >> 2] !== hash || bytes[at + ENTRY_KEY_LENGTH] !== length) return false;
  for (let i = 0; i < length; i += 1) {
    if (bytes[at + ENTRY_KEY + i] !== key[i]) return false;
  }
  return true;
}
