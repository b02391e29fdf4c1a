import { copyBytes, readUint16, writeUint16 } from "../message/bytes.ts";
import type { Zone } from "../message/name.ts";
import {
  CLASS_IN,
  EDE_NOT_AUTHORITATIVE,
  EDE_NOT_READY,
  EDE_STALE_ANSWER,
  HEADER_BYTES,
  PLAIN_UDP_BYTES,
  RCODE_BADVERS,
  RCODE_FORMERR,
  RCODE_NOERROR,
  RCODE_NOTAUTH,
  RCODE_NOTIMP,
  RCODE_NXDOMAIN,
  RCODE_REFUSED,
  RCODE_SERVFAIL,
  TCP_BYTES,
  TYPE_A,
  TYPE_AAAA,
  TYPE_ANY,
  TYPE_AXFR,
  TYPE_IXFR,
  TYPE_SOA,
  TYPE_SRV,
} from "../message/protocol.ts";
import { Question, readQuestion } from "../message/question.ts";
import { NO_EDE, optBytes, tsigErrorBytes, writeOpt, writeSoa, writeTsigError } from "../message/records.ts";
import { REVERSE_ZONES, type ReverseZone } from "../message/reverse-zones.ts";
import { findZonesParent } from "../message/zone-names.ts";
import {
  ENTRY_FLAGS,
  ENTRY_KEY,
  ENTRY_KEY_LENGTH,
  ENTRY_SET_COUNT,
  FLAG_STALE,
  SET_BYTES,
} from "../table/entry.ts";
import type { TableReader } from "../table/table-reader.ts";
import type { Counters } from "./counters.ts";
import { RecordSetReader } from "./record-set.ts";

export interface ReplySettings {
  readonly zones: readonly Zone[];
  /** TTL of the SOA record in answers to SOA queries. */
  readonly ttlSeconds: number;
  /** TTL of NXDOMAIN and of some NODATA answers (see `#noData`); not above `ttlSeconds`. */
  readonly negativeTtlSeconds: number;
  /** Maximum size of a reply over UDP to a client with EDNS: 512 to 1232. */
  readonly maxUdpBytes: number;
  /** Present for a zone that a parent zone delegates. The server then has no reverse zones. */
  readonly delegation?: Delegation;
}

export interface Delegation {
  /** The name server in the SOA record, in wire format. With up to 127 bytes, every negative answer fits into 512 bytes. */
  readonly primary: Uint8Array;
  /** A reply has at most this many addresses of a name. They start at a random one, so that clients use all. */
  readonly maxAddresses: number;
}

type ServedZone = Zone & Partial<ReverseZone>;

/** Bits of the third byte of a header. */
const QR = 0x80;
const AA = 0x04;
const TC = 0x02;
/** Flags that are copied from the query: opcode and RD. */
const COPIED_FLAGS = 0x79;

/** Creates the reply to a packet, without allocating memory or waiting. Each thread has one instance. */
export class Responder {
  readonly #table: TableReader;
  readonly #settings: ReplySettings;
  readonly #counters: Counters;
  readonly #question = new Question();
  /** Only its name is used: see `#findForOtherZone`. */
  readonly #parent = new Question();
  readonly #zones: readonly ServedZone[];
  readonly #set: RecordSetReader;
  readonly #maxNegativeTtlSeconds: number;
  /** Response code of the current reply. The OPT record contains the upper bits of codes above 15. */
  #rcode = RCODE_NOERROR;
  #sizeBytes = 0;
  #isDenial = false;

  /** @param seed random seed for varying the order of records in replies: any number but 0 */
  constructor(table: TableReader, settings: ReplySettings, counters: Counters, seed: number) {
    this.#table = table;
    this.#settings = settings;
    this.#zones = [...settings.zones, ...(settings.delegation ? [] : REVERSE_ZONES)];
    this.#counters = counters;
    this.#set = new RecordSetReader(seed);
    this.#maxNegativeTtlSeconds = Math.min(settings.ttlSeconds, Math.max(1, settings.negativeTtlSeconds));
  }

