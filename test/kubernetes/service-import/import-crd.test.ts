import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { status } from "../memory-api.ts";
import { addressesOf, CRDS, conditionOf, IMPORTS, World } from "../world.ts";
import { importing, ipsOf, KEY, put, WEST_CART } from "./importing.ts";

test("ServiceImportController keeps the addresses while the ServiceImport CRD is deleted and installed again", async () => {
  await using world = await importing();
  const definition = world.api.get(CRDS, IMPORTS) ?? {};
  const service = world.derived;
  world.api.remove(CRDS, IMPORTS);
  await world.settle(30_000);
  assert.equal(world.import, undefined);
  world.api.writes.length = 0;
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.5")]));
  await world.settle();
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.5"], "traffic does not depend on the ServiceImport");
  assert.deepEqual(
    world.api.writes.filter(({ resource }) => resource === IMPORTS),
    [],
    "a kind that is not there is not written",
  );
  world.api.put(CRDS, definition);
  await world.settle();
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
  assert.equal(fields(world.derived?.metadata).uid, fields(service?.metadata).uid);
});

test("ServiceImportWriter writes endpointSliceObjects if the CRD has the field", async () => {
  await using world = await World.begun((api) => {
    api.edit(CRDS, IMPORTS, (definition) => {
      const [version] = items(fields(definition.spec).versions).map(fields);
      const properties = fields(fields(fields(version?.schema).openAPIV3Schema).properties);
      const status_ = {
        properties: { ...fields(fields(properties.status).properties), endpointSliceObjects: {} },
      };
      const schema = { openAPIV3Schema: { properties: { ...properties, status: status_ } } };
      put(definition, "spec", { ...fields(definition.spec), versions: [{ name: "v1beta1", schema }] });
    });
  });
  world.setExport(WEST_CART);
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
  world.api.edit(IMPORTS, KEY, (o) => put(o, "status", { ...fields(o.status), endpointSliceObjects: null }));
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
});

test("ServiceImportWriter omits endpointSliceObjects if the CRD cannot be read", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ verb, resource }) =>
      verb === "get" && resource === CRDS ? status(403, "Forbidden", "no") : undefined;
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, undefined);
  assert.equal(fields(world.import?.spec).trafficDistribution, "PreferClose");
});

test("ServiceImportController adds endpointSliceObjects when an overloaded server returns the CRD", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ verb, resource }) =>
      verb === "get" && resource === CRDS ? status(503, "ServiceUnavailable", "busy") : undefined;
  });
  world.setExport(makeState(WEST));
  await world.settle();
  await world.clock.advance(130_000);
  assert.equal(fields(world.import?.status).endpointSliceObjects, undefined);
  world.api.fault = () => undefined;
  await world.clock.advance(31_000);
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
});

test("ServiceImportController reconciles everything once ServiceImports can be listed", async () => {
  await using world = await importing();
  const definition = world.api.get(CRDS, IMPORTS) ?? {};
  world.api.remove(CRDS, IMPORTS);
  await world.settle();
  let isAllowed = false;
  world.api.fault = ({ verb, resource }) =>
    verb === "list" && resource === IMPORTS && !isAllowed ? status(403, "Forbidden", "not yet") : undefined;
  world.api.put(CRDS, definition);
  await world.settle(5_000);
  isAllowed = true;
  await world.settle(60_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("ServiceImportController omits fields that the installed CRD lacks", async () => {
  await using world = await World.begun((api) => {
    api.edit(CRDS, IMPORTS, (definition) => {
      const old = {
        spec: { properties: { ports: {}, ips: {}, type: {} } },
        status: { properties: { clusters: {} } },
      };
      const versions = [{ name: "v1beta1", schema: { openAPIV3Schema: { properties: old } } }];
      put(definition, "spec", { ...fields(definition.spec), versions });
    });
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.deepEqual(Object.keys(fields(world.import?.spec)).sort(), ["ips", "ports", "type"]);
});
