import assert from "node:assert/strict";
import { test } from "node:test";
import type { HeadMark } from "../../../src/model/member.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import type { BinaryText } from "../../../src/wire/binary.ts";
import type { Delta, NackReason, SignedHead } from "../../../src/wire/frames.ts";
import { baseOf, decodeHead } from "../../../src/wire/heads.ts";
import { Origin } from "../origin.ts";
import { EAST, NORTH, rememberedMember, TestCore, type TestPeer, WEST } from "../test-core.ts";

const CART = parseServiceName("shop/cart");

/** Opens a session between east and west, and returns both with west's log. */
function meet(options: ConstructorParameters<typeof TestCore>[0] = {}): {
  east: TestCore;
  west: TestPeer;
  log: Origin;
} {
  const east = new TestCore(options);
  const west = east.accept(WEST).greet();
  west.received();
  return { east, west, log: new Origin(WEST) };
}

function refusalsOf(east: TestCore): Record<string, number> {
  return Object.fromEntries(east.member(WEST).refusals);
}

function nackOf(west: TestPeer): NackReason | undefined {
  return west.receivedOf("nack")[0]?.reason;
}

test("LogReceiver stores and acknowledges a complete log", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 40 });
  west.send(log.snapshot());
  assert.deepEqual(
    west.receivedOf("ack").map(({ held }) => held),
    [[log.held]],
  );
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 40);
  assert.equal(east.member(WEST).head?.seq, 1n);
});

test("LogReceiver stores nothing before the last chunk", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 40 });
  const { head, ...whole } = log.snapshot();
  const [first, ...rest] = whole.records;
  west.send({ ...whole, records: [first!], chunk: 0 });
  assert.equal(east.store.logOf(WEST), undefined);
  west.send({ ...whole, records: rest, chunk: 1, ...(head && { head }) });
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
});

test("LogReceiver applies changes and deletions after a cursor", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 3, "shop/old": 1 });
  west.send(log.snapshot());
  const before = log.mark;
  log.retract("shop/old");
  west.send(log.after(before));
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  assert.equal(east.store.stateOf(WEST, parseServiceName("shop/old")), undefined);
});

test("LogReceiver ignores a repeated delta", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 3 });
  west.send(log.snapshot());
  east.store.takeChanged();
  west.send(log.snapshot());
  assert.equal(east.store.takeChanged().size, 0);
  assert.deepEqual(refusalsOf(east), {});
});

test("LogReceiver sends one nack for a gap until the log is sent again", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  const first = log.mark;
  log.export({ "shop/cart": 2 });
  const second = log.mark;
  log.export({ "shop/cart": 3 });
  west.send(log.after(second), log.after(first));
  assert.deepEqual(
    west.receivedOf("nack").map(({ reason }) => reason),
    ["gap"],
  );
  west.send(log.snapshot());
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  const held = log.mark;
  log.export({ "shop/cart": 4 });
  const later = log.mark;
  log.export({ "shop/cart": 5 });
  west.send(log.after(later));
  assert.equal(nackOf(west), "gap", "another gap has its own nack");
  assert.ok(held);
});

const LIES: readonly {
  readonly name: string;
  readonly lie: (log: Origin) => Delta;
  readonly reason: NackReason;
  readonly refusal: string;
}[] = [
  {
    name: "with a record left out",
    lie: (log) => ({ ...log.snapshot(), records: log.snapshot().records.slice(1) }),
    reason: "rootMismatch",
    refusal: "RootMismatch",
  },
  {
    name: "with a record changed",
    lie: (log) => ({
      ...log.snapshot(),
      records: log
        .snapshot()
        .records.map((each, index) => (index === 0 ? { ...each, payload: each.key } : each)),
    }),
    reason: "rootMismatch",
    refusal: "RootMismatch",
  },
  {
    name: "under a head whose signature is another's",
    lie: (log) => log.snapshot({ head: { ...log.signed(), signature: new Uint8Array(64) } }),
    reason: "headInvalid",
    refusal: "BadSignature",
  },
  {
    name: "under a head of another clusterset",
    lie: (log) => log.snapshot({ head: log.signed({ clusterset: "other" }) }),
    reason: "headInvalid",
    refusal: "WrongClusterset",
  },
  {
    name: "under a head that names another cluster",
    lie: (log) => log.snapshot({ head: log.signed({ cluster: NORTH }) }),
    reason: "headInvalid",
    refusal: "WrongCluster",
  },
  {
    name: "under a head that an unknown certificate signed",
    lie: (log) => {
      log.serial = 7;
      return log.snapshot();
    },
    reason: "certificateUnknown",
    refusal: "CertificateUnknown",
  },
];

for (const { name, lie, reason, refusal } of LIES) {
  test(`LogReceiver refuses and counts a delta ${name}`, () => {
    const { east, west, log } = meet();
    log.export({ "shop/cart": 3 });
    west.send(lie(log));
    assert.equal(east.store.logOf(WEST), undefined);
    assert.equal(nackOf(west), reason);
    assert.equal(refusalsOf(east)[refusal], 1);
  });
}

