import { hashName } from "../message/name.ts";
import { ENTRY_KEY, ENTRY_KEY_LENGTH } from "./entry.ts";
import {
  ALIGNMENT_BYTES,
  DELETED,
  EMPTY,
  EPOCH,
  FLAG_INCOMPLETE,
  FLAG_SYNCED,
  FLAGS,
  isEntryOf,
  MAX_PROBES,
  MAX_READERS,
  readerWord,
  SEED,
  SERIAL,
  SLOT_MASK,
  SLOTS,
  SLOTS_AT_BYTES,
} from "./table-reader.ts";

const SEGMENT_BYTES = 256 * 1_024;
/** Maximum share of the hash table's slots that may be used. The limit keeps probe sequences short. */
const MAX_USED_RATIO = 0.7;
/** Deleted slots slow down searches. Above this share of deleted slots, `#switchSlots` removes them. */
const MAX_DELETED_RATIO = 0.1;
/** Entries are not compacted while fewer bytes than this are unused. */
const TOLERATED_UNUSED_BYTES = 4 * SEGMENT_BYTES;
/** Minimum number of bytes that compacting a segment must free. Without this limit, compaction might never end. */
const MIN_GAIN_BYTES = SEGMENT_BYTES / 10;
/** Maximum number of segments to compact per batch, which limits the cost of a change. */
const MAX_COMPACTIONS_PER_BATCH = 8;

interface TableOptions {
  /** Maximum size of the table. It allocates memory only as it grows. */
  readonly maxBytes: number;
  /** Number of slots, a power of two. 70 % of them can be used. */
  readonly slotCount: number;
  /** A secret of 32 bits, so that clients and peers cannot choose names that collide. */
  readonly seed: number;
}

export interface TableUsage {
  readonly names: number;
  readonly liveBytes: number;
  /** Allocated memory, at most `maxBytes`. It is never freed. */
  readonly sizeBytes: number;
}

type Put = "same" | "written" | "full";

interface Segment {
  readonly start: number;
  end: number;
  liveBytes: number;
}

export class TableWriter {
  readonly buffer: SharedArrayBuffer;
  readonly #slotCount: number;
  readonly #seed: number;
  #words: Int32Array;
  #bytes: Uint8Array;
  readonly #segments: Segment[] = [];
  #active: Segment | undefined;
  readonly #free: Segment[] = [];
  /**
   * Segments without current entries, and the epoch in which each became empty. The epoch is a counter that rises with each batch
   * of changes. A segment is reused only when no reader from that epoch or an earlier one is active.
   */
  readonly #emptied: { readonly segment: Segment; readonly epoch: number }[] = [];
  /** There are two arrays of slots. This is the index in `#words` at which the current array starts. */
  #firstSlot = SLOTS_AT_BYTES >> 2;
  /** The last epoch in which the other array of slots was the current one. */
  #otherSlotsEpoch = 0;
  #deletedCount = 0;
  #names = 0;
  #liveBytes = 0;
  #usedBytes = 0;

  constructor(options: TableOptions) {
    const segmentsAt = SLOTS_AT_BYTES + 2 * options.slotCount * 4;
    this.buffer = new SharedArrayBuffer(segmentsAt, {
      maxByteLength: Math.max(options.maxBytes, segmentsAt + 2 * SEGMENT_BYTES),
    });
    this.#slotCount = options.slotCount;
    this.#seed = options.seed | 0;
    this.#words = new Int32Array(this.buffer, 0, segmentsAt >> 2);
    this.#bytes = new Uint8Array(this.buffer, 0, segmentsAt);
    this.#words[SEED] = this.#seed;
    this.#words[EPOCH] = 1;
    this.#words[SLOT_MASK] = options.slotCount - 1;
    this.#words[SLOTS] = this.#firstSlot;
  }

