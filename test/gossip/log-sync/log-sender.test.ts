import assert from "node:assert/strict";
import { test } from "node:test";
import { Deltas } from "../../../src/gossip/log-sync/deltas.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { BinaryText } from "../../../src/wire/binary.ts";
import { encodeFrame } from "../../../src/wire/encode-frame.ts";
import { type Delta, NO_WANT } from "../../../src/wire/frames.ts";
import { exportState } from "../../sim/world/exports.ts";
import { EAST, TestCore, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

const CART = "shop/cart";
const LOG = { origin: EAST, scope: "" };

/** Exports a service from east. */
function publish(east: TestCore, service: string, count: number): void {
  const endpoints = Array.from({ length: count }, (_, number) => ({ number, ready: true }));
  east.store.publish(exportState(EAST, service, { port: 80, endpoints }));
}

function ready(options: TestCoreOptions = {}): TestCore {
  const east = new TestCore(options);
  publish(east, CART, 3);
  east.advance(100);
  return east;
}

/** Acknowledges everything that east has. */
function acknowledge(west: TestPeer, east: TestCore): void {
  const { head } = east.store.logOf(EAST)!;
  const rootPrefix = head.head.root.slice(0, 8) as BinaryText;
  west.send({ kind: "ack", held: [{ log: { origin: EAST, scope: "" }, mark: head.head.mark, rootPrefix }] });
}

function heldOf(east: TestCore) {
  const { head } = east.store.logOf(EAST)!;
  const rootPrefix = head.head.root.slice(0, 8) as BinaryText;
  return { log: { origin: EAST, scope: "" }, mark: head.head.mark, rootPrefix };
}

test("LogSender sends all records to a new peer: member, services, endpoints", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  const [delta] = west.receivedOf("delta");
  assert.equal(delta?.from, undefined);
  assert.deepEqual(
    delta?.records.map(({ key }) => key.charCodeAt(0)),
    [1, 2, 3],
  );
  assert.ok(delta?.head);
});

test("LogSender sends nothing for equal logs, and only the beacon if that is newer", () => {
  const east = ready();
  const same = heldOf(east);
  const west = east.accept(WEST).greet({ held: [same] });
  assert.deepEqual(
    west.received().filter(({ kind }) => kind === "delta" || kind === "heads"),
    [],
  );
  const older = { ...same, mark: { ...same.mark, beacon: same.mark.beacon - 1n } };
  const north = east.accept(WEST, "west-r2").greet({ held: [older] });
  assert.equal(north.receivedOf("beacons").length, 1);
});

test("LogSender sends only a head if the peer has equal records of an older epoch", () => {
  const east = ready();
  const old = { ...heldOf(east), mark: { epoch: 0n + 1n, nonce: "ff".repeat(16), seq: 0n, beacon: 1n } };
  east.claimed(5n);
  const west = east.accept(WEST).greet({ held: [old] });
  const frames = west.received();
  assert.ok(frames.some(({ kind }) => kind === "heads"));
  assert.ok(!frames.some(({ kind }) => kind === "delta" || kind === "bucketHashes"));
});

test("LogSender sends the changes after the peer's cursor", () => {
  const east = ready();
  const held = heldOf(east);
  publish(east, "shop/orders", 1);
  east.advance(100);
  const west = east.accept(WEST).greet({ held: [held] });
  const [delta] = west.receivedOf("delta");
  assert.deepEqual(delta?.from, { epoch: 1n, seq: held.mark.seq, nonce: held.mark.nonce });
  assert.equal(delta?.records.length, 2);
});

test("LogSender compares hash trees if the peer's cursor cannot be used", () => {
  const east = ready();
  const strange = { ...heldOf(east), mark: { epoch: 1n, nonce: "ff".repeat(16), seq: 0n, beacon: 1n } };
  const west = east.accept(WEST).greet({ held: [{ ...strange, rootPrefix: "12345678" as never }] });
  const frames = west.received();
  assert.ok(frames.some((frame) => frame.kind === "bucketHashes" && frame.head !== undefined));
  assert.ok(!frames.some(({ kind }) => kind === "delta"));
});

test("LogSender sends the next change without waiting for an ack", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  west.received();
  publish(east, CART, 4);
  assert.equal(west.receivedOf("delta").length, 1);
  east.advance(60);
  publish(east, CART, 5);
  const [next] = west.receivedOf("delta");
  assert.equal(next?.from?.seq, 3n);
  assert.equal(next?.to.seq, 4n);
});

test("LogSender sends a hundred changes to a slow peer as one delta", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  west.received();
  east.makeSlow(west.link);
  for (let count = 4; count < 104; count += 1) {
    publish(east, CART, count % 30);
    east.advance(60);
  }
  assert.equal(west.receivedOf("delta").length, 1, "the one that was being sent");
  east.handle({ kind: "writable", link: west.link });
  const [delta, ...more] = west.receivedOf("delta");
  assert.equal(more.length, 0);
  assert.ok((delta?.records.length ?? 0) <= 2);
  assert.equal(delta?.to.seq, east.store.logOf(EAST)!.head.head.mark.seq);
});

