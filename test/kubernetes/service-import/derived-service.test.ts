import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { CART, EAST, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import type { Json, MemoryApi } from "../memory-api.ts";
import { annotationsOf, conditionOf, DERIVED, eventsOf, labelsOf, SLICES, World } from "../world.ts";
import { importing, ipsOf, KEY, meta } from "./importing.ts";

/** Makes the API server remove a field from written objects, as a server does that does not know the field. */
function removing(resource: string, remove: (body: Json) => void): MemoryApi["fault"] {
  return ({ verb, resource: written, body }) => {
    if (written === resource && (verb === "create" || verb === "update")) remove(body);
    return undefined;
  };
}

for (const [mesh, key, hidden, changed] of [
  ["Istio", "networking.istio.io/exportTo", "~", "shop"],
  ["Kuma", "kuma.io/ignore", "true", "false"],
] as const)
  test(`derivedObject hides derived Services from ${mesh}, unless an administrator changes that`, async () => {
    await using world = await importing();
    assert.equal(annotationsOf(world.derived)[key], hidden);
    world.api.edit("services", DERIVED, (o) => meta(o, { annotations: { "causeway.dev/import": KEY } }));
    await world.restart();
    assert.equal(annotationsOf(world.derived)[key], hidden);
    world.api.edit("services", DERIVED, (o) =>
      meta(o, { annotations: { ...annotationsOf(o), [key]: changed } }),
    );
    await world.restart();
    assert.equal(annotationsOf(world.derived)[key], changed);
  });

test("derivedObject has the name of the import as a label", async () => {
  await using world = await importing();
  assert.equal(labelsOf(world.derived)["multicluster.kubernetes.io/service-name"], "cart");
});

test("DerivedServices deletes an unused Service in time after the clock was set back", async () => {
  await using world = await importing();
  world.removeExport(WEST, CART);
  await world.settle();
  world.api.edit("services", DERIVED, (object) => {
    const annotations = { ...annotationsOf(object), "causeway.dev/unused-since": "2099-01-01T00:00:00Z" };
    object.metadata = { ...fields(object.metadata), annotations };
  });
  await world.restart();
  world.syncCluster(WEST, []);
  world.complete.add(NORTH);
  world.complete.add(EAST);
  world.controllers.imports.enqueueAll();
  await world.settle(63_000);
  assert.equal(world.derived, undefined);
});

test("DerivedServices leaves out a trafficDistribution that the API server refuses", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ resource, body }) =>
      resource === "services" && fields(body.spec).trafficDistribution === "PreferMoon"
        ? {
            status: 422,
            body: {
              reason: "Invalid",
              message: "unsupported",
              details: { causes: [{ field: "spec.trafficDistribution" }] },
            },
          }
        : undefined;
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferMoon" }));
  await world.settle();
  assert.equal(fields(world.import?.spec).trafficDistribution, "PreferMoon");
  assert.equal(fields(world.derived?.spec).trafficDistribution, undefined);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [makeState(WEST, { trafficDistribution: "PreferMoon" })]);
  await world.settle();
  assert.deepEqual(world.api.writes, []);
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.equal(fields(world.derived?.spec).trafficDistribution, "PreferClose");
});

test("DerivedServices writes a Service at most twice if the API server removes its trafficDistribution (Kubernetes 1.30)", async () => {
  await using world = await World.begun((api) => {
    api.fault = removing("services", (body) => delete (body.spec as Json).trafficDistribution);
  });
  const state = makeState(WEST, { trafficDistribution: "PreferClose" });
  world.setExport(state);
  await world.settle(30_000);
  assert.equal(world.api.writes.filter(({ resource }) => resource === "services").length, 2);
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [state]);
  await world.settle(30_000);
  assert.deepEqual(world.api.writes, []);
});

test("writeSlices compares slices with what the API server has stored (Kubernetes before 1.34 removes node hints)", async () => {
  await using world = await World.begun((api) => {
    api.fault = removing(SLICES, (body) => {
      for (const endpoint of items(body.endpoints))
        delete (fields(endpoint).hints as Json | undefined)?.forNodes;
    });
  });
  const own = makeEndpoint("10.1.0.1", { node: "node-1" });
  world.setExport(makeState(EAST, { trafficDistribution: "PreferSameNode" }, [own]));
  await world.settle(60_000);
  assert.equal(world.api.writes.filter(({ resource }) => resource === SLICES).length, 1);
  assert.deepEqual(
    eventsOf(world).filter((event) => event.includes("Contested")),
    [],
  );
});

test("DerivedServices allocates a new address if another Service has the former one", async () => {
  await using world = await importing();
  await world.stop();
  world.api.remove("services", DERIVED);
  world.api.put("services", {
    metadata: { namespace: "shop", name: "thief" },
    spec: { clusterIPs: ["10.96.0.2"] },
  });
  await world.restart();
  assert.deepEqual(ipsOf(world), ["10.96.0.3"]);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.3"]);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("DerivedServices waits until the API server has released the former address", async () => {
  await using world = await importing();
  let isFreed = false;
  world.api.fault = ({ verb, resource }) =>
    verb === "create" && resource === "services" && !isFreed
      ? {
          status: 422,
          body: {
            reason: "Invalid",
            message: "provided IP is already allocated",
            details: { causes: [{ field: "spec.clusterIPs" }] },
          },
        }
      : undefined;
  world.api.remove("services", DERIVED);
  await world.settle(1_500);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.2"]);
  isFreed = true;
  await world.settle(3_000);
  assert.equal(fields(world.derived?.spec).clusterIP, "10.96.0.2");
});

test("DerivedServices waits at most 5 s for the former address", async () => {
  await using world = await importing();
  const details = { causes: [{ field: "spec.clusterIPs" }] };
  world.api.fault = ({ verb, resource, body }) =>
    verb === "create" && resource === "services" && fields(body.spec).clusterIPs !== undefined
      ? { status: 422, body: { reason: "Invalid", message: "not in the range any more", details } }
      : undefined;
  world.api.remove("services", DERIVED);
  await world.settle(4_500);
  assert.equal(world.derived, undefined);
  await world.settle(2_000);
  assert.deepEqual(ipsOf(world), ["10.96.0.3"]);
});
