import assert from "node:assert/strict";
import { test } from "node:test";
import { maySelect } from "../../../src/kubernetes/service-import/service-view.ts";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { type Json, status } from "../memory-api.ts";
import {
  addressesOf,
  annotationsOf,
  CRDS,
  crd,
  DERIVED,
  labelsOf,
  POLICIES,
  SLICES,
  selectedPods,
  World,
} from "../world.ts";

const [NAMESPACE = "", NAME = ""] = DERIVED.split("/");
const OWN_POLICY = { metadata: { namespace: "shop", name: "cart" }, spec: { targetRef: { name: "cart" } } };
const EAST_CART = makeState(EAST, {}, [makeEndpoint("10.1.0.1"), makeEndpoint("10.1.0.2")]);
const WEST_CART = makeState(WEST, { ports: [HTTP, { name: "admin", protocol: "TCP", port: 81 }] }, [
  makeEndpoint("10.2.0.1"),
]);

/** Starts a world in which east exports cart, whose Service selects pods, and a FailoverPolicy prefers the pods of east. */
async function preferring(): Promise<World> {
  const world = await World.begun((api) => {
    api.put(CRDS, crd(POLICIES));
    api.put(POLICIES, OWN_POLICY);
    const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: "web" }];
    api.put("services", {
      metadata: { namespace: "shop", name: "cart" },
      spec: { selector: { app: "cart" }, ports },
    });
    api.put(SLICES, selectedPods("cart", ["10.1.0.1", "10.1.0.2"]));
  });
  world.setExport(EAST_CART);
  world.setExport(WEST_CART);
  await world.settle(5_000);
  return world;
}

/** Writes the EndpointSlice that Kubernetes writes for a Service with a selector. */
function list(world: World, ...addresses: readonly string[]): void {
  world.api.put(SLICES, selectedPods(NAME, addresses, { "causeway.dev/managed-by": "causeway" }));
  world.api.put("endpoints", { metadata: { namespace: NAMESPACE, name: NAME } });
}

/** Whether kube-proxy reads the imported slices that contain the endpoints of this cluster. */
function isOursRead(world: World): boolean {
  const own = world.slicesFrom(EAST);
  assert.deepEqual(addressesOf(own), ["10.1.0.1", "10.1.0.2"]);
  return own.every((slice) => labelsOf(slice)["kubernetes.io/service-name"] === NAME);
}

function portsOf(world: World): readonly unknown[] {
  return items(fields(world.derived?.spec).ports).map((port) => {
    const { name, targetPort } = fields(port);
    return [name, targetPort];
  });
}

test("LocalSelector selects the pods of this cluster if a FailoverPolicy prefers them", async () => {
  await using world = await preferring();
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" });
  assert.deepEqual(portsOf(world), [
    ["http", "web"],
    ["admin", "not-here"],
  ]);
  assert.deepEqual(Object.keys(labelsOf(world.derived)), ["causeway.dev/managed-by"]);
});

test("DerivedServices knows of a selector that it has written before the watch reports it", async () => {
  await using world = await preferring();
  world.api.remove(POLICIES, CART);
  await world.settle(10_000);
  assert.equal(maySelect(world.kubernetes.controllers!.imports.derived.viewOf(CART)), false);
  world.api.stallWatches("services");
  world.api.put(POLICIES, OWN_POLICY);
  await world.settle(2_000);
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" });
  assert.equal(maySelect(world.kubernetes.controllers!.imports.derived.viewOf(CART)), true);
});

test("LocalSelector says why there is no selector whenever the policy prefers this cluster", async () => {
  await using world = await preferring();
  const reason = async (spec: object = {}) => {
    world.api.put(POLICIES, { ...OWN_POLICY, spec: { ...OWN_POLICY.spec, ...spec } });
    await world.settle();
    return annotationsOf(world.derived)["causeway.dev/no-selector"];
  };
  const westFirst = { tiers: [{ type: "Clusters", clusters: [WEST] }, { type: "OwnCluster" }] };
  assert.equal(await reason(), undefined);
  assert.match(text(await reason({ minReady: 2 })), /does not always use all ready pods/);
  assert.equal(await reason(westFirst), undefined);
  world.api.edit("services", "shop/cart", (service) => {
    service.spec = { ...fields(service.spec), selector: {} };
  });
  assert.equal(await reason(), "The exported Service has no selector");
  assert.equal(await reason(westFirst), undefined);
});