test("LogSender sends a large log in chunks, the last one with the head", () => {
  const east = ready({ limits: { chunkBytes: 2_000 } });
  publish(east, CART, 1_500);
  east.advance(100);
  const west = east.accept(WEST).greet();
  const deltas = west.receivedOf("delta");
  assert.ok(deltas.length > 3);
  assert.deepEqual(
    deltas.map(({ chunk }) => chunk),
    deltas.map((_, index) => index),
  );
  assert.deepEqual(
    deltas.map(({ head }) => head !== undefined),
    deltas.map((_, index) => index === deltas.length - 1),
  );
  assert.ok(deltas.every((delta: Delta) => encodeFrame(delta).length < 6_000));
});

test("LogSender compares hash trees if the log exceeds the peer's staging limit", () => {
  const east = ready();
  publish(east, CART, 500);
  east.advance(100);
  const west = east
    .accept(WEST)
    .greet({ limits: { frameBytes: 1 << 20, stagingBytes: 1_000, creditBytes: 1 << 20 } });
  const frames = west.received();
  assert.ok(frames.some(({ kind }) => kind === "bucketHashes"));
  assert.ok(!frames.some(({ kind }) => kind === "delta"));
});

test("LogSender sends all records after a nack for a gap of a peer that has nothing", () => {
  const east = ready();
  const west = east.accept(WEST).greet({ held: [heldOf(east)] });
  publish(east, CART, 4);
  west.received();
  west.send({
    kind: "nack",
    log: { origin: EAST, scope: "" },
    to: { epoch: 1n, seq: 2n },
    reason: "gap",
    message: "",
  });
  const [delta] = west.receivedOf("delta");
  assert.equal(delta?.from, undefined, "the nack reports that the peer has nothing");
});

test("LogSender compares hash trees after a nack for a root mismatch", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  west.received();
  west.send({
    kind: "nack",
    log: { origin: EAST, scope: "" },
    to: { epoch: 1n, seq: 1n },
    reason: "rootMismatch",
    message: "",
  });
  assert.equal(west.receivedOf("bucketHashes").length, 1);
});

test("LogSender pauses after a final nack, until the epoch changes", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  west.received();
  const nack = {
    kind: "nack" as const,
    log: { origin: EAST, scope: "" },
    to: { epoch: 1n, seq: 1n },
    message: "",
  };
  west.send({ ...nack, reason: "overQuota" });
  publish(east, CART, 9);
  assert.equal(west.receivedOf("delta").length, 0);
  for (let second = 1n; second <= 32n; second += 1n) {
    west.sendHeartbeat(second);
    east.advance(1_000);
  }
  assert.equal(west.receivedOf("delta").length, 1, "sent again after the pause");
  west.send({ ...nack, reason: "rollback" });
  east.claimed(7n);
  const frames = west.received();
  assert.ok(frames.some(({ kind }) => kind === "delta" || kind === "bucketHashes"));
});

test("the view of a peer reports that it refuses this cluster's changes, until it accepts one", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  const before = heldOf(east);
  publish(east, CART, 9);
  east.advance(100);
  const nack = { kind: "nack", log: LOG, to: heldOf(east).mark, held: before } as const;
  west.send({ ...nack, reason: "gap", message: "" });
  assert.equal(east.member(WEST).changesRefused, undefined, "a gap is closed at once");
  west.send({ ...nack, reason: "overQuota", message: "too\nlarge" });
  west.send({ kind: "ack", held: [before] });
  assert.match(east.member(WEST).changesRefused ?? "", /^Cluster west refuses .* overQuota: "too\?large"$/);
  acknowledge(west, east);
  assert.equal(east.member(WEST).changesRefused, undefined);
});

test("LogSender sends requested records although the prefix of the root is equal", () => {
  const east = ready();
  const held = heldOf(east);
  const west = east
    .accept(WEST)
    .greet({ held: [{ ...held, mark: { ...held.mark, seq: held.mark.seq - 1n } }] });
  assert.equal(west.receivedOf("heads").length, 1);
  west.send({ ...NO_WANT, log: held.log });
  assert.equal(west.receivedOf("delta").length, 1);
});

test("TreeSyncSender sends each requested bucket once", () => {
  const east = ready();
  publish(east, CART, 400);
  east.advance(100);
  const limits = { frameBytes: 1 << 20, stagingBytes: 1, creditBytes: 1 << 20 };
  const west = east.accept(WEST).greet({ limits });
  const [shown] = west.receivedOf("bucketHashes");
  const { version, log } = shown!;
  const inner = Array.from({ length: 16 }, (_, index) => index);
  const buckets = Array.from({ length: 256 }, (_, bucket) => ({ bucket }));
  const want = { ...NO_WANT, log, version, inner, buckets };
  west.send(want, want, want);
  const deltas = west.receivedOf("delta");
  const records = deltas.reduce((sum, delta) => sum + delta.records.length, 0);
  assert.equal(records, east.store.logOf(EAST)!.tree.live);
});