test("LogReceiver refuses a delta whose head has another version", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 3 });
  west.send(log.snapshot({ to: { epoch: 1n, seq: 9n } }));
  assert.equal(nackOf(west), "headInvalid");
  assert.equal(east.store.logOf(WEST), undefined);
});

test("LogReceiver ignores an older head, and sends its origin the newest one", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  const old = log.snapshot();
  log.export({ "shop/cart": 9 });
  west.send(log.snapshot());
  west.received();
  west.send(old);
  assert.equal(east.store.logOf(WEST)?.head.head.mark.seq, 2n);
  const heads = west.receivedOf("heads").flatMap((frame): readonly SignedHead[] => frame.heads);
  assert.deepEqual(
    heads.map(({ signature }) => Buffer.from(signature)),
    [Buffer.from(log.signed().signature)],
  );
});

/** Another cluster with west's id and a later epoch. */
function doubleOfWest(): Origin {
  const double = new Origin(WEST).export({ "shop/cart": 3 });
  Object.assign(double, { epoch: 2n, nonce: "22".repeat(16), instanceUid: "uid-of-another" });
  return double.flush();
}

function headsHeard(peer: TestPeer): readonly HeadMark[] {
  return peer.receivedOf("heads").flatMap(({ heads }) => heads.map(({ head }) => decodeHead(head).mark));
}

test("an origin is sent a later epoch of its log that another peer sent", () => {
  const { east, west, log } = meet();
  west.send(log.export({ "shop/cart": 1 }).snapshot());
  const north = east.accept(NORTH).greet();
  west.received();
  const double = doubleOfWest();
  north.send(double.snapshot());
  assert.deepEqual(headsHeard(west), [double.mark]);
});

test("an origin is sent a later epoch of its log that arrived during the handshake", () => {
  const east = new TestCore({ restoredMembers: [rememberedMember()] });
  const north = east.accept(NORTH).greet();
  const west = east.accept(WEST);
  const [double, log] = [doubleOfWest(), new Origin(WEST).export({ "shop/cart": 1 })];
  north.send({ kind: "trust", certificates: [double.head().certificate] }, double.snapshot());
  west.greet({ held: [log.held] });
  assert.deepEqual(headsHeard(west), [double.mark]);
});

test("LogReceiver refuses heads older than the last one before a restart", () => {
  const log = new Origin(WEST);
  log.export({ "shop/cart": 1 });
  const old = log.snapshot();
  log.export({ "shop/cart": 2 });
  const { east, west } = meet({ restoredMembers: [rememberedMember({ head: log.mark })] });
  west.send(old);
  assert.equal(nackOf(west), "rollback");
  assert.equal(refusalsOf(east).Rollback, 1);
  assert.equal(east.store.logOf(WEST), undefined);
  west.send(log.snapshot());
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
});

test("LogReceiver keeps the first of two heads with the same version and reports equivocation", () => {
  const { east, west, log } = meet();
  const twin = new Origin(WEST);
  log.export({ "shop/cart": 1 });
  twin.export({ "shop/cart": 2 });
  west.send(log.snapshot(), twin.snapshot());
  assert.equal(nackOf(west), "equivocation");
  assert.equal(refusalsOf(east).Equivocation, 1);
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  twin.export({ "shop/cart": 3 });
  west.send(twin.snapshot());
  assert.equal(east.store.logOf(WEST)?.tree.root(), twin.tree.root(), "a later head ends it");
});

test("LogReceiver refuses an epoch that was begun twice, and sends the first head to the origin", () => {
  const { east, west, log } = meet();
  const reborn = new Origin(WEST);
  reborn.nonce = "22".repeat(16);
  log.export({ "shop/cart": 1 });
  reborn.export({ "shop/cart": 2 }).export({ "shop/cart": 3 });
  west.send(log.snapshot(), reborn.snapshot());
  const frames = west.received();
  assert.ok(frames.some((frame) => frame.kind === "heads"));
  assert.ok(frames.some((frame) => frame.kind === "nack" && frame.reason === "rollback"));
  assert.equal(east.store.logOf(WEST)?.tree.root(), log.tree.root());
  assert.deepEqual(refusalsOf(east), {});
});

test("LogReceiver accepts a later head without records if the root is equal, also in a new epoch", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  log.epoch = 5n;
  log.seq = 1n;
  west.send({ kind: "heads", heads: [log.signed()] });
  assert.equal(east.store.logOf(WEST)?.head.head.mark.epoch, 5n);
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 1);
  assert.equal(west.receivedOf("want").length, 0);
});

