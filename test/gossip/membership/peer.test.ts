import assert from "node:assert/strict";
import { test } from "node:test";
import { advanceAlive, delayHeartbeats, failDials, restoredWest, timeUntil } from "../scenarios.ts";
import { NORTH, TestCore, WEST } from "../test-core.ts";

test("Peer.sinceMs stays the same for a peer that is unreachable before and after a restart", () => {
  const east = new TestCore({ restoredMembers: [restoredWest("unreachable")] });
  assert.equal(timeUntil(east, "unreachable"), 30_000);
  assert.equal(east.member(WEST).sinceMs, -5_000);
});

test("Peer dials a suspect peer again and again if its path loses packets", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  delayHeartbeats(east, west);
  timeUntil(east, "suspect");
  for (let attempt = 0; attempt < 3; attempt += 1) {
    failDials(east);
    east.advance(250);
    assert.equal(east.dials.length, 1);
  }
});

test("Peer becomes unreachable although it is dialed again and again, if it refuses each new session", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  delayHeartbeats(east, west);
  west.fail();
  for (let passedMs = 0; passedMs < 12_000; passedMs += 50) {
    if (east.dials.length > 0) east.answerDial(WEST).fail();
    east.dials.length = 0;
    east.advance(50);
  }
  assert.equal(east.member(WEST).verdict, "unreachable");
});

test("Peer closes a silent session on a path that loses packets, if only the peer can dial", () => {
  const east = new TestCore();
  const west = east.accept(WEST);
  west.greet({ member: { ...west.hello().member, addresses: [] } });
  delayHeartbeats(east, west);
  timeUntil(east, "suspect");
  east.advance(250);
  assert.ok(east.closed.has(west.link));
  assert.equal(east.member(WEST).verdict, "suspect");
});

for (const reason of ["other", "duplicateSession"] as const)
  test(`Peer that ends a session with the reason ${reason} gets the whole suspicion timeout after the probes`, () => {
    const [ended, broken] = [new TestCore(), new TestCore()];
    ended.accept(WEST).greet().send({ kind: "goAway", reason, message: "", withinMs: 0, retryAfterMs: 0 });
    broken.accept(WEST).greet().fail();
    assert.equal(timeUntil(broken, "unreachable"), 1_500);
    assert.equal(timeUntil(ended, "unreachable"), 3_000);
  });

test("Peer.isAwaited delays the answer to a probe, so that the asker does not give up the peer first", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  delayHeartbeats(east, west);
  const north = east.accept(NORTH).greet();
  west.fail();
  north.send({ kind: "probeRequest", nonce: new Uint8Array(16), target: WEST, asker: NORTH, hops: 8 });
  advanceAlive(east, [north], 1_000);
  assert.equal(north.receivedOf("probeReply").length, 0);
  advanceAlive(east, [north], 250);
  assert.equal(north.receivedOf("probeReply").length, 1);
});
