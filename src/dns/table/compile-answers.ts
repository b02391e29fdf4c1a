import { readIpv4, readIpv6 } from "../../model/network/address.ts";
import { inServingOrder } from "../../resolve/outputs/shared-cap.ts";
import { writeUint16, writeUint32 } from "../message/bytes.ts";
import { labelStarts, MAX_NAME_BYTES, wireName, type Zone } from "../message/name.ts";
import {
  CLASS_IN,
  EDE_BYTES,
  HEADER_BYTES,
  OPT_BYTES,
  TCP_BYTES,
  TYPE_A,
  TYPE_AAAA,
  TYPE_NS,
  TYPE_PTR,
  TYPE_SOA,
  TYPE_SRV,
  TYPE_TXT,
} from "../message/protocol.ts";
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
import type { NameAnswers, RecordSet, Target, Tiers } from "./name-answers.ts";

interface CompiledName {
  /** The entry for the DNS table, in the format of {@link file://./entry.ts}. The table fills in the hash and size fields. */
  readonly bytes: Uint8Array;
  /** Number of records omitted because they do not fit in a message, or because their target has no valid name. */
  readonly omittedCount: number;
  /** How many of these are omitted because the name of their target is too long. */
  readonly longNameCount: number;
}

/** Maximum size of the answer records: the longest TCP message minus header, question and OPT record. */
const MAX_ANSWER_BYTES = TCP_BYTES - HEADER_BYTES - MAX_NAME_BYTES - 4 - OPT_BYTES - EDE_BYTES;
/** Limits of the additional section: number of targets with addresses, and number of records. */
const MAX_GLUE_TARGETS = 64;
const MAX_GLUE_RECORDS = 255;
/** Maximum TTL of an answer that may be out of date. */
const MAX_STALE_TTL_SECONDS = 5;
/** Compression pointer to the question's name, the owner of every record (RFC 1035, section 4.1.4). */
const POINTER_TO_QUESTION = 0xc000 | HEADER_BYTES;

/**
 * Encodes the records of a name in the form in which a reply contains them.
 * @returns undefined if the name is too long for a query
 */
export function compileName(answers: NameAnswers, zone: Zone, ttlSeconds: number): CompiledName | undefined {
  const key = wireName(inZone(answers.name, zone));
  if (key === undefined) return undefined;
  const ttl = answers.stale ? Math.min(ttlSeconds, MAX_STALE_TTL_SECONDS) : ttlSeconds;
  const compiler = new SetCompiler(key, zone, ttl);
  const sets = answers.sets.map((set) => compiler.compile(set)).filter((set) => set.answers.length > 0);
  const { omittedCount, longNameCount } = compiler;
  return { bytes: layOut(key, answers.stale, sets), omittedCount, longNameCount };
}

/** Encodes the PTR records of a reverse name. @param targets relative to the zone */
export function compileReverseName(
  key: Uint8Array,
  targets: readonly string[],
  zone: Zone,
  ttlSeconds: number,
): Uint8Array {
  const set = new SetCompiler(key, zone, ttlSeconds).compile({ kind: "ptr", targets });
  return layOut(key, false, set.answers.length > 0 ? [set] : []);
}

/** The SRV targets of a name for which its answer has room. */
export function listFittingTargets({ sets }: NameAnswers, zone: Zone): readonly Target[] {
  const compiler = new SetCompiler(new Uint8Array(0), zone, 0);
  return sets
    .flatMap((set) => (set.kind === "srv" ? compiler.encodeTargets(set).flat() : []))
    .map(({ target }) => target);
}

/** @param name relative to the zone; "" is the zone itself */
export function inZone(name: string, zone: Zone): string {
  return name === "" ? zone.text : `${name}.${zone.text}`;
}

/** An encoded record set. Each record has its own array. */
interface CompiledSet {
  readonly type: number;
  readonly tierSizes: readonly number[];
  readonly answers: readonly Uint8Array[];
  readonly additionals: readonly Uint8Array[];
}

