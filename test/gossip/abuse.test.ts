import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId, parseServiceName } from "../../src/model/names.ts";
import type { BinaryText } from "../../src/wire/binary.ts";
import {
  type BucketHashes,
  type Delta,
  NO_WANT,
  type SignedHead,
  type WireRecord,
} from "../../src/wire/frames.ts";
import { baseOf } from "../../src/wire/heads.ts";
import { Origin } from "./origin.ts";
import { NORTH, TestCore, type TestPeer, WEST } from "./test-core.ts";

const CART = parseServiceName("shop/cart");

function refusalsOf(east: TestCore, cluster = WEST): Record<string, number> {
  return Object.fromEntries(east.member(cluster).refusals);
}

function forged({ head, signature }: SignedHead): SignedHead {
  return { head, signature: signature.map((byte) => byte ^ 1) };
}

/** Sends a number of forged heads in a new session. */
function forge(east: TestCore, count: number): TestPeer {
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  for (let at = 0; at < count; at += 1) {
    log.beacon += 1n;
    west.send({ kind: "heads", heads: [forged(log.signed())] });
  }
  return west;
}

test("Violations.addRefusal bans a peer after three forged heads within a minute, each time for longer", () => {
  const east = new TestCore();
  const stays = east.accept(NORTH).greet();
  for (const [index, banMs] of [60_000, 120_000, 240_000].entries()) {
    const west = forge(east, 2);
    assert.ok(!east.closed.has(west.link), "two are tolerated");
    const again = forge(east, 1);
    assert.ok(east.closed.has(west.link) && east.closed.has(again.link));
    assert.equal(refusalsOf(east).BadSignature, 3 * (index + 1));
    east.advance(banMs - 1);
    assert.equal(east.core.admit(west.linkPeer())?.refusal, "ShutOut");
    east.advance(1);
    assert.equal(east.core.admit(west.linkPeer()), undefined);
  }
  assert.ok(refusalsOf(east).ShutOut);
  assert.deepEqual(refusalsOf(east, stays.cluster), {});
});

test("Violations.addRefusal does not blame a relay if two different heads have the same base hash", () => {
  const east = new TestCore();
  const [west, north] = [east.accept(WEST).greet(), east.accept(NORTH).greet()];
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  west.send(log.snapshot());
  const base = baseOf(log.signed().head);
  const other = { gcFloor: { epoch: 1n, seq: 1n } };
  for (let count = 0; count < 4; count += 1) {
    log.beacon += 1n;
    const { epoch, seq, beacon } = log.mark;
    const { signature } = log.signed(other);
    north.received();
    north.send({
      kind: "beacons",
      beacons: [{ log: log.log, version: { epoch, seq }, beacon, signature, base }],
    });
    assert.equal(north.receivedOf("want").length, 1);
  }
  assert.deepEqual(refusalsOf(east, NORTH), {});
  north.send({ kind: "heads", heads: [log.signed(other)] });
  assert.equal(east.member(WEST).head?.beacon, log.beacon);
});

test("Violations.addRefusal tolerates three forged heads in more than a minute", () => {
  const east = new TestCore();
  for (let at = 0; at < 5; at += 1) {
    const west = forge(east, 1);
    assert.ok(!east.closed.has(west.link));
    east.advance(31_000);
  }
});

test("Violations.addRefusal ends the session after three of a thousand forged heads in one frame", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  const heads = Array.from({ length: 1_000 }, () => {
    log.beacon += 1n;
    return forged(log.signed());
  });
  west.send({ kind: "heads", heads });
  assert.equal(refusalsOf(east).BadSignature, 3);
});

test("CpuQuotas.checks drops signatures beyond the limit, and the session stays open", () => {
  const east = new TestCore({ limits: { checksPerSecond: 10, checksBurst: 20 } });
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  west.send(log.snapshot());
  const heads = Array.from({ length: 50 }, () => {
    log.beacon += 1n;
    return log.signed();
  });
  west.send({ kind: "heads", heads });
  assert.equal(east.member(WEST).head?.beacon, 20n, "one for the snapshot, 19 for the beacons after it");
  assert.equal(refusalsOf(east).TooManySignatures, 31);
  east.advance(1_000);
  west.send({ kind: "heads", heads: [log.signed()] });
  assert.equal(east.member(WEST).head?.beacon, 51n);
});

