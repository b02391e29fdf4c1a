import { copyBytes, readUint16, readUint32 } from "../message/bytes.ts";
import {
  SET_ADDITIONAL_BYTES,
  SET_ADDITIONAL_COUNT,
  SET_ANSWER_BYTES,
  SET_ANSWER_COUNT,
  SET_DATA,
  SET_RECORD_BYTES,
  SET_TIERS,
  TIER_BYTES,
} from "../table/entry.ts";

/** Minimum size of a record: owner pointer, type, class, TTL, data length and one byte of data. */
const MIN_RECORD_BYTES = 13;

/**
 * Copies a record set from the table to replies; `open` selects the set. Tiers (groups of equally preferred endpoints) keep their
 * order. The records of a tier are rotated at random, so that clients use all endpoints. Each thread reuses one instance, so
 * that no query allocates memory.
 */
export class RecordSetReader {
  #random: number;
  #bytes: Uint8Array = new Uint8Array(0);
  #tierCount = 0;
  #tiersAt = 0;
  /** Offset of the table of record offsets, which exists if the lengths of records differ. */
  #offsetsAt = 0;
  #answersAt = 0;
  /** Length of each answer record, or 0 if their lengths differ. */
  #recordBytes = 0;
  answerCount = 0;
  answerBytes = 0;
  additionalCount = 0;
  additionalBytes = 0;

  /** @param seed seed for the rotation: any number but 0 */
  constructor(seed: number) {
    this.#random = seed | 0 || 1;
  }

  /**
   * Selects a record set.
   * @param entry offset of the entry in `bytes`
   * @param set offset of the header of the set
   */
  open(bytes: Uint8Array, entry: number, set: number): void {
    this.#bytes = bytes;
    this.#tierCount = bytes[set + SET_TIERS]!;
    this.#recordBytes = readUint16(bytes, set + SET_RECORD_BYTES);
    this.answerCount = readUint16(bytes, set + SET_ANSWER_COUNT);
    this.answerBytes = readUint16(bytes, set + SET_ANSWER_BYTES);
    this.additionalCount = bytes[set + SET_ADDITIONAL_COUNT]!;
    this.additionalBytes = readUint16(bytes, set + SET_ADDITIONAL_BYTES);
    this.#tiersAt = entry + readUint32(bytes, set + SET_DATA);
    this.#offsetsAt = this.#tiersAt + this.#tierCount * TIER_BYTES;
    this.#answersAt = this.#offsetsAt + (this.#recordBytes === 0 ? this.answerCount * 2 : 0);
  }

  copyAnswers(out: Uint8Array, to: number): number {
    const bytes = this.#bytes;
    let from = this.#answersAt;
    let at = to;
    let first = 0;
    for (let tier = 0; tier < this.#tierCount; tier += 1) {
      const size = readUint16(bytes, this.#tiersAt + tier * TIER_BYTES);
      const sizeBytes = readUint16(bytes, this.#tiersAt + tier * TIER_BYTES + 2);
      const skipped = this.#offsetOf(first + this.#draw(size)) - this.#offsetOf(first);
      copyBytes(bytes, from + skipped, sizeBytes - skipped, out, at);
      copyBytes(bytes, from, skipped, out, at + sizeBytes - skipped);
      from += sizeBytes;
      at += sizeBytes;
      first += size;
    }
    return at;
  }

  /**
   * Copies as many whole answer records as fit into `out` before `limit`, and sets `answerCount` to their number.
   * @returns end of the records in `out`
   */
  copyFittingAnswers(out: Uint8Array, to: number, limit: number): number {
    const smallestBytes = this.#recordBytes === 0 ? MIN_RECORD_BYTES : this.#recordBytes;
    let at = to;
    let count = 0;
    let first = 0;
    for (let tier = 0; tier < this.#tierCount; tier += 1) {
      const size = readUint16(this.#bytes, this.#tiersAt + tier * TIER_BYTES);
      const start = this.#draw(size);
      for (let i = 0; i < size && at + smallestBytes <= limit; i += 1) {
        const record = first + ((start + i) % size);
        const offset = this.#offsetOf(record);
        const sizeBytes = this.#offsetOf(record + 1) - offset;
        if (at + sizeBytes > limit) continue; // A shorter record may still fit.
        copyBytes(this.#bytes, this.#answersAt + offset, sizeBytes, out, at);
        at += sizeBytes;
        count += 1;
      }
      first += size;
    }
    this.answerCount = count;
    return at;
  }

  copyAdditionals(out: Uint8Array, to: number): number {
    copyBytes(this.#bytes, this.#answersAt + this.answerBytes, this.additionalBytes, out, to);
    return to + this.additionalBytes;
  }

  /**
   * Returns the offset of an answer record, relative to the first one. For the index `answerCount`, returns the end of the last
   * record.
   */
  #offsetOf(record: number): number {
    if (this.#recordBytes !== 0) return record * this.#recordBytes;
    return record === this.answerCount
      ? this.answerBytes
      : readUint16(this.#bytes, this.#offsetsAt + record * 2);
  }

  /** A random number from 0 to `bound` - 1; `bound` is at most 65536 (Marsaglia, "Xorshift RNGs"). */
  #draw(bound: number): number {
    if (bound === 1) return 0;
    let random = this.#random;
    random ^= random << 13;
    random ^= random >>> 17;
    random ^= random << 5;
    this.#random = random;
    return ((random >>> 16) * bound) >>> 16;
  }
}
