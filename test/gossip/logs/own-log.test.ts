import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import type { Head } from "../../../src/wire/heads.ts";
import { decodeHead } from "../../../src/wire/heads.ts";
import { exportState } from "../../sim/world/exports.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import { EAST, TestCore, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

function publish(east: TestCore, count: number): void {
  const endpoints = Array.from({ length: count }, (_, number) => ({ number, ready: true }));
  east.store.publish(exportState(EAST, "shop/cart", { port: 80, endpoints }));
}

function ownHead(east: TestCore): Head {
  return east.store.logOf(EAST)!.head.head;
}

/** Returns the heads that a peer received since the last call, in frames of any kind. */
function headsHeard(peer: TestPeer): Head[] {
  return peer.received().flatMap((frame) => {
    if (frame.kind === "heads") return frame.heads.map(({ head }) => decodeHead(head));
    return (frame.kind === "delta" || frame.kind === "bucketHashes") && frame.head
      ? [decodeHead(frame.head.head)]
      : [];
  });
}

function starting(options: TestCoreOptions = {}): TestCore {
  return new TestCore({ ...options, isReady: false });
}

test("OwnLog claims an epoch at the start, and retries if that fails", () => {
  const east = starting();
  assert.deepEqual(east.claims, [1n]);
  east.handle({ kind: "claimFailed", message: "no such kind" });
  east.advance(1_000);
  assert.equal(east.claims.length, 1);
  east.advance(2_000);
  assert.equal(east.claims.length, 2);
});

test("OwnLog claims again if the Lease expired before the claim succeeded", () => {
  const east = starting();
  east.isLeader = false; // The Lease is renewed late. No other replica held it, so there is no event.
  east.claimed(1n);
  east.isLeader = true;
  east.advance(3_000);
  assert.equal(east.claims.length, 2);
  east.claimed(2n);
  east.handle({ kind: "complete" });
  assert.equal(ownHead(east).mark.epoch, 2n);
});

test("OwnLog signs a change after the Lease was renewed", () => {
  const east = new TestCore();
  east.advance(1_000);
  const { seq } = ownHead(east).mark;
  east.isLeader = false;
  publish(east, 1);
  east.advance(1_000);
  assert.equal(ownHead(east).mark.seq, seq);
  east.isLeader = true;
  east.advance(100);
  assert.equal(ownHead(east).mark.seq, seq + 1n);
});

test("OwnLog signs nothing without an epoch", () => {
  const east = starting();
  const west = east.accept(WEST).greet();
  publish(east, 1);
  east.handle({ kind: "complete" });
  east.advance(1_000);
  assert.deepEqual(headsHeard(west), []);
  assert.ok(east.store.stateOf(EAST, parseServiceName("shop/cart")), "but the store has it");
  east.claimed(1n);
  assert.deepEqual(
    headsHeard(west).map(({ phase, mark }) => [phase, mark.seq]),
    [["complete", 1n]],
  );
});

test("OwnLog signs only rebuilding heads until all exports are known", () => {
  const east = starting();
  east.claimed(3n);
  const west = east.accept(WEST).greet();
  publish(east, 1);
  east.advance(1_000);
  assert.deepEqual(
    headsHeard(west).map(({ phase, mark }) => [phase, mark.epoch, mark.seq]),
    [["rebuilding", 3n, 0n]],
  );
  east.handle({ kind: "complete" });
  const [head, ...more] = headsHeard(west);
  assert.deepEqual(
    [head?.phase, head?.count, more.length],
    ["complete", 3, 0],
    "the member record, cart, its endpoints",
  );
});

test("OwnLog signs the first change after a pause at once, and the next ones together after 50 ms", () => {
  const east = new TestCore();
  east.advance(1_000);
  const first = ownHead(east).mark.seq;
  publish(east, 1);
  assert.equal(ownHead(east).mark.seq, first + 1n);
  for (let count = 2; count < 20; count += 1) publish(east, count);
  east.advance(49);
  assert.equal(ownHead(east).mark.seq, first + 1n);
  east.advance(1);
  assert.equal(ownHead(east).mark.seq, first + 2n);
  assert.deepEqual(east.signed, ["shop/cart", "shop/cart"]);
});

