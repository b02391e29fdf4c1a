import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, type JsonObject, omit } from "../../../src/text/json.ts";
import { EAST } from "../../resolve/builders.ts";
import type { MemoryApi } from "../memory-api.ts";
import { CRDS, crd, HEAD, MEMBERS, memberView, World } from "../world.ts";

const HOUR_MS = 3_600_000;

function addZones(api: MemoryApi, ...zones: readonly string[]): void {
  for (const name of zones)
    api.put("nodes", { metadata: { name, labels: { "topology.kubernetes.io/zone": name } } });
}

function putStatus(api: MemoryApi, status: JsonObject): void {
  api.put(MEMBERS, { metadata: { name: EAST }, status });
}

function zoneOf(world: World): string {
  return world.kubernetes.location.current.zone;
}

function storedIn(world: World): readonly unknown[] {
  return items(fields(world.api.get(MEMBERS, EAST)?.status).nodeZones);
}

/** Lets the leader write its ClusterSetMember, as the daemon does every few seconds. */
async function store(world: World): Promise<void> {
  await world.settle();
  world.controllers.membersChanged([memberView(EAST, { head: HEAD })]);
  await world.settle();
}

async function startInTwoZones(prepare?: (api: MemoryApi) => void): Promise<World> {
  const world = await World.begun((api) => {
    addZones(api, "a", "b");
    putStatus(api, {});
    prepare?.(api);
  });
  await store(world);
  return world;
}

async function loseZone(world: World, zone: string): Promise<void> {
  world.api.remove("nodes", zone);
  await store(world);
}

/** Asserts that the cluster has no zone for this long, and is then in zone `a`. */
async function assertCountsFor(world: World, hours: number): Promise<void> {
  await world.settle(hours * HOUR_MS - 60_000);
  assert.equal(zoneOf(world), "");
  world.changes.length = 0;
  await world.settle(120_000);
  assert.equal(zoneOf(world), "a");
  assert.deepEqual(world.changes, [{ kind: "location" }]);
}

test("a zone counts for a day after its last node, but not for topology hints", async () => {
  await using world = await startInTwoZones();
  await loseZone(world, "b");
  const { location } = world.kubernetes;
  assert.deepEqual(location.nodeZones, ["a"]);
  assert.match(
    location.description,
    /zone a \(node labels\), zone b \(no nodes; counted until 2026-01-02T00:/,
  );
  await assertCountsFor(world, 24);
  await store(world);
  assert.deepEqual(storedIn(world), [{ name: "a" }]);
});

test("a cluster without nodes stays in its only zone for a day", async () => {
  await using world = await World.begun((api) => addZones(api, "a"));
  await loseZone(world, "a");
  assert.equal(zoneOf(world), "a");
  await world.settle(24 * HOUR_MS);
  assert.match(world.kubernetes.location.description, /, no zone$/);
});

test("the day of a zone begins again if it had a node in between", async () => {
  await using world = await startInTwoZones();
  await loseZone(world, "b");
  await world.settle(22 * HOUR_MS);
  addZones(world.api, "b");
  await store(world);
  assert.deepEqual(storedIn(world), [{ name: "a" }, { name: "b" }]);
  await loseZone(world, "b");
  await assertCountsFor(world, 24);
});

test("a restart neither ends nor extends the day of a zone, and writes nothing", async () => {
  await using world = await startInTwoZones();
  await loseZone(world, "b");
  await world.settle(22 * HOUR_MS);
  const writes = world.api.writes.length;
  await world.restart();
  await store(world);
  assert.equal(world.api.writes.length, writes);
  await assertCountsFor(world, 2);
});

test("a zone that was lost together with the daemon counts from the next start", async () => {
  await using world = await startInTwoZones();
  await world.stop();
  world.api.remove("nodes", "b");
  await world.restart();
  await store(world);
  await assertCountsFor(world, 24);
});

test("a replica learns from the leader of a zone that it has not seen, and keeps it as the next leader", async () => {
  await using world = await World.begun((api) => addZones(api, "a"));
  world.isLeader = false;
  const nodeZones = [{ name: "a" }, { name: "b", emptySince: "2025-12-31T02:00:00.000Z" }];
  putStatus(world.api, { nodeZones });
  await world.settle();
  world.isLeader = true;
  await store(world);
  assert.deepEqual(storedIn(world), nodeZones);
  await assertCountsFor(world, 2);
});

test("a stored zone does not come back after its day while the leader cannot write", async () => {
  await using world = await startInTwoZones();
  world.isLeader = false;
  await loseZone(world, "b");
  await assertCountsFor(world, 24);
  world.api.put("nodes", { metadata: { name: "c", labels: { "topology.kubernetes.io/zone": "a" } } });
  await world.settle();
  assert.equal(zoneOf(world), "a");
});

test("the setting zone overrides the zones that still count", async () => {
  await using world = await startInTwoZones();
  await loseZone(world, "b");
  world.options = { zone: "a" };
  await world.restart();
  assert.equal(zoneOf(world), "a");
});

test("a jump of the wall clock does not change the day of a zone", async () => {
  for (const hours of [48, -48]) {
    await using world = await startInTwoZones();
    await loseZone(world, "b");
    world.clock.jump(hours * HOUR_MS);
    await store(world);
    await assertCountsFor(world, 24);
  }
});

test("a stored time in the future counts as now", async () => {
  await using world = await World.begun((api) => {
    addZones(api, "a");
    putStatus(api, { nodeZones: [{ name: "b", emptySince: "2030-01-01T00:00:00Z" }] });
  });
  await assertCountsFor(world, 24);
});

for (const [what, status] of [
  ["has expired", { nodeZones: [{ name: "b", emptySince: "2025-12-30T00:00:00Z" }] }],
  ["was given up under an older version", { zone: "a", nodeZones: [{ name: "a" }, { name: "b" }] }],
  ["is invalid", { nodeZones: [null, "b", {}, { name: "-" }] }],
] as const)
  test(`a stored zone does not count if it ${what}`, async () => {
    await using world = await World.begun((api) => {
      addZones(api, "a");
      putStatus(api, status);
    });
    assert.equal(zoneOf(world), "a");
  });

test("with a CRD that lacks the field, a zone counts until a restart, and causes no writes", async () => {
  const old = JSON.parse(JSON.stringify(crd(MEMBERS)), (_key, value) =>
    fields(value).nodeZones ? omit(value, ["nodeZones"]) : value,
  );
  await using world = await startInTwoZones((api) => api.put(CRDS, old));
  const writes = world.api.writes.length;
  await loseZone(world, "b");
  assert.equal(world.api.writes.length, writes);
  await assertCountsFor(world, 24);
});

test("nodes that keep changing their zone fill neither the memory nor the status", async () => {
  await using world = await startInTwoZones();
  const zones = Array.from({ length: 200 }, (_, at) => `zone-${at}`);
  addZones(world.api, ...zones);
  for (const zone of zones.slice(100)) world.api.remove("nodes", zone);
  await store(world);
  assert.equal(storedIn(world).length, 64);
  assert.ok(world.clock.sleeperCount < 100);
});
