import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import type { ServiceType } from "../../../src/model/record.ts";
import { fields, omit, pick } from "../../../src/text/json.ts";
import { CART, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { status } from "../memory-api.ts";
import { addressesOf, annotationsOf, DERIVED, IMPORTS, MEMBERS, SLICES, World } from "../world.ts";

const ENDPOINTS = [makeEndpoint("10.2.0.1")];
const COPIED = parseServiceName("staging/cart");
const COPIED_DERIVED = DERIVED.replace("shop/", "staging/");
const RESOURCES = ["services", IMPORTS, SLICES];

async function importing(type: ServiceType = "ClusterSetIP"): Promise<World> {
  const world = await World.begun((api) => {
    api.put("namespaces", { metadata: { name: "staging" } });
    api.put(MEMBERS, { metadata: { name: WEST } });
  });
  world.setExport(makeState(WEST, { type }, ENDPOINTS));
  await world.settle();
  return world;
}

/** Copies the objects of `shop` to `staging`. Like a backup tool, it drops owners and the ClusterIPs of Services. */
function restoreBackup({ api }: World): void {
  for (const resource of RESOURCES) {
    for (const key of api.keys(resource)) {
      const { metadata, spec, ...rest } = api.get(resource, key)!;
      api.put(resource, {
        ...fields(rest),
        metadata: { ...pick(fields(metadata), ["name", "labels", "annotations"]), namespace: "staging" },
        ...(spec !== undefined && { spec: omit(fields(spec), ["clusterIP", "clusterIPs"]) }),
      });
    }
  }
}

function keysInStaging({ api }: World): readonly string[] {
  return RESOURCES.flatMap((resource) => api.keys(resource)).filter((key) => key.startsWith("staging/"));
}

function clusterIpOf(world: World): unknown {
  return fields(world.derived?.spec).clusterIP;
}

test("ServiceImportController deletes the copies of an import in another namespace, and reports no deletion", async () => {
  await using world = await importing();
  const original = world.derived;
  restoreBackup(world);
  await world.settle(5_000);
  assert.deepEqual(keysInStaging(world), []);
  assert.deepEqual(world.derived, original);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

test("ForeignDeletions does not report the original when its copy is deleted", async () => {
  await using world = await importing();
  restoreBackup(world);
  world.api.remove("services", COPIED_DERIVED);
  await world.settle(5_000);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

for (const type of ["ClusterSetIP", "Headless"] as const) {
  test(`restoreRecords restores no ${type} service from copies that were made while the daemon was down`, async () => {
    await using world = await importing(type);
    await world.stop();
    restoreBackup(world);
    await world.restart();
    assert.deepEqual([...world.table.keys()], [CART]);
    world.syncCluster(WEST, [makeState(WEST, { type }, ENDPOINTS)]);
    await world.settle();
    assert.deepEqual(keysInStaging(world), []);
  });
}

test("ClusterSetIps never returns the address of the original for a service that is exported under the name of a copy", async () => {
  await using world = await importing();
  restoreBackup(world);
  await world.settle(1);
  assert.deepEqual(world.kubernetes.clusterIpsOf(COPIED), []);
  world.setExport(makeState(WEST, { service: COPIED }, [makeEndpoint("10.2.0.9")]));
  await world.settle();
  assert.equal(world.table.get(COPIED)?.ips.length, 1);
  assert.notDeepEqual(world.table.get(COPIED)?.ips, world.table.get(CART)?.ips);
  assert.deepEqual(addressesOf(world.slices(COPIED)), ["10.2.0.9"]);
  assert.equal(world.api.get("services", COPIED_DERIVED), undefined);
});

test("ServiceImportController keeps a copy that a user has renamed, and repairs an edited annotation of the original", async () => {
  await using world = await importing();
  const ip = clusterIpOf(world);
  const metadata = pick(fields(world.derived?.metadata), ["namespace", "labels", "annotations"]);
  world.api.put("services", { metadata: { ...metadata, name: "mine" }, spec: {} });
  world.api.edit("services", DERIVED, (object) => {
    object.metadata = { ...fields(object.metadata), annotations: { "causeway.dev/import": COPIED } };
  });
  await world.settle(120_000);
  assert.deepEqual(world.api.keys("services").toSorted(), [DERIVED, "shop/mine"]);
  assert.deepEqual([clusterIpOf(world), annotationsOf(world.derived)["causeway.dev/import"]], [ip, CART]);
});

for (const resources of [RESOURCES, RESOURCES.toReversed()]) {
  test(`ClusterSetIps keeps the address when all objects of an import are deleted, first the ${resources[0]}`, async () => {
    await using world = await importing();
    const ip = clusterIpOf(world);
    for (const resource of resources)
      for (const key of world.api.keys(resource)) world.api.remove(resource, key);
    for (let step = 0; step < 40; step += 1) {
      await world.settle(50);
      assert.deepEqual(world.table.get(CART)?.ips, [ip]);
    }
    assert.deepEqual([clusterIpOf(world), fields(world.import?.spec).ips], [ip, [ip]]);
  });
}

test("ClusterSetIps keeps the address on a replica that becomes the leader after the deletion", async () => {
  await using world = await importing();
  const ip = clusterIpOf(world);
  world.isLeader = false;
  world.api.remove("services", DERIVED);
  world.api.remove(IMPORTS, CART);
  await world.settle();
  world.isLeader = true;
  world.controllers.leaderChanged();
  await world.settle();
  assert.equal(clusterIpOf(world), ip);
});

test("ClusterSetIps gives up the address of a deleted Service as soon as another Service has it", async () => {
  await using world = await importing();
  const ip = String(clusterIpOf(world));
  world.api.fault = ({ verb }) => (verb === "create" ? status(403, "Forbidden", "quota") : undefined);
  world.api.remove("services", DERIVED);
  await world.settle();
  assert.deepEqual(world.table.get(CART)?.ips, [ip]);
  world.api.put("services", {
    metadata: { namespace: "staging", name: "other" },
    spec: { clusterIPs: [ip] },
  });
  await world.settle();
  assert.deepEqual(world.table.get(CART)?.ips, []);
});

test("ClusterSetIps forgets the address of a service that is no longer imported", async () => {
  await using world = await importing();
  world.removeExport(WEST, CART);
  await world.settle(70_000);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), []);
  assert.equal(world.kubernetes.isImported(CART), false);
});