  /**
   * @param packet contains the query in its first `length` bytes
   * @param out must have room for the longest reply of the transport: 1232 bytes for UDP, 65535 for TCP
   * @returns the size of the reply in `out`, or 0 if there is no reply
   */
  respond(packet: Uint8Array, length: number, out: Uint8Array, isTcp: boolean): number {
    const question = this.#question;
    question.type = 0;
    const parsed = readQuestion(packet, length, this.#table.seed, question);
    if (parsed === "drop") {
      this.#counters.drop("malformed");
      return 0;
    }
    const limit = this.#limit(isTcp);
    let at: number;
    switch (parsed) {
      case "question":
        at = this.#answer(packet, out, limit);
        break;
      case "formerr":
        at = this.#refuse(packet, out, RCODE_FORMERR);
        break;
      case "notimp":
        at = this.#refuse(packet, out, RCODE_NOTIMP);
        break;
      case "badvers":
        at = this.#fail(packet, out, RCODE_BADVERS, NO_EDE);
        break;
      case "notauth":
        at = this.#rejectSignature(packet, out, limit);
        break;
    }
    const isTruncated = (out[2]! & TC) !== 0;
    if (isTruncated) this.#counters.truncate();
    this.#isDenial = this.#rcode !== RCODE_NOERROR || (!isTruncated && readUint16(out, 6) === 0);
    this.#counters.reply(isTcp, question.type, this.#rcode, at);
    this.#sizeBytes = at;
    return at;
  }

  /** Key of the last reply for the rate limit, which counts replies with the same key together. */
  get replyKey(): number {
    const { hash, type } = this.#question;
    // Errors and negative answers use only the response code as key, so that a flood of random names shares one limit.
    return this.#isDenial ? this.#rcode : hash ^ Math.imul(type, 0x85ebca6b);
  }

  /**
   * Truncates the last reply, so that the client retries over TCP. Error replies other than NXDOMAIN stay unchanged.
   * @returns size of the reply
   */
  truncate(packet: Uint8Array, out: Uint8Array): number {
    if (this.#rcode !== RCODE_NOERROR && this.#rcode !== RCODE_NXDOMAIN) return this.#sizeBytes;
    this.#counters.truncate();
    this.#sizeBytes = this.#writeOpt(out, this.#begin(packet, out, RCODE_NOERROR, TC), NO_EDE);
    return this.#sizeBytes;
  }

  /** Question of the last reply, with its name in wire format and lower case. Undefined if the question could not be read. */
  get lastQuestion(): { readonly name: Uint8Array; readonly type: number } | undefined {
    const { key, keyLength, type, end } = this.#question;
    return end === HEADER_BYTES ? undefined : { name: key.subarray(0, keyLength), type };
  }

  get lastRcode(): number {
    return this.#rcode;
  }

  get lastSizeBytes(): number {
    return this.#sizeBytes;
  }

  #limit(isTcp: boolean): number {
    if (isTcp) return TCP_BYTES;
    if (!this.#question.hasEdns) return PLAIN_UDP_BYTES;
    return Math.min(Math.max(this.#question.udpBytes, PLAIN_UDP_BYTES), this.#settings.maxUdpBytes);
  }

  #answer(packet: Uint8Array, out: Uint8Array, limit: number): number {
    const question = this.#question;
    // Zone transfers are refused, because they would reveal all services. Only class IN has records.
    if (question.class !== CLASS_IN || question.type === TYPE_AXFR || question.type === TYPE_IXFR) {
      return this.#fail(packet, out, RCODE_REFUSED, NO_EDE);
    }
    if (!this.#table.synced) return this.#failNotFound(packet, out);
    this.#table.enter();
    try {
      const entry =
        this.#table.find(question.key, question.keyLength, question.hash) || this.#findForOtherZone();
      return entry === 0 ? this.#deny(packet, out) : this.#answerFrom(entry, packet, out, limit);
    } finally {
      this.#table.leave();
    }
  }

  /** The name for an availability zone without endpoints has the addresses of all zones. @returns 0 for other names */
  #findForOtherZone(): number {
    const parent = this.#parent;
    if (!findZonesParent(this.#question, this.#table.seed, parent)) return 0;
    return this.#table.find(parent.key, parent.keyLength, parent.hash);
  }

  #answerFrom(entry: number, packet: Uint8Array, out: Uint8Array, limit: number): number {
    this.#table.recentQueries.record(this.#question.hash);
    const bytes = this.#table.bytes;
    const set = findSet(bytes, entry, this.#question.type);
    const ede = (bytes[entry + ENTRY_FLAGS]! & FLAG_STALE) !== 0 ? EDE_STALE_ANSWER : NO_EDE;
    if (set === 0) return this.#noData(entry, packet, out, ede);
    const at = this.#begin(packet, out, RCODE_NOERROR, AA);
    const type = readUint16(bytes, set);
    if (type === TYPE_SOA) {
      writeUint16(out, 6, 1);
      const end = this.#writeSoa(out, at, HEADER_BYTES, this.#settings.ttlSeconds);
      return this.#writeOpt(out, end, ede);
    }
    this.#set.open(bytes, entry, set);
    const { delegation } = this.#settings;
    if (delegation !== undefined && (type === TYPE_A || type === TYPE_AAAA))
      return this.#writeSomeAddresses(out, at, limit, ede, delegation.maxAddresses);
    return this.#writeSet(out, at, limit, ede);
  }

  /** Writes up to `maxCount` address records. The reply is not marked as truncated, because any address will do. */
  #writeSomeAddresses(out: Uint8Array, at: number, limit: number, ede: number, maxCount: number): number {
    const set = this.#set;
    const maxBytes = (set.answerBytes / set.answerCount) * maxCount;
    const end = set.copyFittingAnswers(out, at, Math.min(at + maxBytes, limit - this.#optBytes(ede)));
    writeUint16(out, 6, set.answerCount);
    return this.#writeOpt(out, end, ede);
  }

  /**
   * Writes the record set, and its additional records if all of them fit. If the record set does not fit, writes as many whole
   * records as fit, and sets the flag TC (RFC 2181, section 9).
   */
  #writeSet(out: Uint8Array, at: number, limit: number, staleEde: number): number {
    const set = this.#set;
    const answersEnd = at + set.answerBytes;
    const ede = answersEnd + this.#optBytes(staleEde) > limit ? NO_EDE : staleEde;
    if (answersEnd + this.#optBytes(ede) > limit) {
      out[2]! |= TC;
      const end = set.copyFittingAnswers(out, at, limit - this.#optBytes(NO_EDE));
      writeUint16(out, 6, set.answerCount);
      return this.#writeOpt(out, end, NO_EDE);
    }
    writeUint16(out, 6, set.answerCount);
    let end = set.copyAnswers(out, at);
    if (set.additionalBytes > 0 && end + set.additionalBytes + this.#optBytes(ede) <= limit) {
      end = set.copyAdditionals(out, end);
      writeUint16(out, 10, set.additionalCount);
    }
    return this.#writeOpt(out, end, ede);
  }

  #deny(packet: Uint8Array, out: Uint8Array): number {
    const zone = this.#findZone();
    if (zone === undefined || this.#table.incomplete) return this.#failNotFound(packet, out);
    this.#table.deniedNames.record(this.#question.hash);
    // The reverse name of a range may have names below it, so it must not be denied (RFC 8020).
    const isRange = this.#question.labelCount < (zone.addressLabelCount ?? 0);
    const rcode = isRange ? RCODE_NOERROR : RCODE_NXDOMAIN;
    return this.#negative(packet, out, zone, rcode, this.#settings.negativeTtlSeconds, NO_EDE);
  }

  /**
   * Replies that the name has no records of this type (NODATA).
   *
   * If the name has records of another type, the TTL is at least 1 s unless `ttlSeconds` is 0. A cache can then serve this
   * reply while no daemon responds. Clients with musl need this: they query both A and AAAA, and fail if one query fails. SRV
   * queries and names without records get `negativeTtlSeconds`.
   */
  #noData(entry: number, packet: Uint8Array, out: Uint8Array, ede: number): number {
    const zone = this.#findZone();
    if (zone === undefined) return this.#failNotFound(packet, out);
    const isStable = this.#table.bytes[entry + ENTRY_SET_COUNT]! > 0 && this.#question.type !== TYPE_SRV;
    const ttlSeconds = isStable ? this.#maxNegativeTtlSeconds : this.#settings.negativeTtlSeconds;
    return this.#negative(packet, out, zone, RCODE_NOERROR, ttlSeconds, ede);
  }

  /** Writes a negative answer. The TTL of its SOA record limits how long the answer is cached (RFC 2308, section 5). */
  #negative(
    packet: Uint8Array,
    out: Uint8Array,
    zone: Zone,
    rcode: number,
    ttlSeconds: number,
    ede: number,
  ): number {
    const at = this.#begin(packet, out, rcode, AA);
    const zoneAt = HEADER_BYTES + this.#question.keyLength - zone.wire.length;
    writeUint16(out, 8, 1);
    const end = this.#writeSoa(out, at, zoneAt, ttlSeconds);
    return this.#writeOpt(out, end, ede);
  }

  /**
   * Replies for an unknown name when NXDOMAIN could be wrong. A name outside the zones gets REFUSED. A name in a zone gets
   * SERVFAIL, because the table is incomplete and the name may exist.
   */
  #failNotFound(packet: Uint8Array, out: Uint8Array): number {
    return this.#findZone() === undefined
      ? this.#fail(packet, out, RCODE_REFUSED, EDE_NOT_AUTHORITATIVE)
      : this.#fail(packet, out, RCODE_SERVFAIL, EDE_NOT_READY);
  }

  #findZone(): ServedZone | undefined {
    const { key, keyLength, labelStarts, labelCount } = this.#question;
    for (const zone of this.#zones) {
      const at = keyLength - zone.wire.length;
      if (labelCount < zone.labelCount || labelStarts[labelCount - zone.labelCount] !== at) continue;
      let i = 0;
      while (i < zone.wire.length && key[at + i] === zone.wire[i]) i += 1;
      if (i === zone.wire.length) return zone;
    }
    return undefined;
  }

  #fail(packet: Uint8Array, out: Uint8Array, rcode: number, ede: number): number {
    return this.#writeOpt(out, this.#begin(packet, out, rcode, 0), ede);
  }

  /** Replies with an error and without the question, because the query is malformed or not supported. */
  #refuse(packet: Uint8Array, out: Uint8Array, rcode: number): number {
    this.#question.end = HEADER_BYTES;
    this.#question.type = 0;
    return this.#fail(packet, out, rcode, NO_EDE);
  }

