import { readUint16 } from "./bytes.ts";
import { LOWER, MAX_LABELS, MAX_NAME_BYTES, mixHash } from "./name.ts";
import { CLASS_ANY, HEADER_BYTES, TYPE_OPT, TYPE_TSIG } from "./protocol.ts";

/**
 * Result of parsing a packet:
 * - `drop`: the packet is too short, or a response. Answers to responses would cause loops.
 * - `formerr`, `notimp`: the query is malformed or not supported. The reply has no question.
 * - `badvers`: the EDNS version is unknown (RFC 6891, section 6.1.3).
 * - `notauth`: the query is signed with an unknown key (RFC 8945, section 5.2.1).
 * - `question`: all fields of {@link Question} are valid.
 */
type ParseResult = "drop" | "formerr" | "notimp" | "badvers" | "notauth" | "question";

/** Maximum numbers of records in each section. A valid query has at most two records: OPT and TSIG. */
const MAX_ANSWERS = 1;
const MAX_AUTHORITIES = 1;
const MAX_ADDITIONALS = 2;

/** A parsed query. Each thread reuses one instance, so that no packet allocates memory. */
export class Question {
  /** The name in lower case, in the first `keyLength` bytes. */
  readonly key = new Uint8Array(MAX_NAME_BYTES + 1);
  keyLength = 0;
  /** Hash of the name, for the lookup in the table of DNS names. */
  hash = 0;
  /** Offsets of the labels in `key`, without the root label. Only the first `labelCount` elements are valid. */
  readonly labelStarts = new Uint8Array(MAX_LABELS);
  labelCount = 0;
  type = 0;
  class = 0;
  /** End of the question in the packet; HEADER_BYTES if there is no valid question. */
  end = HEADER_BYTES;
  hasEdns = false;
  ednsVersion = 0;
  /** UDP payload size that the client advertises, before the server's limit is applied. */
  udpBytes = 0;
  dnssecOk = false;
  /** Offsets in the packet of the TSIG record (0 if there is none), its data, and the size field of its MAC. */
  tsigAt = 0;
  tsigDataAt = 0;
  tsigMacAt = 0;
}

/**
 * Parses a query strictly, in one pass and without following compression pointers.
 * @param packet contains the query in its first `length` bytes
 * @param seed seed of the table's hash function
 */
export function readQuestion(
  packet: Uint8Array,
  length: number,
  seed: number,
  question: Question,
): ParseResult {
  question.end = HEADER_BYTES;
  question.hasEdns = false;
  question.tsigAt = 0;
  if (length < HEADER_BYTES || packet[2]! >= 0x80) return "drop";
  const isQuery = (packet[2]! & 0x78) === 0;
  const isWellFormed = readSections(packet, length, seed, question);
  if (!isQuery) return "notimp"; // For example, UPDATE or NOTIFY (RFC 8906, section 3.1.4).
  if (!isWellFormed) {
    question.end = HEADER_BYTES;
    return "formerr";
  }
  if (question.hasEdns && question.ednsVersion !== 0) return "badvers";
  return question.tsigAt === 0 ? "question" : "notauth";
}

/** Reads one question (RFC 9619), then the records. Ignores bytes after the last record. */
function readSections(packet: Uint8Array, length: number, seed: number, question: Question): boolean {
  const answers = readUint16(packet, 6);
  const authorities = readUint16(packet, 8);
  const additionals = readUint16(packet, 10);
  if (readUint16(packet, 4) !== 1) return false;
  if (answers > MAX_ANSWERS || authorities > MAX_AUTHORITIES || additionals > MAX_ADDITIONALS) return false;
  let at = readName(packet, length, seed, question);
  if (at === 0 || at + 4 > length) return false;
  question.type = readUint16(packet, at);
  question.class = readUint16(packet, at + 2);
  at += 4;
  question.end = at;
  for (let i = 0; i < answers + authorities; i += 1) {
    at = skipRecord(packet, length, at);
    if (at === 0) return false;
  }
  for (let i = 0; i < additionals; i += 1) {
    at = readAdditional(packet, length, at, i === additionals - 1, question);
    if (at === 0) return false;
  }
  return true;
}

