import assert from "node:assert/strict";
import { test } from "node:test";
import {
  CLUSTER_ID_PROPERTY,
  CLUSTERSET_PROPERTY,
  membershipOf,
} from "../../../src/kubernetes/clusterset-member/cluster-property-controller.ts";
import { fields } from "../../../src/text/json.ts";
import { EAST, NORTH, WEST } from "../../resolve/builders.ts";
import { type MemoryApi, status } from "../memory-api.ts";
import { CRDS, memberView, World } from "../world.ts";

const PROPERTIES = "clusterproperties.about.k8s.io";
const keptProperties = new Map([
  [CLUSTER_ID_PROPERTY, "east"],
  [CLUSTERSET_PROPERTY, "blue"],
]);
const OWN = memberView(EAST);
const HEARD = memberView(WEST);

async function startWithProperties(
  members = [OWN, HEARD],
  prepare: (api: MemoryApi) => void = () => {},
): Promise<World> {
  const world = World.create();
  prepare(world.api);
  world.api.put(CRDS, { metadata: { name: PROPERTIES } });
  world.open({ keptProperties });
  await world.clock.advance(100);
  await world.kubernetes.synced();
  world.begin();
  world.controllers.membersChanged(members);
  await world.settle();
  return world;
}

function propertyOf(world: World, name: string): unknown {
  return fields(world.api.get(PROPERTIES, name)?.spec).value;
}

test("ClusterPropertyController creates the ClusterProperties of a member if configured (KEP-2149)", async () => {
  await using world = await startWithProperties();
  assert.equal(propertyOf(world, CLUSTER_ID_PROPERTY), "east");
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), "blue");
});

test("ClusterPropertyController creates the clusterset property only after the cluster id property (KEP-2149)", async () => {
  await using world = await startWithProperties([OWN, HEARD], (api) => {
    api.fault = ({ verb, body }) =>
      verb === "create" && fields(body.metadata).name === CLUSTER_ID_PROPERTY
        ? status(403, "Forbidden", "not yet")
        : undefined;
  });
  assert.deepEqual(world.api.keys(PROPERTIES), []);
  world.api.fault = () => undefined;
  await world.settle(600_000);
  assert.deepEqual(world.api.keys(PROPERTIES), [CLUSTER_ID_PROPERTY, CLUSTERSET_PROPERTY]);
});

test("ClusterPropertyController restores changed and deleted ClusterProperties, and keeps their labels", async () => {
  await using world = await startWithProperties();
  const metadata = { name: CLUSTERSET_PROPERTY, labels: { team: "a" } };
  world.api.put(PROPERTIES, { metadata, spec: { value: "green" } });
  world.api.remove(PROPERTIES, CLUSTER_ID_PROPERTY);
  await world.settle();
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), "blue");
  assert.equal(propertyOf(world, CLUSTER_ID_PROPERTY), "east");
  assert.deepEqual(fields(world.api.get(PROPERTIES, CLUSTERSET_PROPERTY)?.metadata).labels, { team: "a" });
});

test("ClusterPropertyController creates the ClusterProperties when their CRD is installed later", async () => {
  await using world = World.create();
  world.open({ keptProperties });
  await world.clock.advance(100);
  await world.kubernetes.synced();
  world.begin();
  world.controllers.membersChanged([OWN, HEARD]);
  await world.settle(120_000);
  assert.deepEqual(world.api.keys(PROPERTIES), []);
  world.api.put(CRDS, { metadata: { name: PROPERTIES } });
  await world.settle(120_000);
  assert.deepEqual(world.api.keys(PROPERTIES), [CLUSTER_ID_PROPERTY, CLUSTERSET_PROPERTY]);
});

test("ClusterPropertyController writes nothing unless configured", async () => {
  await using world = await World.begun((api) => {
    api.put(CRDS, { metadata: { name: PROPERTIES } });
    api.put(PROPERTIES, { metadata: { name: CLUSTERSET_PROPERTY }, spec: { value: "green" } });
  });
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), "green");
  assert.equal(propertyOf(world, CLUSTER_ID_PROPERTY), undefined);
});

test("ClusterPropertyController deletes the clusterset property when the cluster has left (KEP-2149)", async () => {
  await using world = await startWithProperties([OWN]);
  assert.equal(propertyOf(world, CLUSTER_ID_PROPERTY), "east");
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), undefined, "not connected to another member yet");
  world.controllers.membersChanged([OWN, HEARD]);
  await world.settle();
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), "blue");
  world.controllers.membersChanged([memberView(EAST, { verdict: "left" }), HEARD]);
  await world.settle();
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), undefined);
  assert.equal(propertyOf(world, CLUSTER_ID_PROPERTY), "east");
  const metadata = { name: CLUSTERSET_PROPERTY };
  world.api.put(PROPERTIES, { metadata, spec: { value: "green" } });
  await world.settle();
  assert.equal(propertyOf(world, CLUSTERSET_PROPERTY), "green", "the name of another clusterset stays");
});

const NOW_MS = Date.UTC(2026, 0, 1);
const OBJECTION = { reason: "DuplicateClusterId" as const, message: "", atMs: NOW_MS };
const REFUSED = memberView(EAST, { latestRefusals: new Map([[OBJECTION.reason, OBJECTION]]) });

const BY_PEER = { reason: "RefusedByPeer" as const, message: "", atMs: NOW_MS };
const REFUSING = memberView(WEST, {
  verdict: "unreachable",
  latestRefusals: new Map([[BY_PEER.reason, BY_PEER]]),
});

for (const { name, views, forMs = 60_000, wanted } of [
  { name: "the first cluster of its clusterset, after a while", views: [OWN], wanted: "member" },
  { name: "a cluster that has just started", views: [OWN], forMs: 1_000, wanted: "joining" },
  { name: "a cluster that is connected to another", views: [OWN, HEARD], forMs: 0, wanted: "member" },
  {
    name: "a cluster whose id another cluster uses",
    views: [REFUSED, memberView(WEST, { verdict: "unreachable" })],
    wanted: "joining",
  },
  { name: "a cluster that others refuse", views: [OWN, REFUSING], wanted: "joining" },
  { name: "the owner of an id that another cluster uses as well", views: [REFUSED, HEARD], wanted: "member" },
  {
    name: "a cluster that has not connected to others since its start",
    views: [REFUSED, memberView(NORTH, { verdict: "unknown" })],
    wanted: "joining",
  },
] as const) {
  test(`membershipOf is ${wanted} for ${name} (KEP-2149, Uniqueness)`, () => {
    assert.equal(membershipOf(views, forMs, NOW_MS), wanted);
  });
}
