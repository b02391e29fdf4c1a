import { writeUint16, writeUint32 } from "../message/bytes.ts";
import { MAX_NAME_BYTES } from "../message/name.ts";
import { EDE_BYTES, HEADER_BYTES, OPT_BYTES, TCP_BYTES } from "../message/protocol.ts";
import {
  ENTRY_FLAGS,
  ENTRY_KEY,
  ENTRY_KEY_LENGTH,
  ENTRY_SET_COUNT,
  FLAG_STALE,
  SET_ADDITIONAL_BYTES,
  SET_ADDITIONAL_COUNT,
  SET_ANSWER_BYTES,
  SET_ANSWER_COUNT,
  SET_BYTES,
  SET_DATA,
  SET_RECORD_BYTES,
  SET_TIERS,
  TIER_BYTES,
} from "./entry.ts";

/** Maximum size of the answer records: the longest TCP message minus header, question and OPT record. */
export const MAX_ANSWER_BYTES = TCP_BYTES - HEADER_BYTES - MAX_NAME_BYTES - 4 - OPT_BYTES - EDE_BYTES;

export interface EncodedSet {
  readonly type: number;
  /** The number of answer records in each tier. */
  readonly tierSizes: readonly number[];
  /** The bytes of each answer record. */
  readonly sizes: readonly number[];
  /** The answer records, in parts of any size. */
  readonly answers: readonly Uint8Array[];
  readonly additionals: readonly Uint8Array[];
}

/** Creates an entry in the format of {@link file://./entry.ts}. The table fills in the hash and size fields. */
export function layOut(key: Uint8Array, stale: boolean, sets: readonly EncodedSet[]): Uint8Array {
  const headBytes = ENTRY_KEY + key.length + sets.length * SET_BYTES;
  const parts = sets.map((set) => [indexOf(set), ...set.answers, ...set.additionals]);
  const bytes = new Uint8Array(parts.reduce((sum, each) => sum + sizeOf(each), headBytes));
  bytes[ENTRY_KEY_LENGTH] = key.length;
  bytes[ENTRY_FLAGS] = stale ? FLAG_STALE : 0;
  bytes[ENTRY_SET_COUNT] = sets.length;
  bytes.set(key, ENTRY_KEY);
  let dataAt = headBytes;
  for (const [index, set] of sets.entries()) {
    const at = ENTRY_KEY + key.length + index * SET_BYTES;
    writeUint16(bytes, at, set.type);
    bytes[at + SET_TIERS] = set.tierSizes.length;
    bytes[at + SET_ADDITIONAL_COUNT] = set.additionals.length;
    writeUint16(bytes, at + SET_ANSWER_COUNT, set.sizes.length);
    writeUint16(bytes, at + SET_ANSWER_BYTES, sizeOf(set.answers));
    writeUint16(bytes, at + SET_ADDITIONAL_BYTES, sizeOf(set.additionals));
    writeUint16(bytes, at + SET_RECORD_BYTES, hasEqualSizes(set) ? set.sizes[0]! : 0);
    writeUint32(bytes, at + SET_DATA, dataAt);
    for (const part of parts[index]!) {
      bytes.set(part, dataAt);
      dataAt += part.length;
    }
  }
  return bytes;
}

/** The table of tiers, and the offset of each record if their sizes differ. */
function indexOf(set: EncodedSet): Uint8Array {
  const { tierSizes, sizes } = set;
  const offsetsAt = tierSizes.length * TIER_BYTES;
  const hasOffsets = !hasEqualSizes(set);
  const index = new Uint8Array(offsetsAt + (hasOffsets ? 2 * sizes.length : 0));
  let record = 0;
  let offset = 0;
  for (const [tier, count] of tierSizes.entries()) {
    const start = offset;
    for (const end = record + count; record < end; record += 1) {
      if (hasOffsets) writeUint16(index, offsetsAt + 2 * record, offset);
      offset += sizes[record]!;
    }
    writeUint16(index, tier * TIER_BYTES, count);
    writeUint16(index, tier * TIER_BYTES + 2, offset - start);
  }
  return index;
}

function hasEqualSizes({ sizes }: EncodedSet): boolean {
  return sizes.every((size) => size === sizes[0]);
}

function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}
