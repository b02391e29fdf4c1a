import assert from "node:assert/strict";
import { test } from "node:test";
import { Deltas } from "../../../src/gossip/log-sync/deltas.ts";
import { LogSender } from "../../../src/gossip/log-sync/log-sender.ts";
import { TreeSyncReceiver } from "../../../src/gossip/log-sync/tree-sync-receiver.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { bucketOf, HashTree } from "../../../src/store/hash-tree.ts";
import { type LogState, prefixOf } from "../../../src/store/log-state.ts";
import type { BinaryText } from "../../../src/wire/binary.ts";
import { encodeFrame } from "../../../src/wire/encode-frame.ts";
import { type Delta, type Frame, NO_WANT, ROOT_INDEX } from "../../../src/wire/frames.ts";
import { headOver, record } from "../../store/builders.ts";
import * as fc from "../../support/fast-check.ts";
import { Origin } from "../origin.ts";
import { EAST, NORTH, TestCore, type TestPeer, WEST } from "../test-core.ts";

const LIMITS = { stagingBytes: 1_000_000, quotaBytes: 10_000_000 };
const SEND_LIMITS = { hasCredit: true, maxBytes: Number.POSITIVE_INFINITY, spend: () => {} };
const LOG = { origin: EAST, scope: "" };

function treeOf(records: ReadonlyMap<number, string>, seq = 1n): HashTree {
  return HashTree.empty.with([...records].map(([key, payload]) => record(key, payload, 1n, seq)));
}

function stateOf(tree: HashTree): LogState {
  return { head: headOver(tree, 9n, 9n), tree, floor: { epoch: 9n, seq: 9n } };
}

/** Synchronises two trees. @returns the resulting tree, and the number of records that were sent */
function sync(base: HashTree, wanted: HashTree, chunkBytes = 300) {
  const state = stateOf(wanted);
  const sender = new LogSender(LOG, new Deltas(chunkBytes), { chunkBytes, pauseMs: 1_000, stagingBytes: 0 });
  const receiver = new TreeSyncReceiver(state.head, base, LIMITS);
  let moved = 0;
  for (let turn = 0; turn < 1_000; turn += 1) {
    const message = sender.next(state, SEND_LIMITS, 0);
    assert.ok(message?.kind === "records", "the sender has a message");
    const step = answer(receiver, message.frame);
    if (message.frame.kind === "delta") moved += message.frame.records.length;
    if (step.kind === "complete") return { tree: step.tree, moved };
    assert.equal(step.kind, "waiting", JSON.stringify(step));
    if (step.kind === "waiting" && step.want !== undefined) {
      const { epoch, seq } = state.head.head.mark;
      sender.want({ ...NO_WANT, log: LOG, version: { epoch, seq }, ...step.want });
    }
  }
  throw new Error("The repair does not end");
}

function answer(receiver: TreeSyncReceiver, frame: Frame) {
  if (frame.kind === "delta") return receiver.receiveRecords(frame);
  assert.ok(frame.kind === "bucketHashes");
  return frame.head === undefined ? receiver.receiveInner(frame.nodes) : receiver.receiveRoot(frame.nodes);
}

const contents = fc
  .array(fc.tuple(fc.nat(400), fc.string({ maxLength: 30 })), { maxLength: 120 })
  .map((list) => new Map(list));

test("a tree sync turns any tree into any other", async () => {
  await fc.assert(
    fc.property(contents, contents, (stored, wanted) => {
      if (wanted.size === 0) return; // An empty log is always sent as a delta.
      const { tree } = sync(treeOf(stored), treeOf(wanted));
      assert.equal(tree.root(), treeOf(wanted).root());
    }),
    { numRuns: 150 },
  );
});

test("a tree sync sends only the records that differ", () => {
  const stored = new Map(Array.from({ length: 400 }, (_, key): [number, string] => [key, `payload ${key}`]));
  const wanted = new Map(stored).set(7, "changed").set(999, "new");
  wanted.delete(20);
  const { tree, moved } = sync(treeOf(stored), treeOf(wanted));
  assert.equal(tree.root(), treeOf(wanted).root());
  assert.equal(moved, 2);
});