test("OwnLog does not sign a change that was reverted before the flush", () => {
  const east = new TestCore();
  east.advance(1_000);
  publish(east, 1);
  publish(east, 2);
  publish(east, 1);
  const seq = ownHead(east).mark.seq;
  east.advance(1_000);
  assert.equal(ownHead(east).mark.seq, seq);
});

test("OwnLog signs the head again with a later beacon", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  west.received();
  const { mark } = ownHead(east);
  for (let second = 1n; second <= 17n; second += 1n) {
    west.sendHeartbeat(second);
    east.advance(1_000);
  }
  const beacons = west.receivedOf("beacons").flatMap((frame) => frame.beacons);
  assert.deepEqual(
    beacons.map(({ version, beacon }) => [version, beacon]),
    [[{ epoch: mark.epoch, seq: mark.seq }, mark.beacon + 1n]],
  );
});

/** Opens a session in which west sends a head of east's log. */
function showOwn(east: TestCore, own: Origin): TestPeer {
  const certificate = own.head().certificate;
  return east.accept(WEST).greet({ yourHead: own.signed(), yourCertificate: certificate });
}

function earlierLife(epoch: bigint, instanceUid = "uid-1"): Origin {
  const own = new Origin(EAST).export({ "shop/cart": 1 });
  own.epoch = epoch;
  own.instanceUid = instanceUid;
  return own;
}

test("OwnLog claims a later epoch if a peer has a later head of an earlier process", () => {
  const east = new TestCore();
  publish(east, 2);
  east.advance(1_000);
  const west = showOwn(east, earlierLife(9n));
  assert.deepEqual(east.claims, [1n, 10n]);
  west.received();
  const { mark } = ownHead(east);
  east.claimed(10n);
  const head = ownHead(east);
  assert.deepEqual([head.mark.epoch, head.mark.seq], [10n, mark.seq]);
  assert.deepEqual(head.continues, { epoch: 1n, seq: mark.seq, nonce: mark.nonce });
});

test("OwnLog claims a later epoch for a head that arrives during a session", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  west.send({ kind: "heads", heads: [earlierLife(9n).signed()] });
  assert.deepEqual(east.claims, [1n, 10n]);
});

test("OwnLog claims a later epoch although the certificate of the head is not valid yet", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const identity = testIdentity(EAST, 2, { notBeforeMs: 1e9, notAfterMs: 2e9 });
  const own = new Origin(EAST, { identity }).export({ "shop/cart": 1 });
  own.epoch = 9n;
  west.send({ kind: "trust", certificates: [own.head().certificate] });
  west.send({ kind: "heads", heads: [own.signed()] });
  assert.deepEqual(east.claims, [1n, 10n]);
});

test("OwnLog claims a later epoch if another process began the same one", () => {
  const east = new TestCore();
  const own = earlierLife(1n);
  own.nonce = "ee".repeat(16);
  showOwn(east, own);
  assert.deepEqual(east.claims, [1n, 2n]);
});

test("OwnLog ignores earlier heads, and heads of the same process", () => {
  const east = new TestCore();
  east.claimed(5n);
  showOwn(east, earlierLife(4n));
  const own = earlierLife(5n);
  own.nonce = ownHead(east).mark.nonce;
  own.seq = 99n;
  showOwn(east, own);
  assert.deepEqual(east.claims, [1n]);
});

test("OwnLog ignores heads with an invalid signature", () => {
  const east = new TestCore();
  const forged = earlierLife(2n ** 63n);
  const signed = { ...forged.signed(), signature: new Uint8Array(64) };
  east.accept(WEST).greet({ yourHead: signed, yourCertificate: forged.head().certificate });
  const west = new Origin(WEST).export({});
  const asOurs = west.signed({ cluster: EAST, mark: { ...west.mark, epoch: 2n ** 63n } });
  east.accept(WEST, "west-r2").greet({ yourHead: asOurs, yourCertificate: west.head().certificate });
  assert.deepEqual(east.claims, [1n]);
});