test("CpuQuotas.checks is shared by all sessions of a cluster, earlier ones included", () => {
  const east = new TestCore({ limits: { checksPerSecond: 10, checksBurst: 20 } });
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  const beacons = (count: number) =>
    Array.from({ length: count }, () => {
      log.beacon += 1n;
      return log.signed();
    });
  const first = east.accept(WEST).greet();
  first.send(log.snapshot());
  first.send({ kind: "heads", heads: beacons(19) });
  for (const replica of ["west-r2", "west-r1"])
    east
      .accept(WEST, replica)
      .greet()
      .send({ kind: "heads", heads: beacons(2) });
  assert.equal(refusalsOf(east).TooManySignatures, 4);
});

test("LogReceiver reports an origin that keeps signing too many heads, but not a backlog after its own pause", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST);
  const send = (count: number): void => {
    for (let at = 0; at < count; at += 1) west.send(log.flush().snapshot());
  };
  east.pause(7_000);
  send(7 * 20);
  for (const [perSecond, isReported] of [
    [20, false],
    [50, true],
  ] as const) {
    for (let second = 0; second < 20; second += 1) {
      east.advance(1_000);
      send(perSecond);
    }
    assert.equal("TooManyHeads" in refusalsOf(east), isReported);
  }
});

test("LogReceiver accepts the newest head later if an origin signs too many", () => {
  const east = new TestCore({ limits: { headsPerSecond: 2, headsBurst: 4 } });
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST);
  for (let count = 1; count <= 10; count += 1) {
    const before = count === 1 ? undefined : log.mark;
    log.export({ "shop/cart": count });
    west.send(before === undefined ? log.snapshot() : log.after(before));
  }
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 4);
  assert.equal(refusalsOf(east).TooManyHeads, undefined, "the heads may have waited for this cluster");
  west.received();
  east.advance(1_500);
  assert.equal(west.receivedOf("want").length, 1, "the newest is asked for, once");
  west.send(log.snapshot());
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 10);
});

const INVENTED: readonly {
  readonly name: string;
  readonly frameOf: (log: Origin) => Delta | BucketHashes;
}[] = [
  { name: "deltas", frameOf: (log) => ({ ...log.snapshot(), records: [] }) },
  { name: "repairs", frameOf: (log) => log.rootHashes() },
];

for (const { name, frameOf } of INVENTED) {
  test(`LogReceiver ends the session after ${name} of more than 4,096 unknown logs`, () => {
    const east = new TestCore({ limits: { controlFramesBurst: 10_000, creditBytes: 16 * 1024 * 1024 } });
    const west = east.accept(WEST).greet();
    east.makeSlow(west.link);
    const frame = frameOf(new Origin(WEST).export({ "shop/cart": 1 }));
    const say = (number: number): void =>
      west.send({ ...frame, log: { origin: parseClusterId(`invented-${number}`), scope: "" } });
    for (let number = 0; number < 4_096; number += 1) say(number);
    assert.ok(!east.closed.has(west.link));
    assert.deepEqual(refusalsOf(east), {});
    say(4_096);
    assert.ok(east.closed.has(west.link));
    assert.equal(refusalsOf(east).ProtocolViolation, 1);
  });
}

test("CpuQuotas.control limits the bytes of control frames", () => {
  const east = new TestCore({ limits: { controlBytesPerSecond: 1_000, controlBytesBurst: 50_000 } });
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  const held = Array.from({ length: 500 }, () => log.held);
  west.send({ kind: "ack", held });
  assert.ok(!east.closed.has(west.link));
  for (let at = 0; at < 3; at += 1) west.send({ kind: "ack", held });
  assert.ok(east.closed.has(west.link));
  assert.equal(refusalsOf(east).TooManyFrames, 1);
});

test("CpuQuotas.control is shared by all sessions of a cluster", () => {
  const east = new TestCore({ limits: { controlBytesPerSecond: 1_000, controlBytesBurst: 100_000 } });
  const held = Array.from({ length: 500 }, () => new Origin(WEST).export({ "shop/cart": 1 }).held);
  const sessions = ["west-r1", "west-r2", "west-r3"].map((replica) => east.accept(WEST, replica).greet());
  const [first, ...others] = sessions;
  first!.send({ kind: "ack", held }, { kind: "ack", held });
  assert.deepEqual(refusalsOf(east), {});
  for (const session of others) session.send({ kind: "ack", held }, { kind: "ack", held });
  assert.ok(refusalsOf(east).TooManyFrames);
});