interface EncodedTarget {
  readonly target: Target;
  /** The index of its tier. */
  readonly priority: number;
  /** Undefined if the name of the target is too long. */
  readonly record: Uint8Array | undefined;
}

/** Default rank of SRV targets. With equal weights above 0, clients choose at random, even if a cache keeps the order. */
const EQUAL_RANK = { priority: 0, weight: 1 };

class SetCompiler {
  readonly #key: Uint8Array;
  readonly #zone: Zone;
  readonly #ttlSeconds: number;
  omittedCount = 0;
  longNameCount = 0;

  constructor(key: Uint8Array, zone: Zone, ttlSeconds: number) {
    this.#key = key;
    this.#zone = zone;
    this.#ttlSeconds = ttlSeconds;
  }

  compile(set: RecordSet): CompiledSet {
    switch (set.kind) {
      case "soa": // The responder writes this record for each query, with the current serial.
        return { type: TYPE_SOA, tierSizes: [1], answers: [new Uint8Array(0)], additionals: [] };
      case "txt":
        return this.#set(TYPE_TXT, [[set]], ({ text, ttlSeconds }) =>
          this.#record(TYPE_TXT, characterString(text), ttlSeconds),
        );
      case "ns":
        return {
          ...this.#set(TYPE_NS, [[set]], ({ target }) => this.#name(TYPE_NS, target)),
          additionals: this.#glue([[{ name: set.target, port: 0, addresses: set.addresses }]]),
        };
      case "externalNs":
        return this.#set(TYPE_NS, [set.hosts], (host) => {
          const wire = wireName(host);
          return wire && this.#record(TYPE_NS, compressAgainst(wire, this.#key), set.ttlSeconds);
        });
      case "ptr": {
        // Each record is its own tier, so that they do not rotate: `gethostbyaddr` returns the first name.
        const tiers = set.targets.map((target) => [target]);
        return this.#set(TYPE_PTR, tiers, (target) => this.#name(TYPE_PTR, target));
      }
      case "address":
        return this.#set(addressType(set.family === "IPv6"), set.tiers, (address) => this.#address(address));
      case "srv":
        break;
    }
    const records = this.#set(TYPE_SRV, this.encodeTargets(set), (each) => each.record);
    return { ...records, additionals: this.#glue(set.tiers) };
  }

  /** Leaves out the targets for which the answer has no room. */
  encodeTargets({ tiers, seed }: Extract<RecordSet, { kind: "srv" }>): Tiers<EncodedTarget> {
    const encoded = tiers.map((tier, priority) =>
      tier.map((target) => ({ target, priority, record: this.#service(target) })),
    );
    return this.#fitIntoMessage(encoded, seed);
  }

  /** SRV records have the long names of pods, so they can exceed a message below the cap on their number. */
  #fitIntoMessage(tiers: Tiers<EncodedTarget>, seed: string): Tiers<EncodedTarget> {
    const all = tiers.flat().filter((each) => each.record !== undefined);
    let excessBytes = all.reduce((sum, each) => sum + each.record!.length, -MAX_ANSWER_BYTES);
    if (excessBytes <= 0) return tiers;
    const placeOf = ({ target: { cluster = "", name }, priority }: EncodedTarget) => ({
      cluster,
      priority,
      key: name,
    });
    const omitted = new Set<EncodedTarget>();
    for (const each of inServingOrder(all, placeOf, seed).toReversed()) {
      if (excessBytes <= 0) break;
      excessBytes -= each.record!.length;
      omitted.add(each);
    }
    this.omittedCount += omitted.size;
    return tiers.map((tier) => tier.filter((each) => !omitted.has(each)));
  }

  #set<T>(type: number, tiers: Tiers<T>, toRecord: (value: T) => Uint8Array | undefined): CompiledSet {
    const tierSizes: number[] = [];
    const answers: Uint8Array[] = [];
    let sizeBytes = 0;
    for (const tier of tiers) {
      const before = answers.length;
      for (const value of tier) {
        const record = toRecord(value);
        if (record === undefined) this.longNameCount += 1;
        if (record === undefined || sizeBytes + record.length > MAX_ANSWER_BYTES) this.omittedCount += 1;
        else {
          answers.push(record);
          sizeBytes += record.length;
        }
      }
      if (answers.length > before) tierSizes.push(answers.length - before);
    }
    return { type, tierSizes, answers, additionals: [] };
  }

  #record(type: number, data: Uint8Array, ttlSeconds = this.#ttlSeconds): Uint8Array {
    return record(POINTER_BYTES, type, ttlSeconds, data);
  }

  #address(text: string): Uint8Array | undefined {
    const data = addressBytes(text);
    return data && this.#record(addressType(data.length === 16), data);
  }

  #name(type: number, target: string): Uint8Array | undefined {
    const wire = wireName(inZone(target, this.#zone));
    return wire && this.#record(type, compressAgainst(wire, this.#key));
  }

  /** Encodes an SRV record. The name of the target is never compressed (RFC 2782). */
  #service(target: Target): Uint8Array | undefined {
    const wire = wireName(inZone(target.name, this.#zone));
    if (wire === undefined) return undefined;
    const data = new Uint8Array(6 + wire.length);
    const { priority, weight } = target.rank ?? EQUAL_RANK;
    writeUint16(data, 0, priority);
    writeUint16(data, 2, weight);
    writeUint16(data, 4, target.port);
    data.set(wire, 6);
    return this.#record(TYPE_SRV, data);
  }

  /** Encodes the address records of all targets for the additional section ("glue"). Returns none if they exceed a limit. */
  #glue(tiers: Tiers<Target>): Uint8Array[] {
    const records: Uint8Array[] = [];
    const names = new Set<string>();
    for (const target of tiers.flat()) {
      if (names.has(target.name)) continue;
      names.add(target.name);
      records.push(...this.#glueOf(target));
      if (names.size > MAX_GLUE_TARGETS || records.length > MAX_GLUE_RECORDS) return [];
    }
    return records;
  }

  #glueOf(target: Target): Uint8Array[] {
    const wire = wireName(inZone(target.name, this.#zone));
    if (wire === undefined) return [];
    const owner = compressAgainst(wire, this.#key);
    return target.addresses
      .slice(0, MAX_GLUE_RECORDS + 1)
      .map(addressBytes)
      .filter((data) => data !== undefined)
      .map((data) => record(owner, addressType(data.length === 16), this.#ttlSeconds, data));
  }
}

const POINTER_BYTES = Uint8Array.of(POINTER_TO_QUESTION >>> 8, POINTER_TO_QUESTION & 0xff);

function record(owner: Uint8Array, type: number, ttlSeconds: number, data: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(owner.length + 10 + data.length);
  bytes.set(owner);
  writeUint16(bytes, owner.length, type);
  writeUint16(bytes, owner.length + 2, CLASS_IN);
  writeUint32(bytes, owner.length + 4, ttlSeconds);
  writeUint16(bytes, owner.length + 8, data.length);
  bytes.set(data, owner.length + 10);
  return bytes;
}

function characterString(text: string): Uint8Array {
  const bytes = new TextEncoder().encode(text).subarray(0, 255);
  const data = new Uint8Array(1 + bytes.length);
  data[0] = bytes.length;
  data.set(bytes, 1);
  return data;
}

function addressType(isIpv6: boolean): number {
  return isIpv6 ? TYPE_AAAA : TYPE_A;
}

/** 4 or 16 bytes; undefined for an invalid address. */
function addressBytes(text: string): Uint8Array | undefined {
  const groups = readIpv6(text);
  const bytes = new Uint8Array(groups === undefined ? 4 : 16);
  if (groups !== undefined) {
    for (const [index, group] of groups.entries()) writeUint16(bytes, 2 * index, group);
    return bytes;
  }
  const bits = readIpv4(text);
  writeUint32(bytes, 0, bits);
  return bits < 0 ? undefined : bytes;
}

/** Replaces the labels at the end that both names share by a compression pointer (RFC 1035, section 4.1.4). */
function compressAgainst(name: Uint8Array, question: Uint8Array): Uint8Array {
  const starts = labelStarts(name);
  const questionStarts = labelStarts(question);
  let start = name.length - 1;
  let at = question.length - 1;
  for (;;) {
    const label = starts.pop();
    const questionLabel = questionStarts.pop();
    if (label === undefined || questionLabel === undefined) break;
    if (!isSameLabel(name, label, question, questionLabel)) break;
    start = label;
    at = questionLabel;
  }
  if (start === name.length - 1) return name;
  const bytes = new Uint8Array(start + 2);
  bytes.set(name.subarray(0, start));
  writeUint16(bytes, start, 0xc000 | (HEADER_BYTES + at));
  return bytes;
}

function isSameLabel(a: Uint8Array, aStart: number, b: Uint8Array, bStart: number): boolean {
  for (let i = 0; i <= a[aStart]!; i += 1) {
    if (a[aStart + i] !== b[bStart + i]) return false;
  }
  return true;
}

function layOut(key: Uint8Array, stale: boolean, sets: readonly CompiledSet[]): Uint8Array {
  const headBytes = ENTRY_KEY + key.length + sets.length * SET_BYTES;
  const laidOut = sets.map(layOutSet);
  const bytes = new Uint8Array(laidOut.reduce((sum, { data }) => sum + data.length, headBytes));
  bytes[ENTRY_KEY_LENGTH] = key.length;
  bytes[ENTRY_FLAGS] = stale ? FLAG_STALE : 0;
  bytes[ENTRY_SET_COUNT] = sets.length;
  bytes.set(key, ENTRY_KEY);
  let headAt = ENTRY_KEY + key.length;
  let dataAt = headBytes;
  for (const { head, data } of laidOut) {
    bytes.set(head, headAt);
    writeUint32(bytes, headAt + SET_DATA, dataAt);
    bytes.set(data, dataAt);
    headAt += SET_BYTES;
    dataAt += data.length;
  }
  return bytes;
}

function layOutSet(set: CompiledSet): { head: Uint8Array; data: Uint8Array } {
  const answers = concat(set.answers);
  const additionals = concat(set.additionals);
  const recordBytes = set.answers[0]!.length;
  const hasEqualLengths = set.answers.every((record) => record.length === recordBytes);
  const head = new Uint8Array(SET_BYTES);
  writeUint16(head, 0, set.type);
  head[SET_TIERS] = set.tierSizes.length;
  head[SET_ADDITIONAL_COUNT] = set.additionals.length;
  writeUint16(head, SET_ANSWER_COUNT, set.answers.length);
  writeUint16(head, SET_ANSWER_BYTES, answers.length);
  writeUint16(head, SET_ADDITIONAL_BYTES, additionals.length);
  writeUint16(head, SET_RECORD_BYTES, hasEqualLengths ? recordBytes : 0);
  const offsets = hasEqualLengths ? new Uint8Array(0) : recordOffsets(set.answers);
  return { head, data: concat([tierTable(set), offsets, answers, additionals]) };
}

function tierTable({ tierSizes, answers }: CompiledSet): Uint8Array {
  const table = new Uint8Array(tierSizes.length * TIER_BYTES);
  let first = 0;
  tierSizes.forEach((size, tier) => {
    const sizeBytes = answers.slice(first, first + size).reduce((sum, { length }) => sum + length, 0);
    writeUint16(table, tier * TIER_BYTES, size);
    writeUint16(table, tier * TIER_BYTES + 2, sizeBytes);
    first += size;
  });
  return table;
}

function recordOffsets(records: readonly Uint8Array[]): Uint8Array {
  const offsets = new Uint8Array(records.length * 2);
  let at = 0;
  records.forEach((record, index) => {
    writeUint16(offsets, index * 2, at);
    at += record.length;
  });
  return offsets;
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