  get usage(): TableUsage {
    return { names: this.#names, liveBytes: this.#liveBytes, sizeBytes: this.buffer.byteLength };
  }

  get serial(): number {
    return this.#words[SERIAL]! >>> 0;
  }

  /** Must be called when the table has all names. Until then, the server answers SERVFAIL. */
  markSynced(): void {
    Atomics.or(this.#words, FLAGS, FLAG_SYNCED);
  }

  /**
   * Sets whether names may be missing, for example because the table had no room for them. If so, unknown names get SERVFAIL instead of
   * NXDOMAIN.
   */
  setIncomplete(incomplete: boolean): void {
    if (incomplete) Atomics.or(this.#words, FLAGS, FLAG_INCOMPLETE);
    else Atomics.and(this.#words, FLAGS, ~FLAG_INCOMPLETE);
  }

  /**
   * Adds an entry, or replaces the entry with the same name.
   * @returns `full` if there is no room. The table is then unchanged.
   */
  put(entry: Uint8Array): Put {
    const key = entry.subarray(ENTRY_KEY, ENTRY_KEY + entry[ENTRY_KEY_LENGTH]!);
    const hash = hashName(key, this.#seed);
    const found = this.#find(key, hash);
    if (found.at !== undefined && this.#isSame(found.at, entry)) return "same";
    if (found.slot === undefined) return "full";
    if (found.at === undefined && this.#names >= this.#slotCount * MAX_USED_RATIO) return "full";
    const at = this.#append(entry, hash);
    if (at === undefined) return "full";
    // `found.slot` is still valid: `#append` may move the old entry, but the entry keeps its slot.
    this.#setSlot(found.slot, at);
    return "written";
  }

  remove(key: Uint8Array): boolean {
    const { slot, at } = this.#find(key, hashName(key, this.#seed));
    if (slot === undefined || at === undefined) return false;
    Atomics.store(this.#words, slot, DELETED);
    this.#deletedCount += 1;
    this.#clearDeleted(slot);
    this.#releaseEntry(at);
    this.#names -= 1;
    return true;
  }

  /** Ends a batch of changes: sets the serial number of the zones, and frees the memory that no reader uses. */
  publish(serial: number): void {
    Atomics.store(this.#words, SERIAL, serial | 0);
    if (this.#deletedCount > this.#slotCount * MAX_DELETED_RATIO && this.#isUnread(this.#otherSlotsEpoch))
      this.#switchSlots();
    this.#incrementEpoch();
    this.#reclaim();
    for (let count = 0; count < MAX_COMPACTIONS_PER_BATCH && this.#needsCompaction(); count += 1) {
      if (!this.#compactSegment()) break;
    }
  }

  /** Marks a reader as idle after its thread has ended. A reader that stays active would prevent all reuse of memory. */
  releaseReader(index: number): void {
    Atomics.store(this.#words, readerWord(index), 0);
  }

  /**
   * Finds the slot and the entry of a name. For a new name, returns a free slot, or no slot if all `MAX_PROBES` probed slots
   * are in use.
   */
  #find(key: Uint8Array, hash: number): { slot: number | undefined; at: number | undefined } {
    let free: number | undefined;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const slot = this.#slotAt(hash + probe);
      const reference = this.#words[slot]!;
      if (reference === EMPTY) return { slot: free ?? slot, at: undefined };
      if (reference === DELETED) free ??= slot;
      else {
        const at = reference * ALIGNMENT_BYTES;
        if (isEntryOf(this.#words, this.#bytes, at, hash, key, key.length)) return { slot, at };
      }
    }
    return { slot: free, at: undefined };
  }

  #slotAt(hash: number): number {
    return this.#firstSlot + (hash & (this.#slotCount - 1));
  }

  #isSame(at: number, entry: Uint8Array): boolean {
    if (this.#words[(at >> 2) + 1] !== padded(entry.length)) return false;
    for (let i = ENTRY_KEY_LENGTH; i < padded(entry.length); i += 1) {
      if (this.#bytes[at + i] !== (entry[i] ?? 0)) return false;
    }
    return true;
  }

  #setSlot(slot: number, at: number): void {
    const before = this.#words[slot]!;
    Atomics.store(this.#words, slot, at / ALIGNMENT_BYTES);
    if (before === DELETED) this.#deletedCount -= 1;
    if (before === EMPTY || before === DELETED) this.#names += 1;
    else this.#releaseEntry(before * ALIGNMENT_BYTES);
  }

  /** Marks deleted slots as empty if an empty slot follows them, because no probe sequence needs them then. */
  #clearDeleted(slot: number): void {
    const first = this.#firstSlot;
    const after = first + ((slot - first + 1) & (this.#slotCount - 1));
    if (this.#words[after] !== EMPTY) return;
    for (
      let at = slot;
      this.#words[at] === DELETED;
      at = first + ((at - first - 1) & (this.#slotCount - 1))
    ) {
      Atomics.store(this.#words, at, EMPTY);
      this.#deletedCount -= 1;
    }
  }

  /**
   * Copies all names to the other array of slots, which removes the deleted slots. It takes about 0.1 µs per name. Readers that
   * still search the old array find the names as they were before this call.
   */
  #switchSlots(): void {
    const words = this.#words;
    const from = this.#firstSlot;
    const to = from === SLOTS_AT_BYTES >> 2 ? from + this.#slotCount : SLOTS_AT_BYTES >> 2;
    words.fill(EMPTY, to, to + this.#slotCount);
    for (let slot = from; slot < from + this.#slotCount; slot += 1) {
      const reference = words[slot]!;
      if (reference === EMPTY || reference === DELETED) continue;
      const hash = words[(reference * ALIGNMENT_BYTES) >> 2]!;
      let probe = 0;
      while (words[to + ((hash + probe) & (this.#slotCount - 1))] !== EMPTY) probe += 1;
      if (probe >= MAX_PROBES) return; // Readers would not find the name: keep the old array.
      words[to + ((hash + probe) & (this.#slotCount - 1))] = reference;
    }
    Atomics.store(words, SLOTS, to);
    this.#otherSlotsEpoch = words[EPOCH]!;
    this.#firstSlot = to;
    this.#deletedCount = 0;
  }

  #append(entry: Uint8Array, hash: number): number | undefined {
    let at = this.#allocate(padded(entry.length), 1);
    // All memory is used: compact entries to free some.
    while (at === undefined && this.#compactSegment()) {
      this.#incrementEpoch();
      this.#reclaim();
      at = this.#allocate(padded(entry.length), 1);
    }
    if (at === undefined) return undefined;
    this.#bytes.set(entry, at);
    this.#bytes.fill(0, at + entry.length, at + padded(entry.length));
    this.#words[at >> 2] = hash;
    this.#words[(at >> 2) + 1] = padded(entry.length);
    return at;
  }

  /** @param reserve number of free segments to keep for compaction */
  #allocate(sizeBytes: number, reserve: number): number | undefined {
    if (sizeBytes > SEGMENT_BYTES) return undefined;
    const room = this.#active === undefined ? 0 : this.#active.start + SEGMENT_BYTES - this.#active.end;
    if (room < sizeBytes && !this.#openSegment(reserve)) return undefined;
    const segment = this.#active!;
    const at = segment.end;
    segment.end += sizeBytes;
    segment.liveBytes += sizeBytes;
    this.#usedBytes += sizeBytes;
    this.#liveBytes += sizeBytes;
    return at;
  }

  /** Makes a free segment the active one, to which entries are appended. @returns false if there is no free segment */
  #openSegment(reserve: number): boolean {
    const segment = this.#takeSegment(reserve);
    if (segment === undefined) return false;
    const previous = this.#active;
    this.#active = segment;
    if (previous !== undefined) this.#freeIfEmpty(previous);
    return true;
  }

  #takeSegment(reserve: number): Segment | undefined {
    this.#reclaim();
    const growable = Math.floor((this.buffer.maxByteLength - this.buffer.byteLength) / SEGMENT_BYTES);
    if (this.#free.length + growable <= reserve) return undefined;
    return this.#free.pop() ?? this.#grow();
  }

  #grow(): Segment {
    const start = this.buffer.byteLength;
    this.buffer.grow(start + SEGMENT_BYTES);
    // Views have a fixed length, because views that grow with the buffer are many times slower.
    this.#words = new Int32Array(this.buffer, 0, this.buffer.byteLength >> 2);
    this.#bytes = new Uint8Array(this.buffer, 0, this.buffer.byteLength);
    const segment = { start, end: start, liveBytes: 0 };
    this.#segments.push(segment);
    return segment;
  }

  #releaseEntry(at: number): void {
    const sizeBytes = this.#words[(at >> 2) + 1]!;
    const segment = this.#segmentOf(at);
    segment.liveBytes -= sizeBytes;
    this.#liveBytes -= sizeBytes;
    this.#freeIfEmpty(segment);
  }

  #segmentOf(at: number): Segment {
    return this.#segments[Math.floor((at - this.#segments[0]!.start) / SEGMENT_BYTES)]!;
  }

  #freeIfEmpty(segment: Segment): void {
    if (segment.liveBytes > 0 || segment === this.#active) return;
    this.#usedBytes -= segment.end - segment.start;
    segment.end = segment.start;
    this.#emptied.push({ segment, epoch: this.#words[EPOCH]! });
  }

  #incrementEpoch(): void {
    Atomics.store(this.#words, EPOCH, (this.#words[EPOCH]! + 1) | 0 || 1);
  }

  #reclaim(): void {
    while (this.#emptied.length > 0 && this.#isUnread(this.#emptied[0]!.epoch)) {
      this.#free.push(this.#emptied.shift()!.segment);
    }
  }

  #isUnread(epoch: number): boolean {
    for (let index = 0; index < MAX_READERS; index += 1) {
      const since = Atomics.load(this.#words, readerWord(index));
      if (since !== 0 && ((since - epoch) | 0) <= 0) return false;
    }
    return true;
  }

  #needsCompaction(): boolean {
    return this.#usedBytes - this.#liveBytes > this.#liveBytes / 2 + TOLERATED_UNUSED_BYTES;
  }

  /** Moves the entries out of the segment with the most unused bytes. @returns whether it is empty now */
  #compactSegment(): boolean {
    let chosen: Segment | undefined;
    for (const segment of this.#segments) {
      if (chosen === undefined || unusedBytes(segment) > unusedBytes(chosen)) chosen = segment;
    }
    if (chosen === undefined || unusedBytes(chosen) < MIN_GAIN_BYTES) return false;
    if (chosen === this.#active && !this.#openSegment(0)) return false;
    const end = chosen.end;
    for (let at = chosen.start; at < end; at += this.#words[(at >> 2) + 1]!) {
      if (!this.#moveEntry(at)) return false;
    }
    return true;
  }

  #moveEntry(at: number): boolean {
    const slot = this.#slotOf(at);
    if (slot === undefined) return true;
    const sizeBytes = this.#words[(at >> 2) + 1]!;
    const to = this.#allocate(sizeBytes, 0);
    if (to === undefined) return false;
    this.#bytes.copyWithin(to, at, at + sizeBytes);
    this.#setSlot(slot, to);
    return true;
  }

  /** Finds the slot of an entry. @returns undefined if the entry was removed or replaced */
  #slotOf(at: number): number | undefined {
    const hash = this.#words[at >> 2]!;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const slot = this.#slotAt(hash + probe);
      const reference = this.#words[slot]!;
      if (reference === EMPTY) return undefined;
      if (reference !== DELETED && reference * ALIGNMENT_BYTES === at) return slot;
    }
    return undefined;
  }
}

function unusedBytes(segment: Segment): number {
  return segment.end - segment.start - segment.liveBytes;
}

function padded(sizeBytes: number): number {
  return (sizeBytes + ALIGNMENT_BYTES - 1) & -ALIGNMENT_BYTES;
}
