import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId } from "../../../src/model/names.ts";
import type { SignedHead } from "../../../src/wire/frames.ts";
import { exportState } from "../../sim/world/exports.ts";
import { Origin } from "../origin.ts";
import { advanceAlive } from "../scenarios.ts";
import { EAST, NORTH, TestCore, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

const UID = "uid-1";
/** Replica ids that sort before and after `r1`, the id of the tested replica. */
const [SMALLER, LARGER] = ["r0", "r2"];

function publish(east: TestCore, count: number): void {
  const endpoints = Array.from({ length: count }, (_, number) => ({ number, ready: true }));
  east.store.publish(exportState(EAST, "shop/cart", { port: 80, endpoints }));
}

/** East's log, as its leader signed it. */
function numbered(epoch: bigint, count: number): Origin {
  const own = new Origin(EAST);
  own.epoch = epoch;
  own.instanceUid = UID;
  own.seq = 6n;
  return own.export({ "shop/cart": count });
}

function greet(played: TestPeer, own?: Origin): TestPeer {
  return played.greet({ instanceUid: UID, held: own === undefined ? [] : [own.held] });
}

/** A replica of east that is not the leader, and has the log from the leader. */
function follower(own: Origin, options: TestCoreOptions = {}): { east: TestCore; replica: TestPeer } {
  const east = new TestCore({ isLeader: false, ...options });
  const replica = greet(east.accept(EAST, SMALLER), own);
  replica.send(own.snapshot());
  assert.equal(east.store.logOf(EAST)?.tree.root(), own.tree.root());
  return { east, replica };
}

function bytesOf({ head, signature }: SignedHead): string {
  return `${Buffer.from(head).toString("hex")} ${Buffer.from(signature).toString("hex")}`;
}

function setLeader(east: TestCore, isLeader: boolean): void {
  east.isLeader = isLeader;
  east.handle({ kind: "role" });
}

test("OwnLog claims no epoch and signs nothing on a replica that is not the leader", () => {
  const east = new TestCore({ isLeader: false });
  publish(east, 1);
  east.advance(60_000);
  assert.deepEqual(east.claims, []);
  assert.equal(east.store.logOf(EAST), undefined);
});

test("a replica sends other clusters the heads that the leader signed, byte for byte", () => {
  const own = numbered(4n, 1);
  const { east, replica } = follower(own);
  const west = east.accept(WEST).greet();
  const shown = (): string => bytesOf(west.receivedOf("delta")[0]!.head!);
  assert.equal(shown(), bytesOf(own.signed()));
  const { mark } = own;
  own.export({ "shop/cart": 2 });
  replica.send(own.after(mark));
  assert.equal(shown(), bytesOf(own.signed()));
});

test("OwnLog claims no epoch for a later head if this replica is not the leader", () => {
  const { east } = follower(numbered(4n, 1));
  const later = numbered(9n, 1);
  east.accept(WEST).greet({ yourHead: later.signed(), yourCertificate: later.head().certificate });
  assert.deepEqual(east.claims, []);
});

test("OwnLog continues the log of the former leader, and sends no record again", () => {
  const own = numbered(4n, 3);
  const { east } = follower(own);
  publish(east, 3);
  const west = east.accept(WEST).greet({ held: [own.held] });
  west.received();
  setLeader(east, true);
  assert.deepEqual(east.claims, [5n]);
  east.claimed(5n);
  east.advance(1_000);
  const { mark, continues } = east.store.logOf(EAST)!.head.head;
  assert.deepEqual([mark.epoch, mark.seq], [5n, own.seq + 1n], "its own member record is another");
  assert.deepEqual(continues, { epoch: 4n, seq: own.seq, nonce: own.nonce });
  const records = west.receivedOf("delta").flatMap((delta) => delta.records);
  assert.equal(records.length, 1);
});

test("OwnLog continues a log that arrives after its epoch was claimed", () => {
  const own = numbered(4n, 3);
  const east = new TestCore({ isReady: false });
  east.claimed(5n);
  greet(east.accept(EAST, SMALLER), own).send(own.snapshot());
  const { mark, continues } = east.store.logOf(EAST)!.head.head;
  assert.deepEqual([mark.epoch, mark.seq], [5n, own.seq]);
  assert.deepEqual(continues, { epoch: 4n, seq: own.seq, nonce: own.nonce });
});

test("a new replica is sent the certificates of up to 32 logs in one frame", () => {
  const east = new TestCore();
  const clusters = Array.from({ length: 40 }, (_, number) => parseClusterId(`c${number}`));
  for (const cluster of clusters) {
    const log = new Origin(cluster).export({ "shop/cart": 1 });
    east.accept(cluster).greet().send(log.snapshot());
  }
  const frames = greet(east.accept(EAST, SMALLER)).received();
  const shown = frames.flatMap((frame) => (frame.kind === "trust" ? [frame.certificates.length] : []));
  assert.deepEqual(shown, [32, 8]);
  const origins = frames.flatMap((frame) => (frame.kind === "delta" ? [frame.log.origin] : []));
  assert.deepEqual(new Set(origins), new Set([EAST, ...clusters]));
});

test("OwnLog of a former leader signs only beacons, until a later epoch arrives", () => {
  const east = new TestCore();
  publish(east, 1);
  east.advance(1_000);
  const { mark } = east.store.logOf(EAST)!.head.head;
  setLeader(east, false);
  publish(east, 2);
  east.advance(40_000);
  const later = east.store.logOf(EAST)!.head.head.mark;
  assert.deepEqual([later.epoch, later.seq], [mark.epoch, mark.seq]);
  assert.ok(later.beacon > mark.beacon);
  const own = numbered(2n, 2);
  greet(east.accept(EAST, SMALLER), own).send(own.snapshot());
  east.advance(60_000);
  assert.deepEqual(east.store.logOf(EAST)!.head.head.mark, own.mark);
});

test("OwnLog of a new leader claims an epoch above the latest one that other clusters hold", () => {
  const { east } = follower(numbered(4n, 1));
  const later = numbered(9n, 1);
  east.accept(WEST).greet({ yourHead: later.signed(), yourCertificate: later.head().certificate });
  setLeader(east, true);
  assert.deepEqual(east.claims, [10n]);
});

test("OwnLog signs nothing in its epoch after another replica signed a later one", () => {
  const east = new TestCore();
  publish(east, 1);
  east.advance(1_000);
  const own = numbered(2n, 1);
  greet(east.accept(EAST, SMALLER), own).send(own.snapshot());
  publish(east, 2);
  east.advance(60_000);
  assert.deepEqual(east.store.logOf(EAST)!.head.head.mark, own.mark);
  east.claimed(3n);
  const { mark, continues } = east.store.logOf(EAST)!.head.head;
  assert.deepEqual([mark.epoch, continues?.epoch], [3n, 2n]);
});

test("OwnLog waits between claims when two replicas both act as leader", () => {
  const east = new TestCore();
  const own = numbered(2n, 1);
  const replica = greet(east.accept(EAST, SMALLER), own);
  replica.send(own.snapshot());
  assert.deepEqual(east.claims, [1n, 3n]);
  east.claimed(3n);
  own.epoch = 4n;
  replica.send(own.snapshot());
  assert.deepEqual(east.claims, [1n, 3n]);
  east.advance(3_000);
  assert.deepEqual(east.claims, [1n, 3n, 5n]);
  east.claimed(5n);
  own.epoch = 6n;
  replica.send(own.snapshot());
  assert.deepEqual(east.claims, [1n, 3n, 5n], "the pause starts with the last claim");
});

test("OwnLog signs nothing once the Lease has expired, before the event arrives", () => {
  const east = new TestCore();
  publish(east, 1);
  east.advance(1_000);
  const { seq } = east.store.logOf(EAST)!.head.head.mark;
  east.isLeader = false; // The Lease ended while the process was stopped.
  publish(east, 2);
  east.advance(1_000);
  assert.equal(east.store.logOf(EAST)!.head.head.mark.seq, seq);
});

test("OwnLog discards an epoch that it claimed before another replica was the leader", () => {
  const east = new TestCore({ isReady: false });
  setLeader(east, false);
  setLeader(east, true);
  east.claimed(1n);
  assert.equal(east.core.members()[0]?.head, undefined);
  assert.deepEqual(east.claims, [1n, 1n]);
});

test("Replicas dials its own address once", () => {
  const east = new TestCore({ replicaAddresses: ["east-0:7300"] });
  east.advance(500);
  assert.equal(east.dials.length, 1);
  const ourselves = greet(east.answerDial(EAST, "r1"));
  assert.ok(east.closed.has(ourselves.link));
  east.advance(60_000);
  assert.equal(east.dials.length, 1);
});

for (const replica of [SMALLER, LARGER]) {
  test(`duplicateToClose keeps the session with replica ${replica} that the smaller id dialed`, () => {
    const east = new TestCore({ replicaAddresses: ["east-0:7300"] });
    const accepted = greet(east.accept(EAST, replica));
    east.advance(500);
    const dialed = greet(east.answerDial(EAST, replica));
    const [kept, ended] = replica === SMALLER ? [accepted, dialed] : [dialed, accepted];
    assert.deepEqual([east.closed.has(kept.link), east.closed.has(ended.link)], [false, true]);
    east.advance(2_000);
    assert.equal(east.dials.length, 1);
  });
}

test("Replicas dials the address of a lost replica again", () => {
  const east = new TestCore({ replicaAddresses: ["east-0:7300"] });
  east.advance(500);
  greet(east.answerDial(EAST, LARGER)).fail();
  east.advance(5_000);
  assert.equal(east.dials.length, 2);
});

test("Replicas.isConnectedTo keeps a peer connected until the other replica loses it too", () => {
  const { east, replica } = follower(numbered(4n, 1), { limits: { unknownMs: 5_000 } });
  const west = east.accept(WEST).greet();
  replica.send({ kind: "heard", clusters: [WEST] });
  west.fail();
  const beat = (): void => {
    for (let number = 1n; number <= 60n; number += 1n) {
      replica.sendHeartbeat(number);
      east.advance(1_000);
    }
  };
  beat();
  assert.equal(east.member(WEST).verdict, "connected");
  replica.send({ kind: "heard", clusters: [] });
  east.advance(8_000);
  assert.equal(east.member(WEST).verdict, "unreachable");
  assert.match(east.member(WEST).cause, /another replica of this cluster lost its connection/);
});

test("Replicas.forget reports the end of the connection, and ignores reports of the other replica for a while", () => {
  const { east, replica } = follower(numbered(4n, 1));
  east.accept(WEST).greet();
  replica.send({ kind: "heard", clusters: [WEST] });
  east.handle({ kind: "forget", cluster: WEST });
  assert.deepEqual(replica.receivedOf("heard").at(-1)?.clusters, []);
  advanceAlive(east, [replica], 5_000);
  assert.equal(east.core.members().length, 1);
  advanceAlive(east, [replica], 7_000);
  assert.equal(east.member(WEST).verdict, "connected", "it has joined again at the other replica");
});

test("Replicas.forget leaves no member behind if the deleted peer connects before its CA is removed, and is then refused", () => {
  const { east, replica } = follower(numbered(4n, 1));
  east.accept(WEST).greet();
  replica.send({ kind: "heard", clusters: [WEST] });
  east.handle({ kind: "forget", cluster: WEST });
  const late = east.accept(WEST);
  advanceAlive(east, [replica], 1_000);
  // The leader creates a ClusterSetMember for a peer in any other state.
  assert.equal(east.member(WEST).verdict, "unknown");
  late.fail();
  replica.send({ kind: "heard", clusters: [] });
  advanceAlive(east, [replica], 11_000);
  assert.equal(east.core.members().length, 1);
  east.accept(WEST).fail();
  advanceAlive(east, [replica], 40_000);
  assert.equal(east.member(WEST).verdict, "unreachable", "a later attempt to join stays on record");
});

test("Peer.sessionSilent closes the session although another replica is connected, and follows the log through that replica", () => {
  const { east, replica } = follower(numbered(4n, 1));
  const west = east.accept(WEST).greet();
  replica.send({ kind: "heard", clusters: [WEST] });
  for (let number = 1n; number <= 10n; number += 1n) {
    replica.sendHeartbeat(number);
    east.advance(1_000);
  }
  assert.equal(east.member(WEST).verdict, "connected");
  assert.equal(east.closed.get(west.link), "No message for too long");
  const follows = replica.receivedOf("want").filter(({ log, follow }) => follow && log?.origin === WEST);
  assert.equal(follows.length, 1);
});

test("Replicas.reportConnections reports each change of connections", () => {
  const { east, replica } = follower(numbered(4n, 1));
  const west = east.accept(WEST).greet();
  west.fail();
  const reported = replica.receivedOf("heard").map(({ clusters }) => clusters);
  assert.deepEqual(reported, [[], [WEST], []]);
});

test("Replicas.reportConnections reports everything again to a replica that returned", () => {
  const { east, replica } = follower(numbered(4n, 1));
  const west = east.accept(WEST).greet();
  west.fail(); // The last report to the other replica is now empty.
  replica.fail();
  const again = east.accept(WEST).greet();
  const returned = greet(east.accept(EAST, SMALLER));
  again.fail();
  const reported = returned.receivedOf("heard").map(({ clusters }) => clusters);
  assert.deepEqual(reported, [[WEST], []]);
});

test("Replicas.start delays the dials to other clusters until the logs of another replica are copied", () => {
  const seeds = ["west:7300"];
  const east = new TestCore({ isLeader: false, replicaAddresses: ["east-0:7300"], seeds });
  const dialed = (): string[] => east.dials.map(({ target }) => target.address);
  east.advance(900);
  assert.deepEqual(dialed(), ["east-0:7300"]);
  const [own, west] = [numbered(4n, 1), new Origin(WEST).export({ "shop/cart": 2 })];
  const replica = east.answerDial(EAST, SMALLER).greet({ instanceUid: UID, held: [own.held, west.held] });
  east.advance(2_000);
  assert.deepEqual(dialed(), ["east-0:7300"]);
  replica.send({ kind: "trust", certificates: [west.head().certificate] }, own.snapshot(), west.snapshot());
  east.advance(500);
  assert.deepEqual(dialed(), ["east-0:7300", "west:7300"]);
  assert.equal(east.store.logOf(WEST)?.tree.root(), west.tree.root());
});

test("Replicas.start does not wait for a replica that cannot be dialed", () => {
  const east = new TestCore({ replicaAddresses: ["east-0:7300"], seeds: ["west:7300"] });
  east.advance(300);
  east.handle({ kind: "closed", link: east.dials[0]!.link, end: { kind: "failed", error: new Error("no") } });
  east.advance(300);
  assert.ok(east.dials.some(({ target }) => target.address === "west:7300"));
});

test("Peer.restartAnnounced is ignored while another replica of the peer is connected", () => {
  const east = new TestCore();
  const [first, second] = [east.accept(WEST, "w1").greet(), east.accept(WEST, "w2").greet()];
  const farewell = {
    kind: "goAway",
    reason: "restarting",
    message: "",
    withinMs: 60_000,
    retryAfterMs: 0,
  } as const;
  first.send(farewell);
  assert.equal(east.member(WEST).verdict, "connected");
  second.send(farewell);
  assert.equal(east.member(WEST).verdict, "restarting");
});

test("a replica introduces two outbound-only clusters, although one is connected only to another replica", () => {
  const { east, replica } = follower(numbered(4n, 1));
  east.accept(WEST).greet().fail();
  const north = east.accept(NORTH);
  const member = { ...north.hello().member, addresses: [] };
  north.greet({ member }).received();
  const west = new Origin(WEST);
  west.store.setMember({ ...member, cluster: WEST, instanceUid: west.instanceUid });
  west.flush();
  replica.send({ kind: "trust", certificates: [west.head().certificate] }, west.snapshot());
  advanceAlive(east, [north, replica], 500);
  assert.partialDeepStrictEqual(
    north.receivedOf("ack").flatMap(({ held }) => held),
    [{ log: west.log }],
  );
});
