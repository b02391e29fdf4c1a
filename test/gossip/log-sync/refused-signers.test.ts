import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutPast } from "../../../src/model/member.ts";
import { memberProblems } from "../../../src/problems/peer-problems.ts";
import type { OwnIdentity, Verifier } from "../../../src/trust/identity.ts";
import { equalBytes } from "../../../src/wire/binary.ts";
import { testIdentity, testVerifier } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import { advanceAlive, connectWestAndNorth, timeUntil } from "../scenarios.ts";
import { EAST, NORTH, TestCore, TestPeer, WEST } from "../test-core.ts";

const UNTRUSTED = testIdentity(WEST, 9);
const EXPIRED = testIdentity(WEST, 2, { notBeforeMs: 0, notAfterMs: 1 });
const verifier: Verifier = {
  identify: (leaf, ...rest) =>
    equalBytes(leaf, UNTRUSTED.leaf)
      ? { kind: "refused", reason: "UntrustedAuthority", message: "Not trusted" }
      : testVerifier.identify(leaf, ...rest),
};

/** Sends a change of west that is signed with the certificate. */
function sendChange(sender: TestPeer, identity: OwnIdentity): void {
  const log = new Origin(WEST, { identity }).flush().export({ "shop/cart": 2 });
  sender.send({ kind: "trust", certificates: [identity] }, log.snapshot());
}

function receiveChange(sender: "west" | "north", identity: OwnIdentity) {
  const clusters = connectWestAndNorth({ verifier });
  const { east, west, north } = clusters;
  east.advance(10);
  sendChange(clusters[sender], identity);
  advanceAlive(east, [west, north], 1_500);
  return clusters;
}

function codesOf({ core, nowMs }: TestCore, cluster = WEST): readonly string[] {
  const members = core.members().map(withoutPast);
  const member = members.find((each) => each.cluster === cluster)!;
  return memberProblems(member, { members, nowMs }).map(({ code }) => code);
}

for (const [code, identity, remedy] of [
  ["UntrustedAuthority", UNTRUSTED, /join --replace/],
  ["CertificateExpired", EXPIRED, /Renew/],
] as const)
  test(`a peer whose own head is refused as ${code} receives the remedy, and becomes unreachable`, () => {
    const { east, west } = receiveChange("west", identity);
    const [goAway] = west.receivedOf("goAway");
    assert.equal(goAway?.reason, "certificate");
    assert.match(goAway.message, remedy);
    timeUntil(east, "unreachable");
    assert.ok(east.nowMs < 20_000);
    assert.deepEqual(codesOf(east), ["PeerSilent", code]);
  });

test("a relayed head with a refused certificate ends no session", () => {
  for (const identity of [UNTRUSTED, EXPIRED]) {
    const { east } = receiveChange("north", identity);
    assert.equal(east.closed.size, 0);
    assert.deepEqual(codesOf(east, NORTH), []);
  }
});

test("a refused head of this cluster does not end the session between its replicas", () => {
  const east = new TestCore({ isLeader: false, isReady: false });
  const leader = east.accept(EAST, "r2").greet({ instanceUid: "uid-1" });
  const identity = testIdentity(EAST, 2, { notBeforeMs: 0, notAfterMs: 1 });
  east.advance(10);
  leader.send({ kind: "trust", certificates: [identity] }, new Origin(EAST, { identity }).flush().snapshot());
  advanceAlive(east, [leader], 1_500);
  assert.equal(east.store.logOf(EAST), undefined);
  assert.deepEqual([leader.receivedOf("goAway"), east.closed.size], [[], 0]);
});

test("a renewal ends no session, and is reported if it is too early for this cluster's clock", () => {
  for (const [notBeforeMs, codes] of [
    [0, []],
    [3_000, ["CertificateNotYetValid"]],
  ] as const) {
    const { east } = receiveChange("west", testIdentity(WEST, 2, { notBeforeMs, notAfterMs: 60_000 }));
    assert.equal(east.closed.size, 0);
    assert.deepEqual(codesOf(east), codes);
  }
});

test("a session that tls.expiredSessions keeps stays open, and its refused changes are reported", () => {
  const east = new TestCore();
  const west = new TestPeer(east, east.core.newLink(), WEST, "r1");
  const peer = { ...west.linkPeer(), notAfterMs: 1 };
  east.handle({ kind: "accepted", link: west.link, peer, channel: "session" });
  west.greet();
  east.advance(10);
  sendChange(west, EXPIRED);
  advanceAlive(east, [west], 1_500);
  assert.equal(east.closed.size, 0);
  assert.deepEqual(codesOf(east), ["CertificateExpired"]);
});

test("a new session that begins with a refused head is reported at once, and ended later", () => {
  const { east, west } = connectWestAndNorth({ verifier });
  sendChange(west, UNTRUSTED);
  east.advance(500);
  assert.deepEqual(codesOf(east), ["UntrustedAuthority"]);
  assert.equal(east.closed.size, 0);
});

test("a harmless refusal does not hide why the log of a connected peer is frozen", () => {
  const { east, west } = connectWestAndNorth({ policies: new Map([[WEST, { minEpoch: 2n }]]) });
  const relayed = new Origin(NORTH, { identity: testIdentity(NORTH, 2) });
  west.send({ kind: "heads", heads: [relayed.signed()] });
  assert.equal(east.member(WEST).lastRefusal?.reason, "CertificateUnknown");
  assert.deepEqual(codesOf(east), ["EpochTooLow"]);
});
