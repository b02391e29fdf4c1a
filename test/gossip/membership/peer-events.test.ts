import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberRecord } from "../../../src/model/member.ts";
import type { Head } from "../../../src/wire/heads.ts";
import { NORTH } from "../test-core.ts";
import { PeerScene } from "./peer-scene.ts";
import { WALL_MS } from "./timed-context.ts";

const END_SILENT = "end other: No message for too long";

/** West has an open session, and is suspect for 1.5 s. */
function withFailedHost(scene = new PeerScene()): PeerScene {
  scene.connect();
  scene.west.hostFailed("down", new Set(), 0);
  scene.after();
  return scene;
}

function headOf(beacon: bigint): Head {
  return { mark: { epoch: 1n, nonce: "", seq: 1n, beacon }, instanceUid: "uid" } as Head;
}

test("Peer prefers announced values to restored ones, and dials only permitted addresses", () => {
  const scene = new PeerScene({ trustedFromMs: 7 });
  const { west } = scene;
  const north = scene.membership.getOrAdd(NORTH);
  assert.deepEqual([west.instanceUid, west.trustedFromMs, west.isMissing], ["uid-of-west", 7, true]);
  assert.deepEqual([north.instanceUid, north.cause, north.isMissing], [undefined, "No contact yet", false]);
  scene.connect();
  west.setRecord({
    state: "left",
    region: "eu",
    addresses: ["denied:1", "new:1"],
  } as unknown as MemberRecord);
  assert.deepEqual(
    [west.instanceUid, west.region, west.isMissing, west.dialer.addresses],
    ["uid", "eu", false, ["new:1", "west:7300"]],
  );
  assert.match(`${west.state}: ${west.cause}`, /^left: It announced/);
});

test("Peer reserves its id for a minute, and forgets a duplicate id when the cluster is rebuilt", () => {
  const { west, context } = new PeerScene();
  west.onIndirectSignOfLife("nonce");
  assert.deepEqual([west.isOwnedByOther("b"), west.lastHeardMs], [false, undefined]);
  context.advance(1_000);
  west.onIndirectSignOfLife("nonce", "a");
  context.advance(59_999);
  assert.deepEqual([west.isOwnedByOther("a"), west.isOwnedByOther("b")], [false, true]);
  context.advance(1);
  assert.equal(west.isOwnedByOther("b"), false);
  west.refusals.add("DuplicateClusterId", "", 0);
  west.recordAlive("a");
  assert.equal(west.refusals.latest.size, 1);
  west.recordAlive("b");
  assert.equal(west.refusals.latest.size, 0);
});

for (const isMesh of [true, false])
  test(`Peer.receiveRelayedHead takes only a newer head as a sign of life, ${isMesh ? "in" : "without"} a full mesh`, () => {
    const scene = new PeerScene();
    scene.wantedSessions.isMesh = isMesh;
    const receive = (beacon: bigint) => {
      scene.west.receiveRelayedHead(headOf(beacon));
      return scene.after();
    };
    assert.deepEqual([2n, 2n, 1n, 3n].flatMap(receive), ["unknown", "unknown", "unknown", "relayed"]);
    assert.deepEqual(scene.after(45_000), ["relayed", "probe"]);
    assert.deepEqual(scene.after(3_000), ["unreachable", "probe suspect", "dial", "report loss", "recount"]);
    scene.west.forgetRelayedHead();
    assert.deepEqual(receive(1n), isMesh ? ["unreachable"] : ["unreachable", "schedule probe"]);
    assert.deepEqual(receive(2n), ["unreachable", "schedule probe"]);
  });

test("Peer is connected through another replica, and is probed when that loses it", () => {
  const scene = new PeerScene();
  const { west } = scene;
  scene.after(30_000);
  scene.isReplicaConnected = true;
  west.replicaConnectionChanged(true);
  assert.deepEqual([...scene.after(1_000), west.sinceMs], ["connected", WALL_MS + 30_000]);
  assert.match(west.cause, /^Connected to another replica/);
  scene.isReplicaConnected = false;
  west.replicaConnectionChanged(false);
  west.reportedLost();
  assert.deepEqual([...scene.after(), west.sessions.heardByAnyReplicaMs], ["relayed", "probe", 27_000]);
  assert.match(west.cause, /^No direct connection, and another replica/);
  west.onIndirectSignOfLife("nonce");
  west.reportedLost();
  assert.match(west.cause, /other clusters report/);
  assert.equal(scene.after(1_500)[0], "suspect");
  scene.isReplicaConnected = true;
  scene.connect();
  assert.deepEqual([west.cause, scene.reportsToReplicas], ["Connected directly", 1]);
});

test("Peer gives another replica 1.5 s more to detect a failed host", () => {
  for (const [ms, state] of [
    [2_999, "suspect"],
    [3_000, "unreachable"],
  ] as const) {
    const scene = withFailedHost();
    scene.isReplicaConnected = true;
    scene.west.replicaConnectionChanged(true);
    assert.equal(scene.after(ms)[0], "connected");
    scene.isReplicaConnected = false;
    scene.west.replicaConnectionChanged(false);
    assert.equal(scene.west.state, state);
  }
});

