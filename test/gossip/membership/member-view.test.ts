import assert from "node:assert/strict";
import { test } from "node:test";
import { type PeerViewParts, viewOfPeer } from "../../../src/gossip/membership/member-view.ts";
import type { MemberView } from "../../../src/model/member.ts";
import { connectWestAndNorth } from "../scenarios.ts";
import { EAST, WEST } from "../test-core.ts";
import { PeerScene } from "./peer-scene.ts";
import { WALL_MS } from "./timed-context.ts";

function viewOf({ west, store, context }: PeerScene, epoch?: bigint, lagMs = 0): MemberView {
  const parts = {
    store,
    ownLog: { flushes: { newest: epoch && { epoch, seq: 9n }, lagMs: () => lagMs } },
    logs: { signerNotAfterMs: () => undefined },
    apiOutages: { isReportedBy: () => false },
    otherTeams: { relayedOn: () => [] },
  };
  return viewOfPeer(west, parts as unknown as PeerViewParts, context.at);
}

test("viewOfPeer omits what is not known of a peer without contact", () => {
  const view = viewOf(new PeerScene(), undefined, 500);
  assert.partialDeepStrictEqual(view, {
    self: false,
    lagMs: 0,
    cause: "No contact since this daemon started",
  });
  assert.deepEqual(
    Object.entries(view).filter(([, value]) => value === undefined || Number.isNaN(value)),
    [],
  );
});

test("viewOfPeer describes the newest session, and a failed dial only without one", () => {
  const scene = new PeerScene();
  scene.west.dialer.dialAll();
  scene.west.dialer.failed(1, "refused");
  assert.equal(viewOf(scene).dialProblem?.message, "refused");
  scene.after(1_000);
  scene.connect();
  scene.connect({ ownLogRefusal: { reason: "tooLarge", message: "full" } });
  const heldOf = (log: object) => {
    assert.deepEqual(log, { origin: EAST, scope: "" });
    return { mark: { epoch: 1n, seq: 7n } };
  };
  scene.connect({ rttMs: 5, openSinceMs: 1_000, peer: { notAfterMs: 8 }, heldOf });
  scene.after(300);
  const view = viewOf(scene, 1n, 200);
  assert.partialDeepStrictEqual(view, {
    rttMs: 5,
    lastHeardMs: WALL_MS + 1_000,
    sessionOpenedMs: WALL_MS + 1_000,
    sentSeq: 9n,
    ackedSeq: 7n,
    lagMs: 200,
    certificateNotAfterMs: 8,
  });
  assert.match(view.changesRefused ?? "", /^Cluster west refuses .* tooLarge: "full"$/);
  const { ackedSeq, lagMs, dialProblem } = viewOf(scene, 2n, 900);
  assert.deepEqual([ackedSeq, lagMs, dialProblem], [undefined, 300, undefined]);
});

test("viewOfPeer has the head of a stored log, with its proof", () => {
  const { east, log } = connectWestAndNorth();
  assert.partialDeepStrictEqual(east.member(WEST), {
    head: { seq: log.mark.seq },
    trustedFromMs: 0,
    proof: east.store.proofOf(WEST),
  });
});
