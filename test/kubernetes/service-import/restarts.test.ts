import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, omit } from "../../../src/text/json.ts";
import { makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { addressesOf, annotationsOf, IMPORTS, labelsOf, SLICES, World } from "../world.ts";
import {
  importing,
  KEY,
  meta,
  NORTH_CART,
  snapshot,
  WEST_CART,
  WEST_HEADLESS,
  WEST_HEADLESS_DB,
} from "./importing.ts";

test("ServiceImportController adds the Service label to a stored headless slice, and does not replace the slice", async () => {
  await using world = await World.begun();
  world.setExport(WEST_HEADLESS);
  await world.settle();
  await world.stop();
  const slice = world.slices()[0]!;
  const labels = omit(labelsOf(slice), ["kubernetes.io/service-name"]);
  world.api.put(SLICES, { ...slice, metadata: { ...fields(slice.metadata), labels } });
  await world.restart();
  assert.deepEqual(
    world.slices().map((each) => [fields(each.metadata).uid, labelsOf(each)]),
    [[fields(slice.metadata).uid, labelsOf(slice)]],
  );
});

test("ServiceImportController writes nothing after a restart without changes", async () => {
  await using world = await importing();
  world.setExport(makeState(NORTH, { type: "ClusterSetIP" }, [makeEndpoint("10.3.0.1")]));
  await world.settle();
  const before = snapshot(world);
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [{ ...WEST_CART, version: { epoch: 7n, seq: 9n } }]);
  world.syncCluster(NORTH, [NORTH_CART]);
  await world.settle(60_000);
  assert.deepEqual(world.api.writes, []);
  assert.deepEqual(snapshot(world), before);
});

test("ServiceImportController deletes nothing after a restart until the exporters have synced", async () => {
  await using world = await importing();
  world.setExport(WEST_HEADLESS_DB);
  await world.settle();
  const before = snapshot(world);
  await world.restart();
  await world.settle(3_600_000);
  assert.deepEqual(snapshot(world), before);
  assert.deepEqual(
    world.api.writes.filter(({ verb }) => verb === "delete"),
    [],
  );
  world.syncCluster(WEST, []);
  await world.settle();
  assert.equal(world.import, undefined, "the exporter has withdrawn it");
  assert.equal(world.api.get(IMPORTS, "shop/db"), undefined);
});

test("ServiceImportController keeps objects of a cluster whose records cannot be restored", async () => {
  await using world = await importing();
  world.setExport(NORTH_CART);
  await world.settle();
  await world.stop();
  world.api.remove(IMPORTS, KEY);
  for (const key of world.api.keys(SLICES)) world.api.edit(SLICES, key, (o) => meta(o, { annotations: {} }));
  await world.restart();
  assert.equal(world.table.size, 0);
  world.syncCluster(WEST, []);
  await world.settle();
  assert.deepEqual([world.slicesFrom(WEST), addressesOf(world.slicesFrom(NORTH))], [[], ["10.3.0.1"]]);
  assert.equal(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
  world.syncCluster(NORTH, []);
  await world.settle();
  assert.deepEqual(world.slices(), []);
  assert.notEqual(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
});

test("ServiceImportController keeps a ServiceImport without clusters until all members have synced", async () => {
  await using world = await World.start((api) => {
    api.put(IMPORTS, {
      metadata: { namespace: "shop", name: "cart", labels: { "causeway.dev/managed-by": "causeway" } },
    });
    api.put("clustersetmembers.causeway.dev", { metadata: { name: "west" } });
    api.put("clustersetmembers.causeway.dev", { metadata: { name: "north" } });
  });
  world.complete.clear();
  world.begin();
  world.syncCluster(WEST, []);
  await world.settle();
  assert.notEqual(world.import, undefined);
  world.syncCluster(NORTH, []);
  await world.settle();
  assert.equal(world.import, undefined);
});
