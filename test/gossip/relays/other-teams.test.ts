import assert from "node:assert/strict";
import { test } from "node:test";
import type { TopologyPreset } from "../../../src/gossip/overlay/topology.ts";
import type { MemberPolicy } from "../../../src/model/member.ts";
import type { Verifier } from "../../../src/trust/identity.ts";
import { equalBytes } from "../../../src/wire/binary.ts";
import { testIdentity, testVerifier } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import { advanceAlive, SOUTH } from "../scenarios.ts";
import { EAST, NORTH, TestCore, WEST } from "../test-core.ts";

const TEAM: TopologyPreset = { kind: "auto", hubs: [NORTH] };

/** North relays the head of south, whose CA east does not trust. */
function relayUntrusted(topology: TopologyPreset, policy: Partial<MemberPolicy> = {}) {
  const identity = testIdentity(SOUTH);
  const verifier: Verifier = {
    identify: (leaf, ...rest) =>
      equalBytes(leaf, identity.leaf)
        ? { kind: "refused", reason: "UntrustedAuthority", message: "Not trusted" }
        : testVerifier.identify(leaf, ...rest),
  };
  const east = new TestCore({ verifier, topology, policies: new Map([[SOUTH, policy]]) });
  const north = east.accept(NORTH);
  const log = new Origin(SOUTH).export({ "shop/cart": 1 });
  north.greet({ held: [log.held] });
  /** Announces south's log, and sends its head again. @returns whether east has requested the head */
  const relay = (): boolean => {
    north.send({ kind: "ack", held: [log.held] });
    advanceAlive(east, [north], 7_000);
    const isRequested = north.receivedOf("want").some(({ heads }) => heads[0]?.origin === SOUTH);
    north.send({ kind: "trust", certificates: [identity] }, { kind: "heads", heads: [log.signed()] });
    north.received();
    return isRequested;
  };
  assert.equal(relay(), true);
  const report = () => [east.member(NORTH).lastRefusal?.reason, east.member(NORTH).otherTeams];
  return { east, north, relay, report };
}

test("in a team, the relayed head of another team is no refusal, and is requested again only when the CAs change", () => {
  const { east, relay, report } = relayUntrusted(TEAM);
  assert.equal(relay(), false);
  assert.deepEqual(report(), [undefined, [SOUTH]]);
  east.handle({ kind: "trustChanged" });
  assert.deepEqual([relay(), relay()], [true, false]);
});

const REFUSED: readonly (readonly [string, TopologyPreset, Partial<MemberPolicy>?])[] = [
  ["a cluster with the default settings", { kind: "auto" }],
  ["a cluster with the topology mesh", { ...TEAM, kind: "mesh" }],
  ["a cluster with the topology hubs", { kind: "hubs", hubs: [NORTH] }],
  ["a cluster that names itself as a hub", { kind: "auto", hubs: [NORTH, EAST] }],
  ["a team that has not joined this one of its centres", { kind: "auto", hubs: [NORTH, SOUTH] }],
  ["a team whose ClusterSetMember has another CA for that cluster", TEAM, { hasTrustBundle: true }],
];

for (const [where, topology, policy] of REFUSED)
  test(`the relayed head of an untrusted cluster is a refusal in ${where}`, () => {
    const { relay, report } = relayUntrusted(topology, policy);
    assert.equal(relay(), true);
    assert.deepEqual(report(), ["CertificateUnknown", undefined]);
  });

test("the refusal of a relayed head lasts while the relay has that head, and ends soon afterwards", () => {
  const { east, north, relay, report } = relayUntrusted({ kind: "auto" });
  for (let request = 0; request < 10; request += 1) {
    advanceAlive(east, [north], 5_000);
    assert.deepEqual(report(), ["CertificateUnknown", undefined]);
    assert.equal(relay(), true);
  }
  advanceAlive(east, [north], 17_000);
  assert.deepEqual(report(), [undefined, undefined]);
});

test("a team that gets a member besides its centres reports the other teams as refused again", () => {
  const { east, relay, report } = relayUntrusted(TEAM);
  east.accept(WEST).greet();
  assert.equal(relay(), true);
  assert.deepEqual(report(), ["CertificateUnknown", undefined]);
});