test("LogReceiver requests the records of a later head", () => {
  const { west, log } = meet();
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  const held = log.held;
  log.export({ "shop/cart": 2 });
  west.send({ kind: "heads", heads: [log.signed()] });
  assert.deepEqual(
    west.receivedOf("want").map((want) => [want.log, want.held, want.version]),
    [[log.log, held, undefined]],
  );
});

test("LogReceiver stores no log for a rebuilding head", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  log.epoch = 2n;
  west.send({ kind: "heads", heads: [log.signed({ phase: "rebuilding", count: 0 })] });
  assert.equal(east.store.logOf(WEST)?.head.head.mark.epoch, 1n);
  assert.equal(east.store.stateOf(WEST, CART)?.endpoints.length, 1);
  west.send(log.snapshot({ head: log.signed({ phase: "rebuilding" }) }));
  assert.equal(east.store.logOf(WEST)?.head.head.mark.epoch, 1n, "its records are refused too");
});

test("LogReceiver refuses the log of an unknown cluster", () => {
  const { east, west } = meet();
  const north = new Origin(NORTH).export({ "shop/cart": 1 });
  west.send(north.snapshot());
  assert.equal(east.store.logOf(NORTH), undefined);
});

test("LogReceiver refuses this cluster's own log", () => {
  const { east, west } = meet();
  const forged = new Origin(EAST).export({ "shop/cart": 1 });
  forged.epoch = 99n;
  west.send(forged.snapshot());
  assert.equal(east.store.logOf(EAST)?.head.head.mark.epoch, 1n);
});

test("LogReceiver refuses a log above its quota and keeps the last state", () => {
  const { east, west, log } = meet({ storeLimits: { records: 4 } });
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  log.export({ "shop/a": 1, "shop/b": 1 });
  west.send(log.snapshot());
  assert.equal(nackOf(west), "overQuota");
  assert.equal(refusalsOf(east).OverQuota, 1);
  assert.equal(east.store.logOf(WEST)?.tree.live, 2);
});

test("LogReceiver refuses a delta above the staging limit at once", () => {
  const { east, west, log } = meet({ limits: { stagingBytes: 2_000 } });
  log.export({ "shop/cart": 200 });
  const { head, ...whole } = log.snapshot();
  west.send({ ...whole, chunk: 0 });
  assert.equal(nackOf(west), "stagingFull");
  west.send({ ...whole, records: [], chunk: 1, ...(head && { head }) });
  assert.equal(east.store.logOf(WEST), undefined);
});

test("chunks out of order end the session", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 40 });
  const { head, ...whole } = log.snapshot();
  assert.ok(head);
  west.send({ ...whole, chunk: 0 }, { ...whole, chunk: 2 });
  assert.equal(west.receivedOf("goAway")[0]?.reason, "violation");
  assert.equal(refusalsOf(east).ProtocolViolation, 1);
});

test("LogReceiver accepts a beacon of the stored head", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  log.beacon = 2n;
  const { head, signature } = log.signed();
  const version = { epoch: 1n, seq: 1n };
  const beacon = { log: log.log, version, beacon: 2n, signature, base: baseOf(head) };
  west.send({ kind: "beacons", beacons: [{ ...beacon, signature: new Uint8Array(64) }] });
  assert.equal(east.member(WEST).head?.beacon, 1n);
  assert.equal(west.receivedOf("want").length, 1);
  west.send({ kind: "beacons", beacons: [beacon] });
  assert.equal(east.member(WEST).head?.beacon, 2n);
  assert.deepEqual(Buffer.from(east.store.logOf(WEST)!.head.signed.head), Buffer.from(log.signed().head));
});

for (const what of ["records", "a head"]) {
  test(`LogReceiver acknowledges ${what} of the origin once if a relay has delivered that version with an earlier beacon`, () => {
    const { east, west, log } = meet();
    log.export({ "shop/cart": 1 });
    east.accept(NORTH).greet().send(log.snapshot());
    west.received();
    for (const beacon of [2n, 3n]) {
      log.beacon = beacon;
      west.send(what === "records" ? log.snapshot() : { kind: "heads", heads: [log.signed()] });
      assert.deepEqual(
        west.receivedOf("ack").map(({ held }) => held[0]?.mark.seq),
        beacon === 2n ? [1n] : [],
      );
    }
  });
}

test("LogReceiver requests the log for a beacon of an unknown head", () => {
  const { east, west, log } = meet();
  log.export({ "shop/cart": 1 });
  west.send(log.snapshot());
  log.beacon = 2n;
  const { signature } = log.signed();
  const version = { epoch: 1n, seq: 1n };
  const beacon = { log: log.log, version, beacon: 2n, signature, base: "ba5e" as BinaryText };
  west.send({ kind: "beacons", beacons: [beacon] });
  west.send({ kind: "beacons", beacons: [{ ...beacon, version: { epoch: 1n, seq: 2n } }] });
  assert.equal(west.receivedOf("want").length, 2);
  assert.deepEqual(refusalsOf(east), {});
});
