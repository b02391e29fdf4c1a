import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProbeRequest } from "../../../src/wire/frames.ts";
import {
  advanceAlive,
  connectWestAndNorth,
  SOUTH,
  signedReply,
  statesOf,
  unsignedReply,
} from "../scenarios.ts";
import { NORTH, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

const STEP_MS = 250;

/** East reaches west only through north, and has had no sign of life of west for 10 s. */
function relayWest(options: TestCoreOptions = {}) {
  const { east, west, north } = connectWestAndNorth(options);
  west.fail();
  north.send(signedReply(north.receivedOf("probeRequest")[0]!.nonce));
  advanceAlive(east, [north], 10_000);
  north.received();
  /** Lets north answer each probe at once for 5 s. @param heardAtMs when north last received a frame of west */
  const answerFor5s = (heardAtMs: number | undefined, others: readonly TestPeer[] = []): void => {
    for (let passedMs = 0; passedMs < 5_000; passedMs += STEP_MS) {
      const heardMsAgo = heardAtMs === undefined ? undefined : east.nowMs - heardAtMs;
      for (const { nonce } of north.receivedOf("probeRequest")) north.send(unsignedReply(nonce, heardMsAgo));
      advanceAlive(east, [north, ...others], STEP_MS);
    }
  };
  return { east, north, answerFor5s };
}

function missWest(from: TestPeer, changes: Partial<ProbeRequest> = {}): void {
  from.send({
    kind: "probeRequest",
    nonce: new Uint8Array(16),
    target: WEST,
    asker: NORTH,
    hops: 0,
    ...changes,
  });
}

test("RelayChecks finds a peer unreachable whose relay misses it and has no session with it", () => {
  const { east, north, answerFor5s } = relayWest();
  missWest(north);
  answerFor5s(9_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed", "suspect", "unreachable"]);
  assert.equal(east.member(WEST).cause, "No direct connection, and north has lost its connection");
});

test("RelayChecks ends at a signed answer", () => {
  const { east, north } = relayWest();
  missWest(north);
  north.send(signedReply(north.receivedOf("probeRequest")[0]!.nonce));
  advanceAlive(east, [north], 5_000);
  assert.deepEqual(north.receivedOf("probeRequest"), []);
});

test("RelayChecks ignores a reporter that never had a session with the peer", () => {
  const { east, north, answerFor5s } = relayWest();
  missWest(north);
  answerFor5s(undefined);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks ignores a reporter that lost its session long before the peer's last sign of life", () => {
  const { east, north, answerFor5s } = relayWest();
  missWest(north);
  answerFor5s(-60_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks ends if the reporter receives another frame of the peer, such as the announcement of a restart", () => {
  const { east, north, answerFor5s } = relayWest();
  missWest(north);
  advanceAlive(east, [north], 1_000);
  answerFor5s(east.nowMs);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks waits while a relay answers late, because that relay still has a session with the peer", () => {
  const { east, north } = relayWest();
  missWest(north);
  for (let round = 0; round < 8; round += 1) {
    const requests = north.receivedOf("probeRequest");
    advanceAlive(east, [north], 1_000);
    for (const { nonce } of requests) north.send(unsignedReply(nonce, east.nowMs - 9_000));
  }
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks waits for all relays", () => {
  const { east, north, answerFor5s } = relayWest();
  const south = east.accept(SOUTH).greet();
  missWest(north);
  answerFor5s(9_000, [south]);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks waits while a relay receives frames of the peer, even if it is too busy to pass probes on", () => {
  const { east, north } = relayWest();
  const south = east.accept(SOUTH).greet();
  missWest(north);
  for (let passedMs = 0; passedMs < 5_000; passedMs += STEP_MS) {
    for (const { nonce } of north.receivedOf("probeRequest"))
      north.send(unsignedReply(nonce, east.nowMs - 9_000));
    for (const { nonce } of south.receivedOf("probeRequest")) south.send(unsignedReply(nonce, 500));
    advanceAlive(east, [north, south], STEP_MS);
  }
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("RelayChecks is not started by forwarded probes, or by those of another relay check", () => {
  const { north } = relayWest();
  missWest(north, { asker: SOUTH });
  missWest(north, { hops: 8 });
  assert.deepEqual(north.receivedOf("probeRequest"), []);
});

test("RelayChecks limits the checks that one cluster can start", () => {
  const { north } = relayWest({ limits: { failureReportsBurst: 2 } });
  const probeCounts = Array.from({ length: 3 }, () => {
    missWest(north);
    const requests = north.receivedOf("probeRequest");
    for (const { nonce } of requests) north.send(signedReply(nonce));
    return requests.length;
  });
  assert.deepEqual(probeCounts, [1, 1, 0]);
});