test("FrameReader.read refuses a frame beyond the limit before it decodes it", () => {
  const east = new TestCore({ limits: { controlBytesPerSecond: 1_000, controlBytesBurst: 5_000 } });
  const west = east.accept(WEST).greet();
  east.handle({ kind: "frame", link: west.link, bytes: new Uint8Array(10_000) });
  assert.deepEqual(refusalsOf(east), { TooManyFrames: 1 });
});

/** Empty records of an unknown kind. */
function emptyRecords(count: number): WireRecord[] {
  const payload = "" as BinaryText;
  return Array.from({ length: count }, (_, number) => {
    const name = String.fromCharCode(number >> 8, number & 255);
    return { key: `\x09\0\0\0\x02${name}\0\0` as BinaryText, payload };
  });
}

test("LogReceiver counts the memory of empty records", () => {
  const east = new TestCore({ limits: { stagingBytes: 100_000 } });
  const west = east.accept(WEST).greet();
  const { head: _, ...whole } = new Origin(WEST).raw(emptyRecords(1_000));
  west.send(whole);
  assert.equal(west.receivedOf("nack")[0]?.reason, "stagingFull");
});

/** Logs that this cluster could accept, but could not send in frames that others accept. */
const POISONED: readonly { readonly name: string; readonly chunks: readonly (readonly WireRecord[])[] }[] = [
  {
    name: "more small records than a frame may have",
    chunks: [0, 1].map((chunk) =>
      Array.from({ length: 5_000 }, (_, number) => ({
        key: String.fromCharCode(chunk, number >> 8, number & 255) as BinaryText,
        payload: "" as BinaryText,
      })),
    ),
  },
  {
    name: "a record that fills a frame, behind many others",
    chunks: [
      emptyRecords(60).map(({ key }) => ({ key, payload: "x".repeat(1_000) as BinaryText })),
      [{ key: "\x0a\0\0\0\0\0\0" as BinaryText, payload: "x".repeat(500_000) as BinaryText }],
    ],
  },
];

for (const { name, chunks } of POISONED) {
  test(`a log with ${name} is refused at its origin, and not relayed`, () => {
    const east = new TestCore({ limits: { bulkBytes: Number.POSITIVE_INFINITY } });
    const [west, north] = [east.accept(WEST).greet(), east.accept(NORTH).greet()];
    const { head, ...whole } = new Origin(WEST).raw(chunks.flat());
    for (const [chunk, records] of chunks.entries())
      west.send({ ...whole, chunk, records, ...(chunk === chunks.length - 1 && head && { head }) });
    north.received();
    north.send({ ...NO_WANT, log: whole.log });
    assert.equal(north.receivedOf("delta").length, 0);
    assert.equal(refusalsOf(east).FrameInvalid, 1);
  });
}

test("SyncStream.receive charges records that compress too well for their decompressed size", () => {
  const east = new TestCore({ limits: { creditBytes: 20_000, frameBytes: 20_000 } });
  const west = east.accept(WEST).greet();
  east.makeSlow(west.link);
  const { head: _, ...whole } = new Origin(WEST).raw(emptyRecords(1));
  const records = Array.from({ length: 8_000 }, () => whole.records[0]!);
  for (let chunk = 0; chunk < 4; chunk += 1) west.send({ ...whole, chunk, records });
  assert.match(east.closed.get(west.link) ?? "", /More records than the granted credit/);
});

test("SyncStream.grant waits while a peer has used up its share of CPU time", () => {
  const limits = { creditBytes: 2_000, recordBytesPerSecond: 20_000, recordBytesBurst: 80_000 };
  const east = new TestCore({ limits });
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST);
  const grantsAfter = (act: () => void): number => {
    act();
    return west.receivedOf("credit").length;
  };
  const say = (): void => west.send(log.raw(emptyRecords(500)));
  assert.equal(grantsAfter(say), 1);
  assert.equal(grantsAfter(say), 0);
  assert.equal(
    grantsAfter(() => east.advance(1_000)),
    0,
  );
  assert.equal(
    grantsAfter(() => east.advance(3_000)),
    1,
  );
});
