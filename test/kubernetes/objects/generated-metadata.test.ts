import assert from "node:assert/strict";
import { test } from "node:test";
import type { Metadata } from "../../../src/model/metadata.ts";
import { fields } from "../../../src/text/json.ts";
import { CART, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { type Json, status } from "../memory-api.ts";
import { annotationsOf, CRDS, conditionOf, DERIVED, IMPORTS, labelsOf, SLICES, World } from "../world.ts";

const ENTRIES = "serviceentries.networking.istio.io";
const ENDPOINTS = [makeEndpoint("10.2.0.1")];
const CONFIGURED: Metadata = {
  labels: { team: "platform" },
  annotations: { "example.com/contact": "on call" },
};

/** Imports cart, with a ServiceEntry, and attaches it to the Service `front`. */
async function importing(generatedMetadata?: Metadata, prepare?: (world: World) => void): Promise<World> {
  const world = World.create();
  world.options = { serviceEntryZone: "clusterset.local", generatedMetadata };
  world.api.put(CRDS, { metadata: { name: ENTRIES } });
  world.api.put("services", {
    metadata: { namespace: "shop", name: "front", annotations: { "causeway.dev/attach": "cart" } },
    spec: { ports: [{ name: "http", protocol: "TCP", port: 80 }] },
  });
  prepare?.(world);
  await world.opened();
  world.begin();
  world.setExport(makeState(WEST, {}, ENDPOINTS));
  await world.settle();
  return world;
}

async function restartWith(world: World, generatedMetadata: Metadata | undefined): Promise<void> {
  world.options = { ...world.options, generatedMetadata };
  await world.restart();
}

function objectsOf({ api }: World, ...resources: readonly string[]): readonly Json[] {
  return resources.flatMap((resource) => api.keys(resource).map((key) => api.get(resource, key)!));
}

/** The derived Service, the ServiceImport, the ServiceEntry, and the slices of the import and of the attached Service. */
function generatedObjects(world: World): readonly Json[] {
  const objects = [world.derived!, ...objectsOf(world, IMPORTS, ENTRIES, SLICES)];
  assert.equal(objects.length, 5);
  return objects;
}

function demandTeam({ api }: World): void {
  api.fault = ({ verb, body }) =>
    (verb === "create" || verb === "update") && labelsOf(body).team === undefined
      ? status(403, "Forbidden", "label team is required")
      : undefined;
}

test("GeneratedMetadata gives an import its address where every object must have a label", async () => {
  await using world = await importing(CONFIGURED, demandTeam);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(fields(world.import?.spec).ips, [fields(world.derived?.spec).clusterIP]);
  const events = objectsOf(world, "events");
  assert.ok(events.length > 0);
  for (const object of [...generatedObjects(world), ...events]) {
    assert.equal(labelsOf(object).team, "platform");
    assert.equal(annotationsOf(object)["example.com/contact"], "on call");
  }
  assert.deepEqual(labelsOf(world.api.get("services", "shop/front")), {});
});

test("GeneratedMetadata follows a changed setting on existing objects, and keeps the keys of other clients", async () => {
  await using world = await importing();
  world.api.edit("services", DERIVED, (object) => {
    object.metadata = { ...fields(object.metadata), labels: { ...labelsOf(object), theirs: "kept" } };
  });
  const metadataOfAll = () => generatedObjects(world).map((each) => [labelsOf(each), annotationsOf(each)]);
  const before = metadataOfAll();
  await restartWith(world, CONFIGURED);
  for (const object of generatedObjects(world)) assert.equal(labelsOf(object).team, "platform");
  await restartWith(world, { labels: { owner: "sre" }, annotations: {} });
  for (const object of generatedObjects(world)) {
    assert.deepEqual([labelsOf(object).owner, labelsOf(object).team], ["sre", undefined]);
    assert.equal(annotationsOf(object)["example.com/contact"], undefined);
  }
  await restartWith(world, undefined);
  assert.deepEqual(metadataOfAll(), before);
});

test("GeneratedMetadata wins against an exported label, and causes no writes at rest", async () => {
  await using world = await importing(CONFIGURED);
  world.setExport(makeState(WEST, { labels: [["team", "shop"]] }, ENDPOINTS));
  await world.settle();
  assert.equal(labelsOf(world.import).team, "platform");
  world.api.writes.length = 0;
  await world.restart();
  assert.deepEqual(
    world.api.writes.filter(({ resource }) => resource !== "events"),
    [],
  );
  await restartWith(world, undefined);
  assert.equal(labelsOf(world.import).team, "shop");
});

test("GeneratedMetadata lets the daemon remove a derived Service that is older than the demanded label", async () => {
  await using world = await importing();
  await world.stop();
  for (const key of world.api.keys(SLICES)) world.api.remove(SLICES, key);
  world.api.remove(IMPORTS, CART);
  demandTeam(world);
  await restartWith(world, CONFIGURED);
  await world.settle(70_000);
  assert.equal(world.derived, undefined);
});

test("GeneratedMetadata removes no key of Causeway, whatever its annotation lists", async () => {
  await using world = await importing();
  const listed = JSON.stringify({
    labels: ["causeway.dev/managed-by"],
    annotations: ["causeway.dev/import"],
  });
  const before = [labelsOf(world.derived), annotationsOf(world.derived)];
  world.api.edit("services", DERIVED, (object) => {
    const annotations = { ...annotationsOf(object), "causeway.dev/configured": listed };
    object.metadata = { ...fields(object.metadata), annotations };
  });
  await world.settle(600);
  assert.deepEqual([labelsOf(world.derived), annotationsOf(world.derived)], before);
});