test("OwnLog reports a stolen key for an impossible epoch", () => {
  const east = new TestCore();
  publish(east, 2);
  for (const epoch of [2n ** 63n - 1n, 2n ** 62n]) showOwn(east, earlierLife(epoch));
  assert.deepEqual(east.claims, [1n]);
  assert.equal(east.member(EAST).refusals.get("KeyStolen"), 2);
  publish(east, 3);
  east.advance(100);
  assert.equal(ownHead(east).mark.epoch, 1n);
});

test("OwnLog has one pending claim at a time", () => {
  const east = starting();
  showOwn(east, earlierLife(9n));
  assert.deepEqual(east.claims, [1n]);
  east.claimed(1n);
  assert.deepEqual(east.claims, [1n, 10n]);
  east.claimed(10n);
  east.handle({ kind: "complete" });
  assert.equal(ownHead(east).mark.epoch, 10n);
});

test("OwnLog pauses for longer each time if another cluster keeps using its id", () => {
  const east = new TestCore();
  let epoch = 1n;
  const showDuplicate = (): void => {
    epoch += 1n;
    showOwn(east, earlierLife(epoch, "uid-other"));
  };
  for (let jump = 0; jump < 3; jump += 1) {
    showDuplicate();
    epoch += 1n;
    assert.equal(east.claims.at(-1), epoch);
    east.claimed(epoch);
  }
  const asked = east.claims.length;
  showDuplicate();
  assert.equal(east.claims.length, asked, "it claims no more epochs");
  assert.equal(east.member(EAST).lastRefusal?.reason, "DuplicateClusterId");
  const { seq } = ownHead(east).mark;
  publish(east, 7);
  east.advance(50_000);
  assert.equal(ownHead(east).mark.seq, seq, "it signs nothing");
  east.advance(20_000);
  assert.equal(east.claims.length, asked + 1, "after a minute it tries again");
});

test("OwnLog starts with the shortest pause again after a long time without a duplicate id", () => {
  const east = new TestCore();
  let epoch = 1n;
  for (let incident = 0; incident < 3; incident += 1) {
    for (let jump = 0; jump < 4; jump += 1) {
      const claimCount = east.claims.length;
      showOwn(east, earlierLife(epoch + 1n, "uid-other"));
      if (jump === 3) east.advance(70_000);
      assert.equal(east.claims.length, claimCount + 1, `incident ${incident}, claim ${jump}`);
      epoch += 2n;
      east.claimed(epoch);
    }
    east.advance(3_600_000);
  }
});

/** Returns east at the start of a pause of 16 minutes. Another cluster with its id has been visible during all earlier pauses. */
function inLongPause(): { east: TestCore; showDuplicate: () => void } {
  const east = new TestCore();
  let epoch = 1n;
  const showDuplicate = (): void => void showOwn(east, earlierLife(epoch + 1n, "uid-other"));
  for (let pauseCount = 0; ; epoch += 2n) {
    const claimCount = east.claims.length;
    showDuplicate();
    if (east.claims.length === claimCount) pauseCount += 1;
    if (pauseCount === 5) return { east, showDuplicate };
    untilClaim(east, () => refuse(east), claimCount);
    east.claimed(epoch + 2n);
  }
}

function refuse(east: TestCore): void {
  east
    .accept(WEST)
    .send({ kind: "goAway", reason: "duplicateClusterId", message: "", withinMs: 0, retryAfterMs: 0 });
}

/** @returns the minutes until the next claim */
function untilClaim(east: TestCore, every30Seconds = () => {}, claimCount = east.claims.length): number {
  let minutes = 0;
  for (; east.claims.length === claimCount; minutes += 0.5) {
    every30Seconds();
    east.advance(30_000);
  }
  return minutes;
}

