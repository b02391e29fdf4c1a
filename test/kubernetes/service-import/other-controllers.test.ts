import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items } from "../../../src/text/json.ts";
import { CART, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { addServiceDefaults, FINALIZER } from "../admission.ts";
import { type MemoryApi, status } from "../memory-api.ts";
import { addressesOf, CRDS, conditionOf, DERIVED, IMPORTS, SLICES, type World } from "../world.ts";
import { importing, ipsOf, KEY, NORTH_CART, sliceKey, WEST_CART } from "./importing.ts";

const SERVICE_CIDRS = "servicecidrs.networking.k8s.io";
const CHANGED = makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }, [makeEndpoint("10.2.0.8")]);

function objectsOf(world: World): Readonly<Record<string, string>> {
  return { [SLICES]: sliceKey(world), [IMPORTS]: KEY, services: DERIVED };
}

function serviceWrites({ api }: World): readonly string[] {
  return api.writes.flatMap(({ resource, verb }) => (resource === "services" ? verb : []));
}

for (const resource of [SLICES, IMPORTS, "services"])
  test(`an import follows its export while a finalizer holds one of its ${resource}`, async () => {
    await using world = await importing();
    const [key, ips] = [objectsOf(world)[resource]!, ipsOf(world)];
    world.api.setFinalizers(resource, key, [FINALIZER]);
    world.api.remove(resource, key);
    world.setExport(CHANGED);
    await world.settle();
    assert.deepEqual(addressesOf(world.slices()), ["10.2.0.8"]);
    for (const object of [world.derived, world.import])
      assert.equal(fields(items(fields(object?.spec).ports)[0]).port, 81);
    assert.deepEqual(fields(world.api.get(resource, key)?.metadata).finalizers, [FINALIZER]);
    await world.restart();
    assert.match(
      world.kubernetes.reports.warnings()[0]!.message,
      /the finalizer example.com\/backup holds it/,
    );
    world.api.setFinalizers(resource, key, []);
    await world.settle(5_000);
    assert.notEqual(world.api.get(resource, key), undefined);
    assert.deepEqual([addressesOf(world.slices()), ipsOf(world)], [["10.2.0.8"], ips]);
    assert.doesNotMatch(JSON.stringify(world.kubernetes.reports.warnings()), /finalizer/);
  });

test("a held slice of an ended export is emptied, restores nothing, and is used again for a new export", async () => {
  await using world = await importing();
  const key = sliceKey(world);
  world.api.setFinalizers(SLICES, key, [FINALIZER]);
  world.setExport(NORTH_CART);
  world.removeExport(WEST, CART);
  await world.settle();
  assert.deepEqual(world.api.get(SLICES, key)?.endpoints, []);
  await world.restart();
  assert.deepEqual([...world.states.keys()], [NORTH]);
  world.setExport(makeState(WEST, {}, CHANGED.endpoints));
  await world.settle();
  assert.deepEqual(addressesOf([world.api.get(SLICES, key)!]), ["10.2.0.8"]);
});

test("the held objects of an ended import are emptied once, and keep their finalizers", async () => {
  await using world = await importing();
  const objects = Object.entries(objectsOf(world));
  for (const [resource, key] of objects) world.api.setFinalizers(resource, key, [FINALIZER]);
  world.removeExport(WEST, CART);
  await world.settle(70_000);
  assert.deepEqual([ipsOf(world), world.import?.status], [undefined, {}]);
  for (const [resource, key] of objects)
    assert.deepEqual(fields(world.api.get(resource, key)?.metadata).finalizers, [FINALIZER]);
  world.api.writes.length = 0;
  await world.restart();
  assert.deepEqual([world.table.size, world.api.writes], [0, []]);
});

for (const verbs of [["create", "update"], ["create"]])
  test(`a derived Service keeps the defaults that admission adds at each ${verbs.join(" and ")}`, async () => {
    await using world = await importing((api) => {
      api.mutate = (request) => (verbs.includes(request.verb) ? addServiceDefaults(request) : request.body);
    });
    await world.settle(60_000);
    assert.deepEqual(serviceWrites(world), ["create"]);
    world.setExport(CHANGED);
    await world.settle(60_000);
    assert.deepEqual(serviceWrites(world), ["create", "update"]);
    assert.equal(fields(world.derived?.spec).trafficDistribution, "PreferClose");
    assert.deepEqual(world.kubernetes.reports.warnings(), []);
    world.setExport(makeState(WEST, { trafficDistribution: "PreferSameNode" }, WEST_CART.endpoints));
    await world.settle();
    assert.equal(fields(world.derived?.spec).trafficDistribution, "PreferSameNode");
  });