test("TreeSyncReceiver requests complete buckets if the lists of its records would be too long", () => {
  const stored = new Map(Array.from({ length: 5_000 }, (_, key) => [key, `stored ${key}`] as const));
  const wanted = new Map(Array.from({ length: 5_000 }, (_, key) => [key + 2_500, `wanted ${key}`] as const));
  const { tree } = sync(treeOf(stored), treeOf(wanted), 64 * 1024);
  assert.equal(tree.root(), treeOf(wanted).root());
});

test("TreeSyncSender splits long lists of dropped keys into chunks", () => {
  const chunkBytes = 64 * 1024;
  const state = stateOf(treeOf(new Map([[1, "a"]])));
  const sender = new LogSender(LOG, new Deltas(chunkBytes), { chunkBytes, pauseMs: 1_000, stagingBytes: 0 });
  const { epoch, seq } = state.head.head.mark;
  const want = { ...NO_WANT, log: LOG, version: { epoch, seq } };
  sender.want(want);
  assert.ok(sender.next(state, SEND_LIMITS, 0)?.kind === "records", "the hashes below the root come first");
  const count = 30_000;
  for (const bucket of [1, 2]) {
    const prefixes = Array.from({ length: count }, (_, at) => String.fromCharCode(bucket, at >> 8, at & 255));
    const held = prefixes.map((prefix) => prefix.padEnd(16, "\0")).join("") as BinaryText;
    sender.want({ ...want, buckets: [{ bucket, held }] });
  }
  const frames: Delta[] = [];
  for (
    let message = sender.next(state, SEND_LIMITS, 0);
    message?.kind === "records";
    message = sender.next(state, SEND_LIMITS, 0)
  ) {
    assert.ok(message.frame.kind === "delta");
    assert.ok(encodeFrame(message.frame).length < 2 * chunkBytes);
    frames.push(message.frame);
  }
  assert.equal(new Set(frames.flatMap(({ dropped }) => dropped)).size, 2 * count);
  assert.deepEqual(
    frames.flatMap(({ completedBuckets }) => completedBuckets),
    [1, 2],
  );
});

/** Returns a receiver that already has the hashes below the root. `inner` contains the hashes that it requests next. */
function begin(base: HashTree, wanted: HashTree) {
  const receiver = new TreeSyncReceiver(headOver(wanted, 9n, 9n), base, LIMITS);
  const root = { index: ROOT_INDEX, children: wanted.childHashes(ROOT_INDEX) };
  const step = receiver.receiveRoot([root]);
  assert.ok(step.kind === "waiting" && step.want);
  const inner = step.want.inner.map((index) => ({ index, children: wanted.childHashes(index) }));
  return { receiver, inner };
}

function chunk(changes: Partial<Delta>): Delta {
  return {
    kind: "delta",
    log: LOG,
    to: { epoch: 9n, seq: 9n },
    chunk: 0,
    records: [],
    dropped: [],
    repair: true,
    completedBuckets: [],
    ...changes,
  };
}

const WANTED = treeOf(new Map([[1, "a"]]));
const [TRUE_RECORD] = [...WANTED.records()];
const BUCKET = bucketOf(TRUE_RECORD!.keyHash);

const LIES: readonly { readonly name: string; readonly records: Delta }[] = [
  { name: "completes a bucket without its records", records: chunk({ completedBuckets: [BUCKET] }) },
  {
    name: "sends another record in its place",
    records: chunk({
      records: [{ key: TRUE_RECORD!.key, payload: "b" as BinaryText }],
      completedBuckets: [BUCKET],
    }),
  },
  {
    name: "completes a bucket that was not requested",
    records: chunk({ completedBuckets: [(BUCKET + 1) % 256] }),
  },
  { name: "sends a tombstone", records: chunk({ records: [{ key: TRUE_RECORD!.key }] }) },
  { name: "drops more than is held", records: chunk({ dropped: [prefixOf(TRUE_RECORD!.keyHash)] }) },
];

for (const { name, records } of LIES) {
  test(`TreeSyncReceiver fails at once if the sender ${name}`, () => {
    const { receiver, inner } = begin(HashTree.empty, WANTED);
    assert.equal(receiver.receiveInner(inner).kind, "waiting");
    assert.equal(receiver.receiveRecords(records).kind, "failed");
  });
}