test("OwnLog ends a long pause two minutes after the last sign of the cluster with its id", () => {
  assert.ok(untilClaim(inLongPause().east) <= 2.5);
});

for (const [sign, give] of Object.entries({
  "a peer refuses it because of the other cluster": ({ east }) => refuse(east),
  "a peer has the other cluster's head": ({ showDuplicate }) => showDuplicate(),
  "the other cluster connects": ({ east }) => {
    const twin = east.accept(EAST, "twin");
    twin.send(twin.hello({ instanceUid: "uid-other" }));
  },
} satisfies Record<string, (scene: ReturnType<typeof inLongPause>) => void>)) {
  test(`OwnLog pauses for the full time, and no longer, while ${sign}`, () => {
    const scene = inLongPause();
    const minutes = untilClaim(scene.east, () => give(scene));
    assert.ok(minutes >= 15.5 && minutes <= 16.5, `${minutes} minutes`);
  });
}

test("OwnLog waits longer for a sign of a cluster with its id that was only out of sight", () => {
  const east = new TestCore();
  const pauses: number[] = [];
  for (let epoch = 2n; pauses.length < 6; epoch += 2n) {
    const claimCount = east.claims.length;
    showOwn(east, earlierLife(epoch, "uid-other"));
    if (east.claims.length === claimCount) pauses.push(untilClaim(east));
    east.claimed(epoch + 1n);
  }
  assert.ok(pauses.at(-1)! > 14, pauses.join());
});

/** Returns east after it has deleted a service, and the version of its log with this deletion. */
function withDeletion(options: TestCoreOptions): { east: TestCore; point: { epoch: bigint; seq: bigint } } {
  const east = new TestCore(options);
  east.accept(WEST).greet();
  publish(east, 1);
  east.advance(100);
  east.store.retract(parseServiceName("shop/cart"));
  east.advance(100);
  assert.equal(east.store.logOf(EAST)!.tree.tombstones, 2);
  const { epoch, seq } = ownHead(east).mark;
  return { east, point: { epoch, seq } };
}

test("OwnLog removes tombstones when they are old", () => {
  const { east, point } = withDeletion({ limits: { tombstoneMs: 100_000 } });
  east.advance(99_000);
  assert.equal(east.store.logOf(EAST)!.tree.tombstones, 2);
  east.advance(25_000);
  assert.equal(east.store.logOf(EAST)!.tree.tombstones, 0);
  assert.deepEqual(ownHead(east).gcFloor, point, "the next head says so");
});

test("OwnLog removes tombstones that all peers have acknowledged", () => {
  const { east } = withDeletion({});
  const { head } = east.store.logOf(EAST)!;
  const held = {
    log: { origin: EAST, scope: "" },
    mark: head.head.mark,
    rootPrefix: head.head.root.slice(0, 8) as never,
  };
  const west = east.accept(WEST, "west-r2").greet({ held: [held] });
  east.advance(1_100);
  assert.equal(east.store.logOf(EAST)!.tree.tombstones, 0);
  assert.ok(west);
});

test("OwnLog signs continuous changes in fewer and larger flushes", () => {
  const east = new TestCore({ limits: { fullFlushesBurst: 10 } });
  const storm = (ms: number): bigint => {
    const { seq } = ownHead(east).mark;
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 10) {
      for (const service of ["cart", "pay", "search", "stock"])
        east.store.publish(
          exportState(EAST, `shop/${service}`, { port: 1 + (elapsedMs % 7), endpoints: [] }),
        );
      east.advance(10);
    }
    return ownHead(east).mark.seq - seq;
  };
  assert.equal(storm(500), 10n, "every 50 ms");
  storm(1_000);
  assert.equal(storm(10_000), 20n, "two per second");
  east.advance(1_000);
  const { seq } = ownHead(east).mark;
  publish(east, 1);
  east.advance(1);
  assert.equal(ownHead(east).mark.seq, seq + 1n);
});
