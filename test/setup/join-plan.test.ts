import assert from "node:assert/strict";
import { test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { checkClusters, type JoiningCluster, planMembers } from "../../src/setup/join-plan.ts";
import { memberOf } from "../../src/setup/members.ts";

const OPTIONS = { namespaces: undefined, isReplaceAllowed: false, nowMs: Date.UTC(2027, 0, 1) };
const NOW = "2027-01-01T00:00:00Z";

async function cluster(id: string): Promise<JoiningCluster> {
  const identity = {
    cluster: id,
    addresses: [`${id}.example:7300`],
    trustBundle: (await createAuthority(id)).certificatePem,
  };
  return { context: id, identity, clusterset: "default", members: [] };
}

const [east, west, north] = [await cluster("east"), await cluster("west"), await cluster("north")];

test("planMembers gives a member the same admittedAt everywhere, and none if it joined without one", () => {
  const admittedAt = "2026-01-01T00:00:00Z";
  const clusters = [
    { ...east, members: [{ ...memberOf(west.identity), spec: { admittedAt }, status: { head: {} } }] },
    west,
    north,
  ];
  for (const here of clusters)
    assert.deepEqual(
      planMembers(here, clusters, OPTIONS).map(({ spec }) => spec?.admittedAt),
      [undefined, admittedAt, NOW],
    );
});

test("planMembers keeps revocations and other grants", () => {
  const spec = { revoked: true, grants: { namespaces: ["old"], maxServices: 5 } };
  const here = { ...east, members: [{ ...memberOf(west.identity), spec }] };
  const [own, other] = planMembers(here, [here, west], { ...OPTIONS, namespaces: ["shop"] });
  assert.equal(own?.spec?.grants, undefined);
  assert.deepEqual(
    [other?.spec?.revoked, other?.spec?.grants],
    [true, { namespaces: ["shop"], maxServices: 5 }],
  );
});

test("checkClusters refuses equal ids, different clustersets, and clusters that all lack an address", () => {
  const hidden = (each: JoiningCluster) => ({ ...each, identity: { ...each.identity, addresses: [] } });
  checkClusters([hidden(east), { ...west, clusterset: undefined }]);
  assert.throws(() => checkClusters([east, { ...east, context: "copy" }]), /same cluster id "east"/);
  assert.throws(() => checkClusters([east, { ...west, clusterset: "other" }]), /different clustersets/);
  assert.throws(() => checkClusters([east, west].map(hidden)), /No cluster has an address/);
});
