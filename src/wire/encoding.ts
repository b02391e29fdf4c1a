import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { file_gossip } from "./gen/gossip_pb.js";
import { LIST_LIMITS } from "./list-limits.ts";

/**
 * A message may have this many unknown fields, plus {@link MAX_UNKNOWN_PER_KNOWN} for each known field. Later versions may add
 * fields, but without a limit, a frame of 1 MiB could contain half a million unknown fields.
 */
const MAX_UNKNOWN_FIELDS = 64;
const MAX_UNKNOWN_PER_KNOWN = 4;

const VARINT = 0;
const FIXED64 = 1;
const LENGTH_DELIMITED = 2;
const FIXED32 = 5;
const MAX_VARINT_BYTES = 10;

interface Field {
  readonly name: string;
  readonly wireType: number;
  /** Bit that marks the field as present. All members of a oneof share one bit. Undefined for a repeated field. */
  readonly bit: number | undefined;
  readonly maxCount: number;
  /** Whether all elements are in one value (packed encoding). The elements are small numbers that need one byte each. */
  readonly isPacked: boolean;
  readonly message: Shape | undefined;
}

interface Shape {
  readonly name: string;
  /** The index is the field number. */
  readonly fields: (Field | undefined)[];
}

const shapes = new Map<string, Shape>(
  file_gossip.messages.map(({ name, typeName }) => [typeName, { name, fields: [] }]),
);
for (const message of file_gossip.messages) {
  const { fields } = shapes.get(message.typeName)!;
  for (const [index, field] of message.fields.entries())
    fields[field.number] = fieldOf(message, field, index);
}

/**
 * Checks the size of a message, including nested ones, before the parser allocates memory. Protobuf allows singular fields to
 * occur several times, and the parser creates an object for each. Here a singular field may occur only once, and repeated fields
 * have limits.
 * @param unknownSurplusBytes how far the unknown bytes may exceed the known bytes
 * @throws Error with the invalid field
 */
export function checkEncoding(
  { typeName }: DescMessage,
  bytes: Uint8Array,
  unknownSurplusBytes = Number.POSITIVE_INFINITY,
): void {
  const scan = new Scan(bytes);
  scan.message(shapes.get(typeName)!, bytes.length);
  const { unknownBytes } = scan;
  if (unknownBytes > unknownSurplusBytes + bytes.length - unknownBytes)
    throw new Error(`${unknownBytes} of ${bytes.length} bytes are unknown fields`);
}

class Scan {
  unknownBytes = 0;
  readonly #bytes: Uint8Array;
  #at = 0;
  #knownCount = 0;
  #unknownCount = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  message({ name, fields }: Shape, end: number): void {
    let seen = 0;
    const counts: number[] = [];
    while (this.#at < end) {
      const start = this.#at;
      const tag = this.#varint(end);
      const number = Math.floor(tag / 8);
      const field = fields[number];
      if (field === undefined) {
        this.#unknown(start, tag % 8, end);
        continue;
      }
      if (tag % 8 !== field.wireType) throw new Error(`${name}.${field.name} has wire type ${tag % 8}`);
      if (field.bit === undefined) {
        counts[number] = (counts[number] ?? 0) + 1;
        if (counts[number] > field.maxCount) throw tooMany(name, field);
      } else {
        if ((seen & (1 << field.bit)) !== 0) throw new Error(`${name} has a second ${field.name}`);
        seen |= 1 << field.bit;
      }
      this.#known(name, field, end);
    }
  }

  #known(name: string, field: Field, end: number): void {
    this.#knownCount += 1;
    if (field.message !== undefined) {
      this.message(field.message, this.#endOf(end));
      return;
    }
    const start = this.#at;
    this.#skip(field.wireType, end);
    if (field.isPacked && this.#at - start - 1 > field.maxCount) throw tooMany(name, field);
  }

  #unknown(start: number, wireType: number, end: number): void {
    this.#unknownCount += 1;
    if (this.#unknownCount > MAX_UNKNOWN_FIELDS + MAX_UNKNOWN_PER_KNOWN * this.#knownCount)
      throw new Error("Too many unknown fields");
    this.#skip(wireType, end);
    this.unknownBytes += this.#at - start;
  }

  #skip(wireType: number, end: number): void {
    if (wireType === LENGTH_DELIMITED) this.#at = this.#endOf(end);
    else if (wireType === VARINT) this.#varint(end);
    else if (wireType === FIXED64) this.#at += 8;
    else if (wireType === FIXED32) this.#at += 4;
    else throw new Error(`Wire type ${wireType} is not supported`); // Groups are obsolete, and could be nested without limit.
    if (this.#at > end) throw new Error("Truncated");
  }

  /** Reads a length. @returns where the value after it ends */
  #endOf(end: number): number {
    const length = this.#varint(end);
    if (length > end - this.#at) throw new Error("Truncated");
    return this.#at + length;
  }

  /** Reads a varint. Results above 2^53 are not exact, but all valid tags and lengths are lower. */
  #varint(end: number): number {
    let value = 0;
    let factor = 1;
    for (let count = 0; count < MAX_VARINT_BYTES && this.#at < end; count += 1) {
      const byte = this.#bytes[this.#at]!;
      this.#at += 1;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      factor *= 0x80;
    }
    throw new Error("Truncated");
  }
}

function tooMany(message: string, { name, maxCount }: Field): Error {
  return new Error(`${message}.${name} has more than ${maxCount} elements`);
}

function fieldOf(message: DescMessage, field: DescField, index: number): Field {
  const { name } = field;
  const isList = field.fieldKind === "list";
  const maxCount = isList ? LIST_LIMITS[`${message.name}.${field.localName}`] : 1;
  if (maxCount === undefined) throw new Error(`${message.name}.${name} has no limit in LIST_LIMITS`);
  const firstOfOneof = field.oneof === undefined ? undefined : message.fields.indexOf(field.oneof.fields[0]!);
  return {
    name,
    wireType: wireTypeOf(field),
    bit: isList ? undefined : (firstOfOneof ?? index),
    maxCount,
    isPacked: isList && field.packed,
    message: field.message === undefined ? undefined : shapes.get(field.message.typeName),
  };
}

function wireTypeOf(field: DescField): number {
  if (field.message !== undefined || (field.fieldKind === "list" && field.packed)) return LENGTH_DELIMITED;
  switch (field.scalar) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return LENGTH_DELIMITED;
    case ScalarType.FIXED64:
      return FIXED64;
    default:
      return VARINT;
  }
}
