import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { CART, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { type MemoryApi, status } from "../memory-api.ts";
import { CRDS, DERIVED, labelsOf, SLICES, World } from "../world.ts";

const ENTRIES = "serviceentries.networking.istio.io";
const KEY = "shop/cart.clusterset";
const IN_WEST = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
const IN_NORTH = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);

function installIstio(api: MemoryApi): void {
  api.put(CRDS, { metadata: { name: ENTRIES } });
}

async function importing(prepare = installIstio): Promise<World> {
  const world = World.create();
  world.options = { serviceEntryZone: "clusterset.local" };
  prepare(world.api);
  await world.opened();
  world.begin();
  world.setExport(IN_WEST);
  await world.settle();
  return world;
}

function addressesOf(world: World, key = KEY): readonly unknown[] {
  return items(fields(world.api.get(ENTRIES, key)?.spec).endpoints).map((each) => fields(each).address);
}

/** Returns the writes of ServiceEntries since the last call. */
function takeWrites(world: World): readonly string[] {
  return world.api.writes.splice(0).flatMap(({ resource, verb }) => (resource === ENTRIES ? verb : []));
}

function warningsOf(world: World): string {
  return world.kubernetes.reports
    .warnings()
    .map(({ message }) => message)
    .join();
}

test("ServiceEntryController has no request, cache or queue unless it is enabled", async () => {
  const requested = new Set<string>();
  await using world = await World.begun((api) => {
    installIstio(api);
    api.fault = ({ resource }) => void requested.add(resource);
  });
  world.setExport(IN_WEST);
  await world.settle();
  assert.ok(requested.has(SLICES) && !requested.has(ENTRIES));
  assert.doesNotMatch(JSON.stringify(world.kubernetes.reports.status()), /serviceentries/i);
});

test("ServiceEntryController creates a ServiceEntry, updates it in a failover, and deletes it with the import", async () => {
  await using world = await importing();
  const [owner] = items(fields(world.api.get(ENTRIES, KEY)?.metadata).ownerReferences);
  assert.equal(fields(owner).uid, fields(world.derived?.metadata).uid);
  assert.deepEqual(addressesOf(world), ["10.2.0.1"]);
  world.setExport(IN_NORTH);
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual(addressesOf(world), ["10.3.0.1"]);
  for (const cluster of [WEST, NORTH]) world.removeExport(cluster, CART);
  await world.settle();
  assert.deepEqual(world.api.keys(ENTRIES), []);
});

test("ServiceEntryController creates the ServiceEntry when a refused derived Service arrives late", async () => {
  await using world = await importing((api) => {
    installIstio(api);
    api.fault = ({ resource, verb }) =>
      resource === "services" && verb === "create" ? status(403, "Forbidden", "exceeded quota") : undefined;
  });
  assert.deepEqual(world.api.keys(ENTRIES), []);
  world.api.fault = () => undefined;
  await world.settle(70_000);
  assert.deepEqual(addressesOf(world), ["10.2.0.1"]);
});

test("ServiceEntryController gives the ServiceEntry to a derived Service that was created again", async () => {
  await using world = await importing();
  const formerUid = fields(world.derived?.metadata).uid;
  world.api.remove("services", DERIVED);
  await world.settle();
  const [owner] = items(fields(world.api.get(ENTRIES, KEY)?.metadata).ownerReferences);
  assert.notEqual(fields(owner).uid, formerUid);
  assert.equal(fields(owner).uid, fields(world.derived?.metadata).uid);
});

test("ServiceEntryController writes nothing after a restart, and deletes only after the exporter has synced", async () => {
  await using world = await importing();
  takeWrites(world);
  await world.restart();
  assert.deepEqual(takeWrites(world), []);
  world.syncCluster(WEST, []);
  await world.settle();
  assert.deepEqual(takeWrites(world), ["delete"]);
});

