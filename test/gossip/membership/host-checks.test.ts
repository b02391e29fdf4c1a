import assert from "node:assert/strict";
import { test } from "node:test";
import type { Delivery } from "../../../src/gossip/context/transport.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import type { Heartbeat } from "../../../src/wire/frames.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { signReport } from "../reports.ts";
import { advanceAlive, connectWestAndNorth, SOUTH, signedReply, statesOf } from "../scenarios.ts";
import { type TestCore, type TestCoreOptions, type TestPeer, WEST } from "../test-core.ts";

/** Connects east to west and three others. West's next heartbeat is late after 1.35 s, and west is silent after 3 s. */
function connect(delivery: Delivery, options: TestCoreOptions = {}) {
  const { east, west, north, log } = connectWestAndNorth(options);
  const others = [north, ...[SOUTH, parseClusterId("centre")].map((id) => east.accept(id).greet())];
  west.sendHeartbeat(1n);
  east.deliveries.set(west.link, delivery);
  return { east, west, north, others, log, advance: (ms: number) => advanceAlive(east, others, ms) };
}

function report(from: TestPeer, reporter = from.cluster): void {
  from.send({
    kind: "losses",
    losses: [signReport("losses", testIdentity(reporter), WEST, { epoch: 1n, beacon: 1n })],
  });
}

test("HostChecks reports a host that acknowledges nothing, and suspects it after reports from three clusters", () => {
  const { east, north, others, advance } = connect("retransmitting");
  advance(2_000);
  assert.equal(north.receivedOf("losses").length, 1);
  for (const { cluster } of others) report(north, cluster);
  report(north);
  report(others[1]!);
  assert.deepEqual(statesOf(east), ["connected"]);
  report(others[2]!);
  advance(500);
  assert.deepEqual(statesOf(east), ["connected", "suspect", "unreachable"]);
});

for (const delivery of ["acknowledged", "pending", "unknown"] as const) {
  test(`HostChecks keeps the usual timeouts despite reports if the delivery is ${delivery}`, () => {
    const { east, north, others, advance } = connect(delivery);
    advance(1_500);
    for (const other of others) report(other);
    advance(2_500);
    assert.deepEqual(statesOf(east), ["connected"]);
    assert.equal(north.receivedOf("losses").length, 0);
    advance(15_000);
    assert.equal(east.member(WEST).verdict, "unreachable");
  });
}

test("HostChecks ends at a signed answer through a relay, and keeps the session", () => {
  const { east, west, north, others, advance } = connect("retransmitting");
  advance(1_500);
  for (const other of others) report(other);
  north.send(signedReply(north.receivedOf("probeRequest")[0]!.nonce));
  advance(1_250);
  assert.deepEqual(statesOf(east), ["connected"]);
  assert.ok(!east.closed.has(west.link));
});

for (const [cause, probesSoon] of [
  ["the network", 0],
  ["the peer", 1],
] as const) {
  test(`HostChecks skips a peer for ${probesSoon ? "seconds" : "minutes"} if ${cause} often delays heartbeats`, () => {
    const { west, advance } = connect("pending");
    const countProbes = (): number => {
      advance(1_500);
      west.sendHeartbeat(1n);
      if (cause === "the network") west.sendHeartbeat(1n);
      return west.receivedOf("probeRequest").length;
    };
    const probesAfterPunctual = (seconds: number): number => {
      for (let left = seconds; left > 0; left -= 1) {
        advance(1_000);
        west.sendHeartbeat(1n);
      }
      return countProbes();
    };
    assert.deepEqual(Array.from({ length: 4 }, countProbes), [1, 1, 1, 0]);
    assert.equal(probesAfterPunctual(10), probesSoon);
    assert.equal(probesAfterPunctual(180), 1);
  });
}

test("HostChecks limits the probes that the reports of one cluster can cause", () => {
  const { west, north, advance } = connect("acknowledged", { limits: { failureReportsBurst: 2 } });
  for (let count = 0; count < 5; count += 1) {
    advance(750);
    report(north);
    west.sendHeartbeat(1n);
  }
  assert.equal(west.receivedOf("probeRequest").length, 2);
});

const OVERLAY = { limits: { meshMax: 2, meshAgain: 2 } };

/** Lets a peer echo two heartbeats: the first after a round trip of 100 ms, and the second after `rttMs`. */
function echoTwice(east: TestCore, peer: TestPeer, all: readonly TestPeer[], rttMs: number): void {
  for (const waitMs of [100, rttMs]) {
    peer.received();
    let sent: Heartbeat | undefined;
    while (sent === undefined) {
      for (const each of all) each.sendHeartbeat(1n);
      east.advance(50);
      [sent] = peer.receivedOf("heartbeat");
    }
    east.advance(waitMs);
    peer.send({ ...sent, echo: sent.number, echoAgeUs: 0, intervalMs: 1_000 });
  }
}

for (const [what, delayedIndexes, probeCount] of [
  ["one other session", [1], 1],
  ["the session with the peer", [0], 0],
  ["half of the sessions", [1, 2], 0],
] as const) {
  test(`HostChecks in an overlay starts ${probeCount ? "a" : "no"} check if packets are lost on ${what}`, () => {
    const { east, west, others, advance } = connect("retransmitting", OVERLAY);
    const all = [west, ...others];
    for (const index of delayedIndexes) echoTwice(east, all[index]!, all, 400);
    advance(1_500);
    assert.equal(west.receivedOf("probeRequest").length, probeCount);
  });
}

test("HostChecks in an overlay ends a suspicion when the peer refutes the reports, and keeps the session", () => {
  const { east, west, north, others, log, advance } = connect("retransmitting", OVERLAY);
  advance(2_000);
  assert.deepEqual(
    north.received().flatMap((frame) => ("losses" in frame ? frame.kind : [])),
    ["failedHosts"],
  );
  const losses = others.map(({ cluster }) =>
    signReport("failedHosts", testIdentity(cluster), WEST, log.mark),
  );
  north.send({ kind: "failedHosts", losses });
  log.beacon += 1n;
  north.send({ kind: "heads", heads: [log.signed()] });
  advance(750);
  assert.deepEqual(statesOf(east), ["connected", "suspect", "connected"]);
  assert.ok(!east.closed.has(west.link));
});

test("HostChecks in an overlay checks a peer on a lossy path once three others have found it unreachable", () => {
  const { east, west, north, others, log, advance } = connect("retransmitting", OVERLAY);
  echoTwice(east, west, [west, ...others], 400);
  advance(1_000);
  for (const kind of ["failedHosts", "losses"] as const) {
    assert.deepEqual(west.receivedOf("probeRequest"), []);
    north.send({
      kind,
      losses: others.map(({ cluster }) => signReport(kind, testIdentity(cluster), WEST, log.mark)),
    });
  }
  advance(1_750);
  assert.equal(east.member(WEST).verdict, "unreachable");
});
