import assert from "node:assert/strict";
import { test } from "node:test";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { DERIVED, World } from "../world.ts";

const ENDPOINTS = [makeEndpoint("10.2.0.1")];

test("ForeignDeletions reports a derived Service that another client deleted, for ten minutes", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, ENDPOINTS));
  await world.settle();
  world.api.remove("services", DERIVED);
  await world.settle(5_000);
  assert.match(
    world.kubernetes.reports.warnings()[0]?.message ?? "",
    /^Another client deleted Service derived-/,
  );
  await world.settle(600_000);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});

test("ForeignDeletions ignores deletions by the daemon, and those of a namespace", async () => {
  await using world = await World.begun();
  for (const type of ["ClusterSetIP", "Headless"] as const) {
    world.setExport(makeState(WEST, { type }, ENDPOINTS));
    await world.settle(120_000);
  }
  assert.equal(world.derived, undefined);
  world.api.remove("namespaces", "shop");
  await world.settle(5_000);
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle(5_000);
  assert.deepEqual(world.kubernetes.reports.warnings(), []);
});