  /** Rejects a signed query. This server has no TSIG keys, so all keys are unknown (RFC 8945, sections 5.2.1 and 5.3.2). */
  #rejectSignature(packet: Uint8Array, out: Uint8Array, limit: number): number {
    const sizeBytes = tsigErrorBytes(this.#question);
    if (this.#question.end + this.#optBytes(NO_EDE) + sizeBytes > limit) {
      return this.#refuse(packet, out, RCODE_FORMERR);
    }
    const at = this.#fail(packet, out, RCODE_NOTAUTH, NO_EDE);
    return writeTsigError(out, at, packet, this.#question);
  }

  /** Writes the header, and the question exactly as in the query. */
  #begin(packet: Uint8Array, out: Uint8Array, rcode: number, flags: number): number {
    const end = this.#question.end;
    this.#rcode = rcode;
    out[0] = packet[0]!;
    out[1] = packet[1]!;
    out[2] = QR | (packet[2]! & COPIED_FLAGS) | flags;
    out[3] = rcode & 0x0f;
    out[4] = 0;
    out[5] = end > HEADER_BYTES ? 1 : 0;
    for (let i = 6; i < HEADER_BYTES; i += 1) out[i] = 0;
    copyBytes(packet, HEADER_BYTES, end - HEADER_BYTES, out, HEADER_BYTES);
    return end;
  }

  #optBytes(ede: number): number {
    return this.#question.hasEdns ? optBytes(ede) : 0;
  }

  #writeOpt(out: Uint8Array, at: number, ede: number): number {
    return this.#question.hasEdns ? writeOpt(out, at, this.#rcode, this.#question.dnssecOk, ede) : at;
  }

  #writeSoa(out: Uint8Array, at: number, zoneAt: number, ttlSeconds: number): number {
    const primary = this.#settings.delegation?.primary;
    return writeSoa(out, at, zoneAt, ttlSeconds, this.#table.serial, this.#maxNegativeTtlSeconds, primary);
  }
}

/**
 * Returns the offset of the record set of this type, or 0 if there is none. For ANY, returns the first set (RFC 8482, section
 * 4.1).
 */
function findSet(bytes: Uint8Array, entry: number, type: number): number {
  const count = bytes[entry + ENTRY_SET_COUNT]!;
  let at = entry + ENTRY_KEY + bytes[entry + ENTRY_KEY_LENGTH]!;
  for (let i = 0; i < count; i += 1) {
    if (type === TYPE_ANY || readUint16(bytes, at) === type) return at;
    at += SET_BYTES;
  }
  return 0;
}
