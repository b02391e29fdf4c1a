import assert from "node:assert/strict";
import { test } from "node:test";
import { isIsolated } from "../../../src/gossip/membership/isolation.ts";
import { LocalHealth } from "../../../src/gossip/membership/local-health.ts";
import { PeerTimeouts } from "../../../src/gossip/membership/peer-timeouts.ts";
import type { WantedSessions } from "../../../src/gossip/overlay/wanted-sessions.ts";
import { restoredWest, SOUTH } from "../scenarios.ts";
import { EAST, NORTH, WEST } from "../test-core.ts";
import { PeerScene } from "./peer-scene.ts";

/** South has left, and north has no address. */
function withThreePeers(): PeerScene {
  const scene = new PeerScene({ region: "us" });
  for (const cluster of [SOUTH, EAST]) scene.membership.restore(restoredWest("left", { cluster }));
  scene.membership.getOrAdd(NORTH);
  return scene;
}

test("Membership counts, chooses and misses only active members", () => {
  const scene = withThreePeers();
  const { membership } = scene;
  scene.connect({ rttMs: 7 });
  scene.after(30_000);
  assert.deepEqual(
    membership.peers.map(({ cluster }) => cluster),
    [NORTH, SOUTH, WEST],
  );
  assert.deepEqual(
    [membership.count, membership.directlyConnected, isIsolated(membership.all)],
    [3, [WEST], false],
  );
  assert.deepEqual(membership.candidates, [
    { cluster: WEST, region: "us", rttMs: 7, isDialable: true, isUnreachable: false },
    { cluster: NORTH, region: "", rttMs: undefined, isDialable: false, isUnreachable: true },
  ]);
  const missed = (...wanted: readonly string[]) => membership.countDisconnected(new Set(wanted) as never);
  assert.deepEqual([missed(WEST, SOUTH), missed(NORTH)], [0, 1]);
});

test("Membership.forget stops the timers and dials of a peer", () => {
  const scene = withThreePeers();
  scene.connect();
  scene.west.hostFailed("", new Set(), 0);
  scene.after();
  for (const cluster of [WEST, WEST, SOUTH, NORTH]) scene.membership.forget(cluster);
  assert.deepEqual([scene.membership.count, scene.membership.peers], [1, []]);
  assert.deepEqual(scene.after(60_000), ["suspect", "cancel dial"]);
});

test("Membership.ackedByAll is the oldest version that an active peer holds", () => {
  const { membership, west } = withThreePeers();
  west.acked = { epoch: 1n, seq: 5n };
  const least = [undefined, 4n, 6n].map((seq) => {
    membership.getOrAdd(NORTH).acked = seq ? { epoch: 1n, seq } : undefined;
    return membership.ackedByAll?.seq;
  });
  assert.deepEqual(least, [undefined, 4n, 5n]);
});

test("Membership.hasRoomFor admits only known and pinned clusters at the limit", () => {
  const { membership, policies } = new PeerScene({}, { members: 2 });
  policies.set(SOUTH, { pinned: true });
  assert.deepEqual(
    [WEST, SOUTH, NORTH].map((cluster) => membership.hasRoomFor(cluster)),
    [true, true, false],
  );
});

test("Membership.stateChanged ends even the handshake of a revoked peer, and reports the change", () => {
  const scene = new PeerScene();
  scene.connect({ phase: "hello" });
  scene.policies.set(WEST, { revoked: true });
  scene.west.policyChanged();
  const cause = "Revoked by spec.revoked of its ClusterSetMember";
  assert.deepEqual(scene.after(), ["revoked", `end notAdmitted: ${cause}`]);
  assert.deepEqual(scene.context.outbox.take(), [
    { kind: "peerState", cluster: WEST, from: "unknown", to: "revoked", cause },
    { kind: "membersChanged" },
  ]);
  assert.deepEqual([scene.membership.count, scene.membership.revision], [1, 1]);
});

test("PeerTimeouts.unknownMs leaves time for relayed heads without a full mesh", () => {
  const { context, membership } = new PeerScene();
  const unknownMs = (isMesh: boolean) =>
    new PeerTimeouts(context, new LocalHealth(), membership, { isMesh } as WantedSessions).unknownMs;
  assert.deepEqual([true, false].map(unknownMs), [30_000, 45_000]);
});
