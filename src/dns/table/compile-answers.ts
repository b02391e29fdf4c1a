import { readIpv4, readIpv6 } from "../../model/network/address.ts";
import { writeUint16, writeUint32 } from "../message/bytes.ts";
import { inZone, labelStarts, wireName, type Zone } from "../message/name.ts";
import {
  CLASS_IN,
  HEADER_BYTES,
  POINTER_TO_QUESTION,
  TYPE_A,
  TYPE_AAAA,
  TYPE_NS,
  TYPE_PTR,
  TYPE_SOA,
  TYPE_SRV,
  TYPE_TXT,
} from "../message/protocol.ts";
import { type EncodedSet, layOut, MAX_ANSWER_BYTES } from "./lay-out-entry.ts";
import type { Host, NameAnswers, RecordSet, Tiers } from "./name-answers.ts";
import { SrvEncoder } from "./srv-encoder.ts";

interface CompiledName {
  /** The entry for the DNS table, in the format of {@link file://./entry.ts}. The table fills in the hash and size fields. */
  readonly bytes: Uint8Array;
  /** Number of records omitted because they do not fit in a message, or because their target has no valid name. */
  readonly omittedCount: number;
  /** How many of these are omitted because the name of their target is too long. */
  readonly longNameCount: number;
}

/** Maximum number of records in the additional section. */
const MAX_GLUE_RECORDS = 255;
/** Maximum TTL of an answer that may be out of date. */
const MAX_STALE_TTL_SECONDS = 5;

/**
 * Encodes the records of a name in the form in which a reply contains them.
 * @param encoder pass one for all names of a service, because they can share their SRV targets
 * @returns undefined if the name is too long for a query
 */
export function compileName(
  answers: NameAnswers,
  zone: Zone,
  ttlSeconds: number,
  encoder = new SrvEncoder(),
): CompiledName | undefined {
  const key = wireName(inZone(answers.name, zone));
  if (key === undefined) return undefined;
  const ttl = answers.stale ? Math.min(ttlSeconds, MAX_STALE_TTL_SECONDS) : ttlSeconds;
  const compiler = new SetCompiler(key, zone, ttl, encoder);
  const sets = answers.sets.map((set) => compiler.compile(set)).filter((set) => set.sizes.length > 0);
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
  const set = new SetCompiler(key, zone, ttlSeconds, new SrvEncoder()).compile({ kind: "ptr", targets });
  return layOut(key, false, set.sizes.length > 0 ? [set] : []);
}

class SetCompiler {
  readonly #key: Uint8Array;
  readonly #zone: Zone;
  readonly #ttlSeconds: number;
  readonly #encoder: SrvEncoder;
  omittedCount = 0;
  longNameCount = 0;

  constructor(key: Uint8Array, zone: Zone, ttlSeconds: number, encoder: SrvEncoder) {
    this.#encoder = encoder;
    this.#key = key;
    this.#zone = zone;
    this.#ttlSeconds = ttlSeconds;
  }

  compile(set: RecordSet): EncodedSet {
    switch (set.kind) {
      case "soa": // The responder writes this record for each query, with the current serial.
        return { type: TYPE_SOA, tierSizes: [1], sizes: [0], answers: [], additionals: [] };
      case "txt":
        return this.#set(TYPE_TXT, [[set]], ({ text, ttlSeconds }) =>
          this.#record(TYPE_TXT, characterString(text), ttlSeconds),
        );
      case "ns":
        return {
          ...this.#set(TYPE_NS, [[set]], ({ target }) => this.#name(TYPE_NS, target)),
          additionals: this.#glue([{ name: set.target, addresses: set.addresses }]),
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
    const { omittedCount, longNameCount, ...records } = this.#encoder.encode(
      set,
      this.#zone,
      this.#ttlSeconds,
    );
    this.omittedCount += omittedCount;
    this.longNameCount += longNameCount;
    return { type: TYPE_SRV, ...records, additionals: this.#glue(set.glue) };
  }

  #set<T>(type: number, tiers: Tiers<T>, toRecord: (value: T) => Uint8Array | undefined): EncodedSet {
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
    return { type, tierSizes, sizes: answers.map(({ length }) => length), answers, additionals: [] };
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

  /** Encodes the address records of all targets for the additional section ("glue"). Returns none if they exceed a limit. */
  #glue(targets: readonly Host[]): Uint8Array[] {
    const records: Uint8Array[] = [];
    for (const target of targets) {
      records.push(...this.#glueOf(target));
      if (records.length > MAX_GLUE_RECORDS) return [];
    }
    return records;
  }

  #glueOf(target: Host): Uint8Array[] {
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