test("requests and acks for an unknown log get no answer", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  west.received();
  const log = { origin: WEST, scope: "" };
  west.send(
    { ...NO_WANT, log },
    { kind: "nack", log, to: { epoch: 1n, seq: 1n }, reason: "gap", message: "" },
    { kind: "ack", held: [{ ...heldOf(east), log }] },
  );
  assert.deepEqual(west.received(), []);
});

test("publicationOf counts the connected peers that have acknowledged a service", () => {
  const east = ready();
  const service = parseServiceName(CART);
  const west = east.accept(WEST).greet();
  assert.deepEqual(east.core.publicationOf(service), { isSigned: true, ackedBy: 0, connected: 1 });
  acknowledge(west, east);
  assert.deepEqual(east.core.publicationOf(service), { isSigned: true, ackedBy: 1, connected: 1 });
  publish(east, CART, 9);
  assert.deepEqual(east.core.publicationOf(service), { isSigned: true, ackedBy: 0, connected: 1 });
  acknowledge(west, east);
  assert.equal(east.core.publicationOf(service).ackedBy, 1);
  publish(east, CART, 10);
  assert.equal(east.core.publicationOf(service).isSigned, false, "it waits for the next flush");
  assert.equal(east.core.publicationOf(parseServiceName("shop/none")).isSigned, false);
});

test("lagMs is the age of the first flush that a member has not acknowledged", () => {
  const east = ready();
  const west = east.accept(WEST).greet();
  acknowledge(west, east);
  assert.equal(east.member(WEST).lagMs, 0);
  publish(east, CART, 9);
  for (let beat = 1n; beat <= 3n; beat += 1n) {
    east.advance(700);
    west.sendHeartbeat(beat);
  }
  assert.equal(east.member(WEST).lagMs, 2_100);
  assert.equal(east.member(WEST).sentSeq, 3n);
  assert.equal(east.member(WEST).ackedSeq, 2n);
  acknowledge(west, east);
  assert.equal(east.member(WEST).lagMs, 0);
});

test("lagMs of a member that reconnects without its logs begins with the session", () => {
  const east = ready();
  east.advance(600_000);
  const west = east.accept(WEST).greet();
  assert.equal(east.member(WEST).lagMs, 0);
  east.advance(300);
  west.sendHeartbeat(1n);
  assert.equal(east.member(WEST).lagMs, 300);
});

/** Returns the kinds of the frames with certificates, heads or records that west received since the last call. */
function shown(west: TestPeer): string[] {
  return west
    .received()
    .flatMap(({ kind }) => (kind === "trust" || kind === "delta" || kind === "heads" ? [kind] : []));
}

test("LogSender repeats a certificate that the peer does not know, at once and then after each pause", () => {
  const east = ready();
  const west = east.accept(WEST).greet({ held: [heldOf(east)] });
  const held = heldOf(east);
  east.serial = 2;
  publish(east, CART, 4);
  east.advance(1_100);
  west.received();
  const refuse = (): void => {
    const { epoch, seq } = heldOf(east).mark;
    const reason = "certificateUnknown";
    west.send({ kind: "nack", log: held.log, to: { epoch, seq }, reason, message: "", held });
  };
  refuse();
  assert.deepEqual(shown(west), ["trust", "delta"]);
  refuse();
  assert.deepEqual(shown(west), [], "the peer will not trust it within a round trip");
  const sentKinds = Array.from({ length: 32 }, (_, index) => {
    west.sendHeartbeat(BigInt(index + 1));
    east.advance(1_000);
    return shown(west);
  });
  assert.deepEqual(sentKinds.flat(), ["trust", "delta"]);
  assert.deepEqual(sentKinds.slice(0, 29).flat(), []);
});

test("LogSync repeats the certificate if a peer requests a log that it already has", () => {
  const east = ready();
  const held = heldOf(east);
  const west = east.accept(WEST).greet({ held: [held] });
  east.serial = 2;
  east.advance(1_100);
  west.received();
  for (let time = 0; time < 2; time += 1) {
    west.send({ ...NO_WANT, log: held.log, held });
    assert.deepEqual(shown(west), ["trust", "heads"]);
  }
});

test("Deltas.after caches the changes of a limited number of cursors", () => {
  const east = ready();
  const state = east.store.logOf(EAST)!;
  const deltas = new Deltas(64 * 1024);
  const after = (seq: bigint) => deltas.after(LOG, state, { ...state.head.head.mark, seq });
  const first = after(1n);
  assert.ok(first !== undefined && after(1n) === first);
  for (let seq = 2n; seq < 20n; seq += 1n) after(seq);
  assert.notEqual(after(1n), first);
});

test("a peer that requests records all the time is limited by its CPU quota", () => {
  const limits = { recordBytesPerSecond: 1_000, recordBytesBurst: 10_000 };
  const east = ready({ limits });
  const west = east.accept(WEST).greet();
  const ask = (): number => {
    west.send({ ...NO_WANT, log: LOG });
    return west.receivedOf("delta").length;
  };
  const answers = Array.from({ length: 100 }, ask);
  const count = answers.reduce((sum, each) => sum + each, 0);
  assert.ok(count > 5 && count < 30, `${count} answers`);
  east.advance(2_000);
  assert.equal(west.receivedOf("delta").length, 1, "the last request is answered when the quota allows it");
});
