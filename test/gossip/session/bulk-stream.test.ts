import assert from "node:assert/strict";
import { test } from "node:test";
import { prefixOf } from "../../../src/store/log-state.ts";
import { encodeFrame } from "../../../src/wire/encode-frame.ts";
import { type Delta, NO_WANT } from "../../../src/wire/frames.ts";
import { exportState } from "../../sim/world/exports.ts";
import { Origin } from "../origin.ts";
import { timeUntil } from "../scenarios.ts";
import { EAST, TestCore, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

const LIMITS = { bulkBytes: 4_000, chunkBytes: 1_000 };

function publish(east: TestCore, service: string, count: number): void {
  const endpoints = Array.from({ length: count }, (_, number) => ({ number, ready: true }));
  east.store.publish(exportState(EAST, service, { port: 80, endpoints }));
}

/** Creates east with a log that is too large for the session stream. */
function large(options: TestCoreOptions = {}): TestCore {
  const east = new TestCore({ ...options, limits: { ...LIMITS, ...options.limits } });
  publish(east, "shop/cart", 1_000);
  east.advance(100);
  return east;
}

function greetBulk(bulk: TestPeer): TestPeer {
  bulk.send({ kind: "bulkHello", cluster: bulk.cluster, replica: bulk.replica });
  return bulk;
}

function records(deltas: readonly Delta[]): number {
  return deltas.reduce((sum, delta) => sum + delta.records.length, 0);
}

test("a large log waits for a bulk stream, which is requested from the side that dialed", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const frames = west.received();
  assert.ok(frames.some((frame) => frame.kind === "want" && frame.bulk));
  assert.ok(!frames.some(({ kind }) => kind === "delta"));
  const bulk = greetBulk(east.acceptBulk(west));
  const heard = bulk.received();
  assert.equal(heard[0]?.kind, "bulkHello");
  assert.equal(
    records(heard.filter((frame): frame is Delta => frame.kind === "delta")),
    east.store.logOf(EAST)!.tree.live,
  );
});

test("BulkStreamOpener dials the address of the session", () => {
  const east = large({ seeds: ["seed:1"] });
  const west = east.answerDial(WEST).greet();
  const dial = east.dials.at(-1)!;
  assert.deepEqual(dial.target, { address: "seed:1", channel: "bulk", expect: WEST });
  const bulk = greetBulk(east.answerDial(WEST));
  assert.ok(bulk.receivedOf("delta").length > 3);
  assert.ok(west);
});

test("BulkStreamOpener dials once for several requests", () => {
  const east = new TestCore({ seeds: ["seed:1"] });
  east.advance(300);
  const west = east.answerDial(WEST).greet();
  const want = { ...NO_WANT, bulk: true };
  west.send(want);
  const { length } = east.dials;
  greetBulk(east.answerDial(WEST));
  west.send(want);
  assert.equal(east.dials.length, length);
});

test("BulkStreamOpener limits its attempts", () => {
  for (const isRefused of [false, true]) {
    const east = new TestCore({ seeds: ["seed:1"] });
    east.advance(300);
    const west = east.answerDial(WEST).greet();
    east.dials.length = 0;
    for (let count = 0; count < 100; count += 1) {
      west.send({ ...NO_WANT, bulk: true });
      const { link } = east.dials.at(-1)!;
      const end = { kind: "failed" as const, error: new Error("Connection refused") };
      if (isRefused) east.handle({ kind: "closed", link, end });
      east.advance(20);
    }
    assert.ok(east.dials.length <= 5, `${east.dials.length} dials in 2 s`);
  }
});

test("BulkStream closes without a hello that names an open session", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const strange = east.acceptBulk(west);
  strange.send({ kind: "bulkHello", cluster: WEST, replica: "another" });
  const mute = east.acceptBulk(west);
  const wrong = east.acceptBulk(west);
  wrong.sendHeartbeat(1n);
  east.advance(5_000);
  for (const { link } of [strange, mute, wrong]) assert.ok(east.closed.has(link));
});

test("a log from the bulk stream is acknowledged on the session stream", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  const log = new Origin(WEST).export({ "shop/cart": 40 });
  west.received();
  bulk.send(log.snapshot());
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  assert.equal(west.receivedOf("ack").length, 1);
});

test("deltas on both streams are received independently", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  const log = new Origin(WEST).export({ "shop/cart": 40 });
  const { head, ...whole } = log.snapshot();
  const [first, ...rest] = whole.records;
  bulk.send({ ...whole, records: [first!] });
  west.send({ ...whole, records: [first!] });
  bulk.send({ ...whole, records: rest, chunk: 1, ...(head && { head }) });
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  west.send({ ...whole, records: rest, chunk: 1, ...(head && { head }) });
  assert.ok(!east.closed.has(west.link));
});