const SIGNS_OF_IPV6 = {
  ServiceCIDR: (api: MemoryApi) =>
    api.put(SERVICE_CIDRS, { metadata: { name: "six" }, spec: { cidrs: ["fd00:96::/112"] } }),
  Service: (api: MemoryApi) =>
    api.put("services", {
      metadata: { namespace: "shop", name: "new" },
      spec: { ipFamilyPolicy: "PreferDualStack" },
    }),
};

async function importingFamilies(...ipFamilies: readonly ("IPv4" | "IPv6")[]): Promise<World> {
  const world = await importing((api) => api.put(CRDS, { metadata: { name: SERVICE_CIDRS } }));
  world.setExport(makeState(WEST, { ipFamilies }, [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")]));
  await world.settle();
  assert.deepEqual(serviceWrites(world), ["create"]);
  return world;
}

for (const [kind, create] of Object.entries(SIGNS_OF_IPV6))
  test(`an import with only IPv6 gets an address once a ${kind} shows that the cluster is dual-stack`, async () => {
    await using world = await importingFamilies("IPv6");
    assert.equal(conditionOf(world.import, "Ready").reason, "IPFamilyNotSupported");
    world.api.families = ["IPv4", "IPv6"];
    create(world.api);
    await world.settle();
    assert.match(JSON.stringify(ipsOf(world)), /^\["fd00:96::\d"\]$/);
    assert.deepEqual(addressesOf(world.slices()), ["fd00:2::1"]);
  });

test("an import stays ready while its second family is refused, and keeps its first address", async () => {
  await using world = await importingFamilies("IPv4", "IPv6");
  SIGNS_OF_IPV6.ServiceCIDR(world.api);
  await world.settle(200_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(serviceWrites(world), ["create", "update", "update"]);
  world.api.families = ["IPv4", "IPv6"];
  await world.settle(110_000);
  assert.deepEqual(ipsOf(world), ["10.96.0.2", "fd00:96::3"]);
});

test("a Service follows its export while a webhook denies its second family", async () => {
  await using world = await importingFamilies("IPv4", "IPv6");
  world.api.families = ["IPv4", "IPv6"];
  world.api.fault = ({ resource, body }) =>
    resource === "services" && items(fields(fields(body).spec).ipFamilies).length === 2
      ? status(403, "Forbidden", 'admission webhook "policy" denied the request')
      : undefined;
  SIGNS_OF_IPV6.ServiceCIDR(world.api);
  const changed = { ipFamilies: ["IPv4", "IPv6"], ports: [{ ...HTTP, port: 81 }] } as const;
  world.setExport(makeState(WEST, changed, [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")]));
  await world.settle(200_000);
  assert.equal(fields(items(fields(world.derived?.spec).ports)[0]).port, 81);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  world.api.fault = () => undefined;
  await world.settle(110_000);
  assert.deepEqual(ipsOf(world), ["10.96.0.2", "fd00:96::3"]);
});

test("a service that is exported again does not wait because of an earlier refusal of its second IP family", async () => {
  await using world = await importingFamilies("IPv4", "IPv6");
  world.api.families = ["IPv4", "IPv6"];
  world.api.fault = ({ resource, body }) =>
    resource === "services" && items(fields(fields(body).spec).ipFamilies).length === 2
      ? status(403, "Forbidden", 'admission webhook "policy" denied the request')
      : undefined;
  SIGNS_OF_IPV6.ServiceCIDR(world.api);
  await world.settle();
  world.removeExport(WEST, CART);
  await world.settle();
  world.api.fault = () => undefined;
  world.setExport(makeState(WEST, { ipFamilies: ["IPv4", "IPv6"] }));
  await world.settle();
  assert.deepEqual(ipsOf(world), ["10.96.0.2", "fd00:96::3"]);
});