test("Peer dials a failed host at once and every 250 ms, if it may", () => {
  for (const dial of [["dial"], []]) {
    const scene = new PeerScene();
    scene.mayDial = dial.length > 0;
    scene.connect();
    scene.west.hostFailed("down", new Set(), 0);
    assert.deepEqual(scene.after(249), ["suspect", ...dial, "probe suspect"]);
    scene.west.policyChanged();
    assert.deepEqual(scene.after(251), ["suspect", ...dial, ...dial]);
    scene.west.hostCheckAnswered();
    assert.deepEqual(scene.after(5_000), ["connected"]);
  }
  assert.deepEqual(withFailedHost(new PeerScene({ addresses: [] })).after(250), ["suspect", END_SILENT]);
});

test("Peer ends an early suspicion at a new connection only if it has an open session", () => {
  const direct = withFailedHost();
  direct.connect({ phase: "hello" });
  assert.deepEqual(direct.after(), ["connected"]);
  const scene = new PeerScene();
  scene.west.onIndirectSignOfLife("nonce");
  scene.west.lostByRelays("lost", 100);
  scene.after();
  const session = scene.connect({ phase: "hello", lastFrameMs: 1_000 });
  assert.deepEqual(scene.after(1_000), ["suspect"], "the handshake postpones the verdict and the dials");
  scene.west.sessionEnded(session, false, "reset");
  assert.deepEqual([...scene.after(499), scene.west.dialer.hasFailed], ["suspect", true]);
  assert.equal(scene.after(1)[0], "unreachable");
});

test("Peer stays unknown during a handshake, but not restarting", () => {
  const scene = new PeerScene();
  scene.connect({ phase: "hello" });
  assert.deepEqual(scene.after(31_000), ["unknown"]);
  scene.west.restartAnnouncedToReplica();
  assert.deepEqual([...scene.after(59_999), scene.west.isRestarting], ["restarting", true]);
  scene.west.sessions.bulkStreamRefused(scene.context.nowMs);
  assert.deepEqual(scene.after(1), ["restarting", "probe"]);
});

test("Peer ignores the silence, restart or end of one session while another works", () => {
  const scene = new PeerScene();
  const { west } = scene;
  const [first, second, last] = [scene.connect(), scene.connect(), scene.connect()];
  west.sessionSilent(first);
  west.restartAnnounced(first, 1_000);
  west.restartAnnouncedToReplica();
  west.sessionEndedByPeer(first, "ended");
  west.sessionEnded(first, true, "ended");
  west.sessions.expectEnd(second);
  west.sessionEnded(second, true, "ended");
  assert.deepEqual([...scene.after(5_000), west.dialer.hasFailed], ["connected", END_SILENT, false]);
  west.sessionEndedByPeer(last, "ended");
  assert.deepEqual(scene.after(), ["connected", "dial", "probe"]);
  west.sessionEndedByPeer(last, "ended");
  west.sessionEnded(last, true, "ended");
  assert.deepEqual(scene.after(), ["connected"]);
});

test("Peer probes once when all sessions are silent, and ends them when a relay reaches it", () => {
  const scene = new PeerScene();
  const { west } = scene;
  const sessions = [scene.connect({ silentAtMs: 9_000 }), scene.connect()];
  scene.after(3_000);
  west.sessionSilent(sessions[0]!);
  west.sessionSilent(sessions[0]!);
  west.hostCheckAnswered();
  assert.deepEqual(
    [...scene.after(), west.isAwaited, west.isDirectlyConnected],
    ["connected", "dial", "probe", false, false],
  );
  west.sessionSilent(sessions[1]!);
  assert.deepEqual(scene.after(), ["connected", END_SILENT]);
  west.onIndirectSignOfLife("nonce");
  assert.deepEqual(scene.after(), ["relayed", ...sessions.map(() => `end other: ${west.cause}`)]);
});

test("Peer.probeEnded suspects a peer only if nothing is pending, and it could be dialed", () => {
  for (const pending of ["dial", "probe", "handshake", "its own dial", "nothing"]) {
    const scene = new PeerScene(pending === "its own dial" ? { addresses: [] } : {});
    scene.mayDial = pending === "dial";
    scene.isProbing = pending === "probe";
    if (pending === "handshake") scene.connect({ phase: "hello" });
    scene.west.sessionEnded(scene.connect(), true, "reset");
    assert.equal(scene.west.state, pending === "nothing" ? "suspect" : "connected", pending);
  }
});

test("Peer dials when a policy allows it, and forgets its dials at a new session", () => {
  const scene = new PeerScene();
  const { west } = scene;
  scene.isSessionWanted = true;
  west.policyChanged();
  assert.deepEqual(scene.after(100), ["unknown", "dial"]);
  west.dialer.recordFailure();
  const session = scene.connect({ phase: "hello" });
  assert.equal(west.dialer.hasFailed, false);
  west.dialer.recordFailure();
  west.sessionOpened(session);
  assert.deepEqual([...scene.after(), west.dialer.hasFailed], ["connected", "cancel dial", false]);
});

test("Peer.resetAfterPause resets its sessions, and postpones the verdict", () => {
  const scene = withFailedHost();
  scene.mayDial = false;
  scene.west.resetAfterPause(1_000);
  assert.deepEqual(scene.after(2_499), ["suspect", "reset session"]);
  assert.deepEqual(scene.after(1), ["unreachable", "end other: down", "report loss", "recount"]);
});