/** @returns offset of the question's type; 0 for a name that is malformed, compressed or longer than 255 bytes */
function readName(packet: Uint8Array, length: number, seed: number, question: Question): number {
  const key = question.key;
  let hash = seed;
  let at = HEADER_BYTES;
  let labels = 0;
  for (;;) {
    if (at >= length) return 0;
    const size = packet[at]!;
    const keyAt = at - HEADER_BYTES;
    // A byte above 63 is not a length. Compression pointers are invalid here, because no name precedes the question.
    if (size > 63 || at + 1 + size > length || keyAt + 1 + size > MAX_NAME_BYTES) return 0;
    key[keyAt] = size;
    hash = mixHash(hash, size);
    if (size === 0) break;
    question.labelStarts[labels] = keyAt;
    labels += 1;
    for (let i = 1; i <= size; i += 1) {
      const byte = LOWER[packet[at + i]!]!;
      key[keyAt + i] = byte;
      hash = mixHash(hash, byte);
    }
    at += 1 + size;
  }
  question.keyLength = at + 1 - HEADER_BYTES;
  question.labelCount = labels;
  question.hash = hash;
  return at + 1;
}

/** @returns offset of the end of the name; 0 if it is malformed. A pointer must point backwards, and is not followed. */
function skipName(packet: Uint8Array, length: number, from: number, mayPoint: boolean): number {
  let at = from;
  while (at < length) {
    const size = packet[at]!;
    if (size === 0) return at + 1;
    if (size >= 0xc0 && mayPoint) {
      const target = at + 1 < length ? readUint16(packet, at) & 0x3fff : at;
      return target >= HEADER_BYTES && target < from ? at + 2 : 0;
    }
    if (size > 63) return 0;
    at += 1 + size;
    if (at - from >= MAX_NAME_BYTES) return 0;
  }
  return 0;
}

/** @returns offset of the end of the record; 0 if it is incomplete, or an OPT record outside the additional section */
function skipRecord(packet: Uint8Array, length: number, from: number): number {
  const at = skipName(packet, length, from, true);
  const dataAt = at + 10;
  if (at === 0 || dataAt > length || readUint16(packet, at) === TYPE_OPT) return 0;
  const end = dataAt + readUint16(packet, at + 8);
  return end > length ? 0 : end;
}

function readAdditional(
  packet: Uint8Array,
  length: number,
  from: number,
  isLast: boolean,
  question: Question,
): number {
  const at = skipName(packet, length, from, true);
  const dataAt = at + 10;
  if (at === 0 || dataAt > length) return 0;
  const end = dataAt + readUint16(packet, at + 8);
  if (end > length) return 0;
  const type = readUint16(packet, at);
  if (type === TYPE_OPT) return readOpt(packet, from, at, end, question) ? end : 0;
  if (type === TYPE_TSIG) return isLast && readTsig(packet, from, at, end, question) ? end : 0;
  return end;
}

/** Reads an OPT record. Only one is valid, and its owner must be the root. Ignores its options (RFC 6891, section 6.1.1). */
function readOpt(packet: Uint8Array, from: number, at: number, end: number, question: Question): boolean {
  if (question.hasEdns || packet[from] !== 0) return false;
  for (let option = at + 10; option !== end; option += 4 + readUint16(packet, option + 2)) {
    if (option + 4 > end) return false;
  }
  question.hasEdns = true;
  question.udpBytes = readUint16(packet, at + 2);
  question.ednsVersion = packet[at + 5]!;
  question.dnssecOk = packet[at + 6]! >= 0x80;
  return true;
}

/** Reads a TSIG record: algorithm, time (6 bytes), fudge (2), MAC, original id (2), error (2), other data (RFC 8945, 4.2). */
function readTsig(packet: Uint8Array, from: number, at: number, end: number, question: Question): boolean {
  const dataAt = at + 10;
  // Both names of the record must be uncompressed, so that they can be copied to the reply.
  const timeAt = skipName(packet, end, dataAt, false);
  if (timeAt === 0 || skipName(packet, end, from, false) !== at) return false;
  const macAt = timeAt + 8;
  if (readUint16(packet, at + 2) !== CLASS_ANY || macAt + 2 > end) return false;
  const otherAt = macAt + 2 + readUint16(packet, macAt) + 4;
  if (otherAt + 2 > end || otherAt + 2 + readUint16(packet, otherAt) !== end) return false;
  question.tsigAt = from;
  question.tsigDataAt = dataAt;
  question.tsigMacAt = macAt;
  return true;
}
