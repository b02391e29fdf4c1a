import assert from "node:assert/strict";
import { test } from "node:test";
import { TcpFraming } from "../../../src/dns/message/tcp-framing.ts";
import * as fc from "../../support/fast-check.ts";
import { framed } from "../raw-clients.ts";

const LIMITS = { idleMs: 10_000, frameMs: 2_000 };

/** Replies with the packet itself. */
function echo(packet: Uint8Array, out: Uint8Array): number {
  out.set(packet);
  return packet.length;
}

function answerAll(stream: TcpFraming, nowMs = 0): Buffer {
  const batches: Uint8Array[] = [];
  for (let batch = stream.answerBatch(nowMs); batch.length > 0; batch = stream.answerBatch(nowMs))
    batches.push(batch);
  return Buffer.concat(batches);
}

const packets = fc.array(fc.uint8Array({ minLength: 12, maxLength: 600 }), { maxLength: 100 });

test("TcpFraming answers queries in order for any segmentation (RFC 7766, 8)", async () => {
  await fc.assert(
    fc.property(packets, fc.array(fc.integer({ min: 1, max: 2_000 }), { minLength: 1 }), (sent, cuts) => {
      const bytes = Buffer.concat(sent.map(framed));
      const stream = new TcpFraming(echo, LIMITS, 0);
      const replies: Buffer[] = [];
      for (let at = 0, i = 0; at < bytes.length; i += 1) {
        const size = cuts[i % cuts.length]!;
        stream.receive(bytes.subarray(at, at + size), 0);
        replies.push(answerAll(stream));
        at += size;
      }
      assert.deepEqual(Buffer.concat(replies), bytes);
      assert.ok(stream.isIdle && stream.state === "open");
    }),
  );
});

test("TcpFraming accepts a query of maximum length byte by byte", () => {
  const packet = framed(Buffer.alloc(65_535, 7));
  const stream = new TcpFraming(echo, LIMITS, 0);
  for (const byte of packet.subarray(0, -1)) stream.receive(Uint8Array.of(byte), 0);
  assert.equal(stream.answerBatch(0).length, 0);
  stream.receive(packet.subarray(-1), 0);
  assert.deepEqual(Buffer.from(stream.answerBatch(0)), packet);
});

test("TcpFraming.answerBatch answers 64 queries at most", () => {
  const stream = new TcpFraming(echo, LIMITS, 0);
  stream.receive(Buffer.concat(Array.from({ length: 100 }, () => framed(Buffer.alloc(12)))), 0);
  assert.equal(stream.answerBatch(0).length, 64 * 14);
  assert.equal(stream.answerBatch(0).length, 36 * 14);
});

test("TcpFraming.answerBatch ends after a large reply", () => {
  const stream = new TcpFraming((_packet, out) => out.fill(1, 0, 65_535).length && 65_535, LIMITS, 0);
  stream.receive(Buffer.concat(Array.from({ length: 10 }, () => framed(Buffer.alloc(12)))), 0);
  assert.deepEqual(
    Array.from({ length: 11 }, () => stream.answerBatch(0).length),
    [...Array.from({ length: 10 }, () => 65_537), 0],
  );
});

for (const size of [0, 1, 11]) {
  test(`TcpFraming is broken after a length of ${size}, and answers the queries before it`, () => {
    const stream = new TcpFraming(echo, LIMITS, 0);
    const good = framed(Buffer.alloc(12));
    stream.receive(Buffer.concat([good, framed(Buffer.alloc(size)), good]), 0);
    assert.deepEqual(answerAll(stream), good);
    assert.equal(stream.state, "broken");
    stream.receive(good, 0);
    assert.equal(stream.answerBatch(0).length, 0);
  });
}

test("TcpFraming is broken after a packet without a reply", () => {
  const stream = new TcpFraming(() => 0, LIMITS, 0);
  stream.receive(framed(Buffer.alloc(12)), 0);
  assert.equal(answerAll(stream).length, 0);
  assert.equal(stream.state, "broken");
});

test("TcpFraming answers the queries before the end of the stream", () => {
  const stream = new TcpFraming(echo, LIMITS, 0);
  stream.receive(framed(Buffer.alloc(20)), 0);
  stream.end();
  assert.equal(stream.answerBatch(0).length, 22);
  assert.equal(stream.state, "ending");
});

test("TcpFraming.deadlineMs counts from the first byte of a query, or from the last query", () => {
  const stream = new TcpFraming(echo, LIMITS, 100);
  assert.equal(stream.deadlineMs, 10_100);
  stream.receive(Uint8Array.of(0), 1_000);
  assert.equal(stream.deadlineMs, 3_000);
  stream.receive(Uint8Array.of(12), 2_500);
  assert.equal(stream.deadlineMs, 3_000, "more bytes do not extend the deadline");
  stream.receive(Buffer.alloc(12), 2_900);
  stream.answerBatch(2_900);
  assert.equal(stream.deadlineMs, 12_900);
});

test("TcpFraming.deadlineMs restarts for the next incomplete query", () => {
  const stream = new TcpFraming(echo, LIMITS, 0);
  stream.receive(Buffer.concat([framed(Buffer.alloc(12)), Uint8Array.of(0)]), 1_000);
  stream.answerBatch(1_500);
  assert.equal(stream.deadlineMs, 3_500);
});
