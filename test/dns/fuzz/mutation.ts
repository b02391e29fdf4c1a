import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { TcpFraming } from "../../../src/dns/message/tcp-framing.ts";
import { InProcess } from "../in-process.ts";
import { framed } from "../raw-clients.ts";
import { clusterSetIp, headless } from "../services.ts";
import { opt, option, query, seededRandom } from "../wire.ts";
import { SERVICES, WIRE_CASES, ZONE } from "../wire-cases.ts";

/** Packets of other test suites, and packets that found bugs, in hexadecimal. */
const FOUND = readFileSync(new URL("../corpus/packets.txt", import.meta.url), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"))
  .map((line) => Buffer.from(line, "hex"));
/** The packets that are mutated. */
const CORPUS = [...WIRE_CASES.map(({ send }) => Buffer.from(send)), ...FOUND].filter(
  ({ length }) => length > 0,
);
/** Bytes that have a special meaning in lengths, pointers and counts. */
const SPECIAL_BYTES = [0x00, 0x01, 0x0c, 0x29, 0x3f, 0x40, 0x80, 0xc0, 0xfa, 0xff];
/** Labels of existing names, and others. */
const LABELS = "cart shop db big mid wide stale east c d svc _http _sql _tcp _udp dns ns com x".split(" ");
const MAX_UDP_BYTES = 1_232;
const PLAIN_UDP_BYTES = 512;
const MAX_TCP_BYTES = 65_535;
/** Maximum ratio of the size of a UDP reply to the size of its query. */
const MAX_AMPLIFICATION = 24;

/** Returns a random integer from 0 to `bound` - 1. */
export type Pick = (bound: number) => number;

export interface FuzzResult {
  readonly packets: number;
  readonly replies: number;
  /** CPU time of the slowest packet. */
  readonly slowestMicros: number;
  readonly largestReplyBytes: number;
}

/**
 * Sends random packets. Checks that no packet causes an error or more than one reply, and that each reply has a permitted size
 * and the id of the query. The seed also determines the zones and limits of the server. Services change between the packets.
 */
export function fuzzPackets(seed: number, packets: number): FuzzResult {
  const pick = picker(seed);
  const dns = fuzzedServer(seed);
  const slowest = new Slowest();
  let replies = 0;
  let largestReplyBytes = 0;
  for (let i = 0; i < packets; i += 1) {
    const packet = CORPUS[i] ?? nextPacket(pick);
    const transport = pick(4) === 0 ? "tcp" : "udp";
    if (pick(100) === 0) changeService(dns, pick);
    const reply = slowest.measure(() => dns.ask(packet, transport));
    if (reply === undefined) continue;
    replies += 1;
    largestReplyBytes = Math.max(largestReplyBytes, reply.length);
    checkReply(packet, reply, transport);
  }
  assert.equal(dns.counts.dropped.fault, 0);
  return { packets, replies, slowestMicros: slowest.micros, largestReplyBytes };
}

/** Like {@link fuzzPackets}, but over TCP: the server receives mutated frames in random segments. */
export function fuzzStreams(seed: number, streams: number): FuzzResult {
  const pick = picker(seed);
  const dns = fuzzedServer(seed);
  const slowest = new Slowest();
  const respond = (packet: Uint8Array, out: Uint8Array) =>
    slowest.measure(() => dns.responder.respond(packet, packet.length, out, true));
  let packets = 0;
  let replies = 0;
  for (let i = 0; i < streams; i += 1) {
    const stream = new TcpFraming(respond, { idleMs: 10_000, frameMs: 2_000 }, 0);
    const { bytes, frames } = nextStream(pick);
    packets += frames;
    for (let at = 0; at < bytes.length && stream.state === "open";) {
      const end = at + 1 + pick(pick(10) === 0 ? 3 : 300);
      stream.receive(bytes.subarray(at, end), 0);
      for (let batch = stream.answerBatch(0); batch.length > 0; batch = stream.answerBatch(0))
        replies += framesIn(batch);
      at = end;
    }
    assert.ok(replies <= packets + bytes.length, "no reply without a query");
  }
  assert.equal(dns.counts.dropped.fault, 0);
  return { packets, replies, slowestMicros: slowest.micros, largestReplyBytes: 0 };
}

/**
 * A call that takes longer than this is repeated, and its shortest time counts, because the system measures CPU time in steps
 * of a few milliseconds.
 */
const SUSPICIOUS_MICROS = 500;
const REPEATS = 5;

/** Measures the maximum CPU time of a call. */
class Slowest {
  micros = 0;

  measure<T>(answer: () => T): T {
    let [result, micros] = timed(answer);
    for (let i = 0; i < REPEATS && micros > Math.max(this.micros, SUSPICIOUS_MICROS); i += 1) {
      const [next, nextMicros] = timed(answer);
      result = next;
      micros = Math.min(micros, nextMicros);
    }
    this.micros = Math.max(this.micros, micros);
    return result;
  }
}

function timed<T>(answer: () => T): readonly [T, number] {
  const started = process.threadCpuUsage();
  const result = answer();
  const { user, system } = process.threadCpuUsage(started);
  return [result, user + system];
}

export function picker(seed: number): Pick {
  const random = seededRandom(seed);
  return (bound) => Math.floor(random() * bound);
}

/** Returns a mutated query: a random one, or one of the corpus. */
export function nextPacket(pick: Pick): Buffer {
  const packet = pick(4) === 0 ? madePacket(pick) : CORPUS[pick(CORPUS.length)]!;
  return mutate(packet, pick);
}

/** Returns the data of a TCP connection: up to 20 queries with their lengths, sometimes mutated as a whole. */
export function nextStream(pick: Pick): { readonly bytes: Buffer; readonly frames: number } {
  const frames = Array.from({ length: 1 + pick(20) }, () => framed(nextPacket(pick)));
  const bytes = Buffer.concat(frames);
  return { bytes: pick(3) === 0 ? mutate(bytes, pick) : bytes, frames: frames.length };
}

/** Returns a well-formed query. Its name may exist or not. */
function madePacket(pick: Pick): Buffer {
  const labels = Array.from({ length: 1 + pick(6) }, () => LABELS[pick(LABELS.length)]!);
  const name = [...labels, ...(pick(8) === 0 ? [] : ["svc", ZONE])].join(".");
  const type = pick(2) === 0 ? [1, 28, 33, 16, 6, 255][pick(6)]! : pick(65_536);
  const options = Buffer.concat(
    Array.from({ length: pick(4) }, () => option(pick(20), Buffer.alloc(pick(40)))),
  );
  const record = opt({ size: pick(65_536), version: pick(8) === 0 ? pick(256) : 0, options });
  return query(name, type, { id: pick(65_536), ...(pick(2) === 0 ? { opt: record } : {}) });
}

function fuzzedServer(seed: number): InProcess {
  const endpoints = Array.from({ length: 90 }, (_, i) => ({ address: `10.0.0.${i}` }));
  const more = [
    clusterSetIp("a/b", ["10.9.9.9", "fd00::9"]),
    headless("shop/wide", [{ cluster: "c.d", endpoints }]),
  ];
  const dns = new InProcess({
    seed,
    zones: seed % 3 === 0 ? [ZONE, "mesh.example"] : [ZONE],
    reply: { maxUdpBytes: seed % 5 === 0 ? PLAIN_UDP_BYTES : MAX_UDP_BYTES },
  });
  dns.update(...SERVICES, ...more);
  if (seed % 7 !== 0) dns.table.markSynced();
  return dns;
}

function changeService(dns: InProcess, pick: Pick): void {
  const endpoints = Array.from({ length: pick(100) }, (_, i) => ({ address: `10.7.${pick(256)}.${i}` }));
  dns.update(headless("shop/db", [{ cluster: "east", endpoints }]));
}

function checkReply(packet: Buffer, reply: Buffer, transport: "udp" | "tcp"): void {
  // A reply without an OPT record shows that the query had no valid one.
  const udpBytes = hasOpt(reply) ? MAX_UDP_BYTES : PLAIN_UDP_BYTES;
  const limit =
    transport === "tcp" ? MAX_TCP_BYTES : Math.min(udpBytes, MAX_AMPLIFICATION * Math.max(packet.length, 12));
  assert.ok(reply.length >= 12 && reply.length <= limit, `${reply.length} bytes`);
  assert.equal(reply.readUInt16BE(0), packet.readUInt16BE(0), "the id");
  assert.equal(reply[2]! & 0xf8, 0x80 | (packet[2]! & 0x78), "a response of the same opcode");
  assert.equal(reply[3]! & 0xf0, 0, "RA, Z, AD and CD");
  assert.equal(endOf(reply), reply.length, "all bytes belong to a record");
}

/** Offsets of the types of all records that the header counts. */
function recordsOf(reply: Buffer): number[] {
  const starts: number[] = [];
  let at = 12;
  for (let i = reply.readUInt16BE(4); i > 0; i -= 1) at = skipName(reply, at) + 4;
  const records = reply.readUInt16BE(6) + reply.readUInt16BE(8) + reply.readUInt16BE(10);
  for (let i = records; i > 0; i -= 1) {
    at = skipName(reply, at);
    starts.push(at);
    at += 10 + reply.readUInt16BE(at + 8);
  }
  return starts;
}

function endOf(reply: Buffer): number {
  const last = recordsOf(reply).at(-1);
  if (last !== undefined) return last + 10 + reply.readUInt16BE(last + 8);
  return reply.readUInt16BE(4) === 0 ? 12 : skipName(reply, 12) + 4;
}

function hasOpt(reply: Buffer): boolean {
  return recordsOf(reply).some((at) => reply.readUInt16BE(at) === 41);
}

function skipName(reply: Buffer, from: number): number {
  let at = from;
  while (reply[at] !== 0) {
    if (reply[at]! >= 0xc0) {
      assert.ok((reply.readUInt16BE(at) & 0x3fff) < at, "a pointer goes backwards");
      return at + 2;
    }
    at += reply[at]! + 1;
  }
  return at + 1;
}

function framesIn(batch: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < batch.length; at += 2 + ((batch[at]! << 8) | batch[at + 1]!)) count += 1;
  return count;
}

function mutate(packet: Buffer, pick: Pick): Buffer {
  const copy = Buffer.from(packet);
  for (let changes = pick(5); changes > 0; changes -= 1) {
    const at = pick(copy.length);
    copy[at] = pick(2) === 0 ? SPECIAL_BYTES[pick(SPECIAL_BYTES.length)]! : pick(256);
  }
  switch (pick(8)) {
    case 0:
      return copy.subarray(0, pick(copy.length + 1));
    case 1:
      return Buffer.concat([copy, Buffer.alloc(pick(40), pick(256))]);
    case 2: {
      const at = pick(copy.length);
      const other = CORPUS[pick(CORPUS.length)]!;
      return Buffer.concat([copy.subarray(0, at), other.subarray(pick(other.length))]);
    }
    default:
      return copy;
  }
}