test("LocalSelector keeps the imported slices in use until Kubernetes has written all endpoints", async () => {
  await using world = await preferring();
  assert.ok(isOursRead(world));
  list(world, "10.1.0.1");
  await world.settle(5_000);
  assert.ok(isOursRead(world), "an endpoint is missing");
  list(world, "10.1.0.1", "10.1.0.2");
  await world.settle(5_000);
  assert.ok(!isOursRead(world));
  list(world, "10.1.0.2");
  await world.settle(5_000);
  assert.ok(!isOursRead(world), "a short difference does not change that");
});

test("removeBuiltInSlices deletes the slices of Kubernetes when the selector is removed", async () => {
  await using world = await preferring();
  list(world, "10.1.0.1", "10.1.0.2");
  await world.settle(5_000);
  world.api.remove(POLICIES, "shop/cart");
  await world.settle(5_000);
  assert.equal(fields(world.derived?.spec).selector, undefined);
  assert.ok(isOursRead(world));
  assert.equal(world.api.get(SLICES, `${DERIVED}-ipv4`), undefined);
  assert.equal(world.api.get("endpoints", DERIVED), undefined);
});

test("removeBuiltInSlices keeps the slices of Kubernetes while the API server refuses to remove the selector", async () => {
  await using world = await preferring();
  list(world, "10.1.0.1", "10.1.0.2");
  await world.settle(5_000);
  world.api.fault = ({ verb, resource }) =>
    verb === "update" && resource === "services" ? status(422, "Invalid", "denied by policy") : undefined;
  world.api.remove(POLICIES, "shop/cart");
  await world.settle(60_000);
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" });
  assert.deepEqual(
    world.api.writes.filter(({ verb, name }) => verb === "delete" && name?.startsWith(NAME)),
    [],
  );
  world.api.fault = () => undefined;
  await world.settle(1_200_000);
  assert.equal(fields(world.derived?.spec).selector, undefined);
  assert.equal(world.api.get(SLICES, `${DERIVED}-ipv4`), undefined);
});

test("LocalSelector keeps the imported slices in use while the API server refuses a new selector", async () => {
  await using world = await preferring();
  list(world, "10.1.0.1", "10.1.0.2");
  await world.settle(5_000);
  assert.ok(!isOursRead(world));
  world.api.fault = ({ verb, resource }) =>
    verb === "update" && resource === "services" ? status(422, "Invalid", "denied by policy") : undefined;
  world.api.edit("services", "shop/cart", (service) => {
    service.spec = { ...fields(service.spec), selector: { app: "cart-2" } };
  });
  await world.settle(5_000);
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" });
  assert.ok(isOursRead(world));
  world.api.fault = () => undefined;
  await world.settle(70_000);
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart-2" });
  assert.ok(!isOursRead(world));
});

test("removeBuiltInSlices deletes the slices of Kubernetes when the import is removed", async () => {
  await using world = await preferring();
  list(world, "10.1.0.1", "10.1.0.2");
  await world.settle(5_000);
  const before: Json | undefined = world.derived;
  world.removeExport(WEST, EAST_CART.record.service);
  await world.settle(5_000);
  assert.deepEqual(fields(world.derived?.spec).selector, { app: "cart" }, "until the Service is deleted");
  world.removeExport(EAST, EAST_CART.record.service);
  await world.settle(5_000);
  assert.deepEqual(fields(world.derived?.spec).clusterIP, fields(before?.spec).clusterIP);
  assert.equal(fields(world.derived?.spec).selector, undefined);
  assert.deepEqual([world.slices(), world.api.get(SLICES, `${DERIVED}-ipv4`)], [[], undefined]);
});

test("removeBuiltInSlices empties a slice of Kubernetes that a finalizer holds", async () => {
  await using world = await preferring();
  list(world, "10.1.0.1", "10.1.0.2");
  world.api.setFinalizers(SLICES, `${DERIVED}-ipv4`, ["example.com/backup"]);
  await world.settle(5_000);
  world.api.remove(POLICIES, "shop/cart");
  await world.settle(5_000);
  assert.deepEqual(world.api.get(SLICES, `${DERIVED}-ipv4`)?.endpoints, []);
  assert.ok(isOursRead(world));
});
