import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../src/model/names.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { type MemoryRequest, status } from "../memory-api.ts";
import { addressesOf, annotationsOf, CRDS, crd, IMPORTS, POLICIES, SLICES, World } from "../world.ts";

const SERVICES = 200;
/** Duration of each request. One namespace has four at once, so all imports take 10 s. */
const REQUEST_MS = 50;
const ALL_MS = 15_000;

/** Begins to import many services into the namespace shop. */
async function beginBulkImport(): Promise<World> {
  const world = await World.begun((api) => api.put("namespaces", { metadata: { name: "pay" } }));
  exportFromWest(world, CART, "10.2.9.1");
  await world.settle();
  world.api.writes.length = 0;
  world.api.fault = () => world.clock.sleep(REQUEST_MS).then(() => undefined);
  for (let at = 0; at < SERVICES; at += 1)
    exportFromWest(world, `shop/many-${at}`, `10.2.${at >> 7}.${1 + (at & 127)}`);
  return world;
}

function exportFromWest(world: World, service: string, address: string): void {
  world.setExport(makeState(WEST, { service: parseServiceName(service) }, [makeEndpoint(address)]));
}

function publishesAddress({ resource, subresource, body }: MemoryRequest): boolean {
  return resource === IMPORTS && subresource === "" && text(items(fields(body.spec).ips)[0]) !== "";
}

test("ServiceImportController gives half of many imports their address within 0.6 of all writes", async () => {
  await using world = await beginBulkImport();
  await world.settle(ALL_MS);
  const { writes } = world.api;
  const positions = writes.flatMap((write, at) => (publishesAddress(write) ? at : []));
  assert.equal(positions.length, SERVICES);
  assert.equal(writes.length, 4 * SERVICES);
  const share = positions[SERVICES / 2]! / writes.length;
  assert.ok(share <= 0.6, `half of the imports had an address after ${share} of the writes`);
});

test("ServiceImportController serves another namespace and a failover during a bulk import", async () => {
  await using world = await beginBulkImport();
  await world.settle(2_000);
  exportFromWest(world, "pay/till", "10.2.9.2");
  exportFromWest(world, CART, "10.2.9.3");
  world.controllers.servicesResolved([CART], new Map([[CART, "urgent"]]));
  await world.settle(10 * REQUEST_MS);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.9.3"]);
  assert.notEqual(world.api.get(IMPORTS, "pay/till"), undefined);
  assert.ok(world.api.keys(IMPORTS).length < SERVICES / 2);
});

test("ServiceImportController.isQueued is true until an import's turn, and not for one that fails", async () => {
  await using world = await beginBulkImport();
  const failing = parseServiceName("shop/many-20");
  const delay = world.api.fault;
  world.api.fault = (request) =>
    annotationsOf(request.body)["causeway.dev/import"] === failing
      ? status(500, "InternalError", "no etcd")
      : delay(request);
  const { imports } = world.controllers;
  assert.equal(imports.isQueued(failing), true);
  await world.settle(3_000);
  imports.enqueueAll();
  const last = parseServiceName(`shop/many-${SERVICES - 1}`);
  assert.deepEqual(
    [last, failing, CART].map((service) => imports.isQueued(service)),
    [true, false, false],
  );
});

test("the slices of a large failover are written before the status of the imports and of their policy", async () => {
  await using world = await World.begun((api) => {
    api.put(CRDS, crd(POLICIES));
    const spec = { targetRef: { selector: {} } };
    api.put(POLICIES, { metadata: { namespace: "shop", name: "all", generation: 1 }, spec });
  });
  const services = Array.from({ length: SERVICES }, (_, at) => parseServiceName(`shop/many-${at}`));
  for (const [at, service] of services.entries()) {
    exportFromWest(world, service, `10.2.0.${1 + at}`);
    world.setExport(makeState(NORTH, { service }, [makeEndpoint(`10.3.0.${1 + at}`)]));
  }
  await world.settle(ALL_MS);
  world.api.writes.length = 0;
  world.api.fault = () => world.clock.sleep(4 * REQUEST_MS).then(() => undefined);
  for (const service of services) world.removeExport(WEST, service);
  world.controllers.servicesResolved(services, new Map(services.map((service) => [service, "urgent"])));
  await world.settle(4 * ALL_MS);
  const written = world.api.writes.map(({ resource }) => resource);
  // The last slices are still being written when no urgent key waits any more.
  const early = written.slice(0, written.lastIndexOf(SLICES) - 8);
  assert.equal(early.includes(POLICIES), false);
  assert.ok(written.includes(POLICIES));
  assert.ok(early.filter((resource) => resource === IMPORTS).length <= SERVICES / 16);
  for (const service of services)
    assert.deepEqual(fields(world.api.get(IMPORTS, service)?.status).clusters, [{ cluster: NORTH }]);
});