test("ServiceEntryController writes only as the leader", async () => {
  await using world = await importing();
  world.isLeader = false;
  world.api.remove(ENTRIES, KEY);
  await world.settle();
  assert.deepEqual(world.api.keys(ENTRIES), []);
  world.isLeader = true;
  world.controllers.leaderChanged();
  await world.settle();
  assert.deepEqual(world.api.keys(ENTRIES), [KEY]);
});

test("ServiceEntryController repairs an edited spec, and keeps added labels", async () => {
  await using world = await importing();
  const labels = { ...labelsOf(world.api.get(ENTRIES, KEY)), team: "shop" };
  world.api.put(ENTRIES, { metadata: { namespace: "shop", name: "cart.clusterset", labels }, spec: {} });
  await world.settle();
  assert.deepEqual(addressesOf(world), ["10.2.0.1"]);
  assert.deepEqual(labelsOf(world.api.get(ENTRIES, KEY)), labels);
});

test("ServiceEntryController writes a separate ServiceEntry for a port with different endpoints", async () => {
  await using world = await importing();
  takeWrites(world);
  const ports = [HTTP, { ...HTTP, name: "grpc", port: 9090 }];
  world.setExport(makeState(NORTH, { ports }, [makeEndpoint("10.3.0.1", { ports })]));
  await world.settle();
  assert.deepEqual(addressesOf(world), ["10.3.0.1", "10.2.0.1"]);
  assert.deepEqual(addressesOf(world, `${KEY}-9090`), ["10.3.0.1"]);
  world.removeExport(WEST, CART);
  await world.settle();
  assert.deepEqual(takeWrites(world), ["create", "update", "update", "delete"]);
});

test("ServiceEntryController writes nothing if a user's ServiceEntry has the host, and reports it", async () => {
  await using world = await importing();
  const spec = { hosts: ["cart.shop.svc.clusterset.local"] };
  world.api.put(ENTRIES, { metadata: { namespace: "shop", name: "manual" }, spec });
  await world.settle();
  assert.deepEqual(world.api.keys(ENTRIES), ["shop/manual"]);
  assert.match(warningsOf(world), /^ServiceEntry manual has the host/);
  world.api.put(ENTRIES, { metadata: { namespace: "shop", name: "manual" }, spec: { hosts: ["a.example"] } });
  await world.settle();
  assert.deepEqual(addressesOf(world), ["10.2.0.1"]);
  assert.equal(warningsOf(world), "");
});

test("ServiceEntryController reports missing permissions, a missing CRD and refusals, and imports continue", async () => {
  let refusedVerb = "list";
  await using world = await importing((api) => {
    api.fault = ({ resource, verb }) =>
      resource === ENTRIES && verb === refusedVerb ? status(403, "Forbidden", "denied") : undefined;
  });
  const nextWarnings = () => world.settle(70_000).then(() => warningsOf(world));
  assert.ok(world.import);
  assert.match(await nextWarnings(), /apply deploy\/with\/istio\/rbac.yaml/);
  refusedVerb = "create";
  assert.match(await nextWarnings(), /install Istio/);
  installIstio(world.api);
  assert.equal(await nextWarnings(), `ServiceEntry ${KEY}: denied`);
  refusedVerb = "";
  assert.equal(await nextWarnings(), "");
  assert.deepEqual(addressesOf(world), ["10.2.0.1"]);
});

test("a ServiceEntry that a finalizer holds follows the endpoints, and is emptied after the import", async () => {
  await using world = await importing();
  world.api.setFinalizers(ENTRIES, KEY, ["example.com/backup"]);
  world.api.remove(ENTRIES, KEY);
  await world.settle();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.8")]));
  await world.settle();
  assert.deepEqual(addressesOf(world), ["10.2.0.8"]);
  world.removeExport(WEST, CART);
  await world.settle();
  assert.deepEqual(world.api.get(ENTRIES, KEY)?.spec, {
    hosts: ["cart.shop.svc.clusterset.local"],
    resolution: "STATIC",
  });
  assert.deepEqual(takeWrites(world), ["create", "update", "update"]);
});