test("TreeSyncReceiver ignores chunks of an earlier sync", () => {
  const { receiver, inner } = begin(HashTree.empty, WANTED);
  const { key, payload, keyHash } = TRUE_RECORD!;
  const asked = chunk({ records: [{ key, payload: payload! }], completedBuckets: [bucketOf(keyHash)] });
  assert.equal(receiver.receiveRecords(asked).kind, "waiting", "nothing has been requested yet");
  receiver.receiveInner(inner);
  assert.equal(
    receiver.receiveRecords({ ...asked, chunk: 5 }).kind,
    "waiting",
    "the last chunk of an earlier sync",
  );
  const step = receiver.receiveRecords(asked);
  assert.ok(step.kind === "complete" && step.tree.root() === WANTED.root());
});

test("TreeSyncReceiver fails at once if hashes do not match their parent", () => {
  const { receiver, inner } = begin(HashTree.empty, WANTED);
  const children = inner[0]!.children.with(0, TRUE_RECORD!.keyHash);
  assert.equal(receiver.receiveInner([{ index: inner[0]!.index, children }]).kind, "failed");
  const other = new TreeSyncReceiver(headOver(WANTED, 9n, 9n), HashTree.empty, LIMITS);
  assert.equal(other.receiveRoot([{ index: ROOT_INDEX, children }]).kind, "failed");
  assert.equal(other.receiveRoot([]).kind, "failed");
});

test("TreeSyncReceiver fails above the staging limit or the quota", () => {
  const big = treeOf(new Map([[1, "x".repeat(500)]]));
  const [real] = [...big.records()];
  const records = chunk({
    records: [{ key: real!.key, payload: real!.payload! }],
    completedBuckets: [bucketOf(real!.keyHash)],
  });
  for (const limits of [
    { stagingBytes: 100, quotaBytes: 10_000 },
    { stagingBytes: 10_000, quotaBytes: 100 },
  ]) {
    const receiver = new TreeSyncReceiver(headOver(big, 9n, 9n), HashTree.empty, limits);
    const step = receiver.receiveRoot([{ index: ROOT_INDEX, children: big.childHashes(ROOT_INDEX) }]);
    assert.ok(step.kind === "waiting" && step.want);
    receiver.receiveInner(step.want.inner.map((index) => ({ index, children: big.childHashes(index) })));
    assert.equal(receiver.receiveRecords(records).kind, "failed");
  }
});

/** Connects east and west. East has an older state of west's log than `log`. */
function meet(): { east: TestCore; west: TestPeer; log: Origin } {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const log = new Origin(WEST).export({ "shop/cart": 200, "shop/orders": 50 });
  west.send(log.snapshot());
  log.export({ "shop/cart": 210 }).retract("shop/orders");
  west.received();
  return { east, west, log };
}

/** Sends west's log to east by comparing hash trees. */
function play(west: TestPeer, log: Origin, until: (frame: Frame) => boolean = () => false): void {
  const state = log.store.logOf(log.cluster)!;
  const sender = new LogSender(log.log, new Deltas(2_000), {
    chunkBytes: 2_000,
    pauseMs: 1_000,
    stagingBytes: 0,
  });
  for (
    let message = sender.next(state, SEND_LIMITS, 0);
    message?.kind === "records";
    message = sender.next(state, SEND_LIMITS, 0)
  ) {
    if (until(message.frame)) return;
    west.send(message.frame);
    for (const want of west.receivedOf("want")) sender.want(want);
  }
}

test("a tree sync over a session stores the newest state", () => {
  const { east, west, log } = meet();
  play(west, log);
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  assert.deepEqual([...east.member(WEST).refusals], []);
});

