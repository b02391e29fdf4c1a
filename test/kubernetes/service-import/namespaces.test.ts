import assert from "node:assert/strict";
import { test } from "node:test";
import { addressesOf, conditionOf, DERIVED, IMPORTS, World } from "../world.ts";
import { importing, KEY, WEST_CART } from "./importing.ts";

test("ServiceImportController imports into a namespace as soon as it exists", async () => {
  await using world = await World.begun((api) => api.remove("namespaces", "shop"));
  world.setExport(WEST_CART);
  await world.settle(10_000);
  assert.deepEqual(world.api.writes, []);
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1", "10.2.0.2"]);
});

test("ServiceImportController creates all objects again in a namespace that was deleted and created again", async () => {
  await using world = await importing();
  world.api.remove("namespaces", "shop");
  await world.settle(10_000);
  assert.equal(world.import, undefined);
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  world.api.remove("namespaces", "shop");
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("ServiceImportController writes nothing into a terminating namespace", async () => {
  await using world = await importing();
  world.api.markDeleting("namespaces", "shop");
  world.api.remove(IMPORTS, KEY);
  world.api.remove("services", DERIVED);
  world.api.writes.length = 0;
  await world.settle(60_000);
  assert.deepEqual(world.api.writes, []);
});

test("ServiceImportController does not repeat writes that fail with NamespaceTerminating", async () => {
  await using world = await World.begun();
  world.api.fault = ({ verb, namespace }) => {
    if (verb !== "create" || namespace !== "shop") return undefined;
    const details = { causes: [{ reason: "NamespaceTerminating", field: "metadata.namespace" }] };
    return { status: 403, body: { reason: "Forbidden", message: "being terminated", details } };
  };
  world.setExport(WEST_CART);
  await world.settle(600_000);
  assert.equal(world.api.writes.length, 1);
});