test("a change during a bulk transfer follows on the bulk stream", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  east.makeSlow(bulk.link);
  bulk.received();
  west.received();
  publish(east, "shop/cart", 1_001);
  east.advance(100);
  assert.equal(west.receivedOf("delta").length, 0);
  for (let turn = 0; turn < 200; turn += 1) east.handle({ kind: "writable", link: bulk.link });
  assert.equal(bulk.receivedOf("delta").at(-1)?.to.seq, east.store.logOf(EAST)!.head.head.mark.seq);
});

test("records of a broken bulk stream are sent again on another one", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  east.makeSlow(bulk.link);
  bulk.received();
  west.received();
  bulk.fail();
  assert.ok(west.received().some((frame) => frame.kind === "want" && frame.bulk));
  const again = greetBulk(east.acceptBulk(west));
  assert.equal(records(again.receivedOf("delta")), east.store.logOf(EAST)!.tree.live);
});

test("a large log is sent on the session stream if the bulk stream cannot be opened", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  west.received();
  for (let beat = 1n; beat < 6n; beat += 1n) {
    west.sendHeartbeat(beat);
    east.advance(1_000);
  }
  assert.equal(records(west.receivedOf("delta")), east.store.logOf(EAST)!.tree.live);
});

test("BulkStreamOpener closes an idle stream, and opens another when needed", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  const { head } = east.store.logOf(EAST)!;
  const rootPrefix = prefixOf(head.head.root);
  west.send({ kind: "ack", held: [{ log: { origin: EAST, scope: "" }, mark: head.head.mark, rootPrefix }] });
  for (let beat = 1n; beat < 70n; beat += 1n) {
    west.sendHeartbeat(beat);
    east.advance(1_000);
  }
  assert.ok(east.closed.has(bulk.link));
  assert.ok(!east.closed.has(west.link));
  west.send({ ...NO_WANT, log: { origin: EAST, scope: "" } });
  assert.ok(west.received().some((frame) => frame.kind === "want" && frame.bulk));
});

test("BulkStreamOpener closes the stream with its session", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  west.fail();
  assert.ok(east.closed.has(bulk.link));
});

test("frames on the bulk stream are a sign of life", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const bulk = greetBulk(east.acceptBulk(west));
  for (let second = 0; second < 20; second += 1) {
    bulk.send({ kind: "credit", bytes: 1 });
    east.advance(1_000);
  }
  assert.equal(east.member(WEST).verdict, "connected");
});

test("records wait for credit, heartbeats do not", () => {
  const east = new TestCore({ limits: { chunkBytes: 1_000 } });
  publish(east, "shop/cart", 500);
  east.advance(100);
  const limits = { frameBytes: 1 << 20, stagingBytes: 8 << 20, creditBytes: 1_500 };
  const west = east.accept(WEST).greet({ limits });
  const first = west.receivedOf("delta");
  const sent = first.reduce((sum, delta) => sum + encodeFrame(delta).length, 0);
  assert.ok(sent >= 1_500 && sent < 1_500 + 2_000, `${sent} bytes`);
  for (let beat = 1n; beat < 20n; beat += 1n) {
    west.sendHeartbeat(beat);
    east.advance(1_000);
  }
  const frames = west.received();
  assert.ok(frames.some(({ kind }) => kind === "heartbeat"));
  assert.ok(!frames.some(({ kind }) => kind === "delta"));
  west.send({ kind: "credit", bytes: 1 << 20 });
  assert.equal(records(first) + records(west.receivedOf("delta")), east.store.logOf(EAST)!.tree.live);
});

test("the window is granted again while a peer sends records", () => {
  const east = new TestCore({ limits: { creditBytes: 1_000, creditMaxBytes: 1_000, frameBytes: 2_000 } });
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 100 });
  const { head, ...whole } = log.snapshot();
  assert.ok(head);
  const partial = { ...whole, records: whole.records.slice(0, 2) };
  for (let chunk = 0; chunk < 3 && !east.closed.has(west.link); chunk += 1) west.send({ ...partial, chunk });
  assert.ok(!east.closed.has(west.link), "credit is granted again as records are received");
});

test("BulkStream closes if the first frame is too large for a hello", () => {
  const east = large();
  const west = east.accept(WEST).greet();
  const bulk = east.acceptBulk(west);
  const greeting = encodeFrame({ kind: "bulkHello", cluster: WEST, replica: west.replica });
  const unknown = Buffer.concat([Buffer.from([0xfa, 0x06, 0xac, 0x02]), Buffer.alloc(300)]); // Field 111, 300 bytes.
  east.handle({ kind: "frame", link: bulk.link, bytes: Buffer.concat([greeting, unknown]) });
  assert.ok(east.closed.has(bulk.link));
});

test("a bulk stream without a session postpones the verdict, as any attempt to connect does", () => {
  const control = new TestCore();
  control.accept(WEST).greet().fail();
  const verdictMs = timeUntil(control, "unreachable");
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  west.fail();
  east.advance(verdictMs - 100);
  greetBulk(east.acceptBulk(west));
  assert.ok(timeUntil(east, "unreachable") >= 500);
});