test("a tree sync delivers deletions for which a full daemon has no memory as a delta", () => {
  const east = new TestCore({ storeLimits: { heapBytes: 60_000_000 } });
  const west = east.accept(WEST).greet();
  const names = Array.from({ length: 9_500 }, (_, at) => `shop/${"s".repeat(50)}${at}`);
  const log = new Origin(WEST).export(Object.fromEntries(names.map((name) => [name, 1])));
  play(west, log);
  east.store.memory.measured(60_000_000);
  const limits = { chunkBytes: 64_000, pauseMs: 30_000, stagingBytes: east.limits.stagingBytes };
  const sender = new LogSender(log.log, new Deltas(limits.chunkBytes), limits);
  sender.restart(log.held);
  for (const name of names.slice(6_000)) log.store.retract(parseServiceName(name));
  const state = log.flush().store.logOf(WEST)!;
  const reasons: string[] = [];
  const next = () => sender.next(state, SEND_LIMITS, 0);
  for (let message = next(); message?.kind === "records"; message = next()) {
    west.send(message.frame);
    for (const frame of west.received()) {
      if (frame.kind === "want") sender.want(frame);
      if (frame.kind !== "nack") continue;
      reasons.push(frame.reason);
      sender.receiveNack(frame, 0);
    }
  }
  assert.equal(east.store.countsOf(WEST).services, 6_000);
  assert.deepEqual([reasons, east.member(WEST).withheld], [["stagingFull"], []]);
});

test("a tree sync without progress is requested again", () => {
  const { east, west, log } = meet();
  play(west, log, (frame) => frame.kind === "delta");
  const before = east.store.logOf(WEST);
  for (let second = 1n; second < 40n; second += 1n) {
    east.advance(1_000);
    west.sendHeartbeat(second);
  }
  assert.equal(east.store.logOf(WEST), before, "an incomplete sync stores nothing");
  assert.equal(west.receivedOf("want").filter(({ version }) => version === undefined).length, 1);
});

test("frames of an unknown tree sync are ignored", () => {
  const { east, west, log } = meet();
  const before = east.store.logOf(WEST);
  west.send(
    { ...chunk({}), log: log.log },
    { kind: "bucketHashes", log: log.log, version: { epoch: 9n, seq: 9n }, nodes: [] },
  );
  assert.equal(east.store.logOf(WEST), before);
  assert.equal(west.receivedOf("goAway").length, 0);
});

test("a tree sync with wrong hashes is refused and counted", () => {
  const { east, west, log } = meet();
  const before = east.store.logOf(WEST);
  west.send(log.rootHashes());
  const [want] = west.receivedOf("want");
  const { epoch, seq } = log.mark;
  const nodes = want!.inner.map((index) => ({ index, children: log.tree.childHashes((index + 1) % 16) }));
  west.send({ kind: "bucketHashes", log: log.log, version: { epoch, seq }, nodes });
  assert.equal(west.receivedOf("nack")[0]?.reason, "rootMismatch");
  assert.equal(east.member(WEST).refusals.get("RepairFailed"), 1);
  assert.equal(east.store.logOf(WEST), before);
});

test("a log is synchronised on one session with a cluster at a time", () => {
  const { east, west, log } = meet();
  const other = east.accept(WEST, "west-r2").greet();
  other.received();
  west.send(log.rootHashes());
  other.send(log.rootHashes());
  assert.deepEqual(
    [west, other].map((each) => each.receivedOf("want").length),
    [1, 0],
  );
  west.fail();
  east.advance(1_100);
  assert.equal(other.receivedOf("want").length, 1);
  play(other, log);
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
});

test("all sessions with a cluster share one limit for incomplete deltas", () => {
  const log = new Origin(WEST).export({ "shop/cart": 100 });
  const east = new TestCore({ limits: { pendingBytes: 2.5 * log.tree.sizeBytes } });
  const { head: _, ...whole } = log.snapshot();
  const reasons = [1, 2, 3].map((number) => {
    const west = east.accept(WEST, `west-r${number}`).greet();
    west.send(whole);
    return west.receivedOf("nack").map(({ reason }) => reason);
  });
  assert.deepEqual(reasons, [[], [], ["stagingFull"]]);
});

test("all sessions with a cluster share one limit for incomplete tree syncs", () => {
  const east = new TestCore({ limits: { pendingBytes: 15_000 } });
  east.accept(NORTH).greet();
  const refused = [WEST, NORTH].map((origin, index) => {
    const west = east.accept(WEST, `west-r${index}`).greet();
    west.received();
    let count = 0;
    play(
      west,
      new Origin(origin).export({ "shop/cart": 1_000 }),
      ({ kind }) => kind === "delta" && ++count > 5,
    );
    return east.member(WEST).refusals.get("RepairFailed") ?? 0;
  });
  assert.deepEqual(refused, [0, 1]);
});
