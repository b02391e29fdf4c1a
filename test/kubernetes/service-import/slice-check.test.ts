import assert from "node:assert/strict";
import { test } from "node:test";
import type { Endpoint } from "../../../src/model/record.ts";
import type { JsonObject } from "../../../src/text/json.ts";
import { fields, items } from "../../../src/text/json.ts";
import { makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { status } from "../memory-api.ts";
import { DERIVED, SLICES, World } from "../world.ts";

const REPORTED_MS = 15_000;
const PODS = [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")];

async function importing(endpoints: readonly Endpoint[] = PODS): Promise<World> {
  const world = await World.begun();
  world.setExport(makeState(WEST, {}, endpoints));
  await world.settle(REPORTED_MS);
  assert.equal(reportOf(world), "");
  return world;
}

function reportOf(world: World): string {
  const warnings = world.kubernetes.reports.warnings().filter(({ object }) => object === "shop/cart");
  return warnings.map(({ reason, message }) => `${reason}: ${message}`).join("\n");
}

function addForeignSlice(world: World, conditions: JsonObject, labels: JsonObject = {}): void {
  const all = {
    "kubernetes.io/service-name": DERIVED.split("/")[1]!,
    "endpointslice.kubernetes.io/managed-by": "example.com",
    ...labels,
  };
  world.api.put(SLICES, {
    metadata: { namespace: "shop", name: "foreign", labels: all },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8080 }],
    endpoints: [{ addresses: ["10.9.0.1"], conditions }],
  });
}

/** Changes each written object as a mutating webhook does, and causes a write. */
async function mutate(world: World, resource: string, change: (object: JsonObject) => void): Promise<void> {
  world.api.fault = (request) => {
    if (request.resource === resource && ["create", "update"].includes(request.verb)) change(request.body);
    return undefined;
  };
  world.setExport(makeState(WEST, {}, [...PODS, makeEndpoint("10.2.0.3")]));
  await world.settle(REPORTED_MS);
}

for (const [what, labels] of [
  ["another controller", {}],
  ["another multi-cluster controller", { "multicluster.kubernetes.io/source-cluster": "south" }],
] as const) {
  test(`SliceCheck reports a slice of ${what} that takes traffic, until it is deleted`, async () => {
    await using world = await importing();
    addForeignSlice(world, { ready: true }, labels);
    await world.settle(REPORTED_MS);
    assert.match(
      reportOf(world),
      /^WrongEndpoints: .*EndpointSlice foreign of example.com sends traffic of port 80/,
    );
    world.api.remove(SLICES, "shop/foreign");
    await world.settle(6_000);
    assert.equal(reportOf(world), "");
  });
}

test("SliceCheck reports a terminating foreign endpoint only while no endpoint is ready", async () => {
  await using world = await importing();
  addForeignSlice(world, { ready: false, serving: true, terminating: true });
  await world.settle(REPORTED_MS);
  assert.equal(reportOf(world), "");
  world.setExport(makeState(WEST));
  await world.settle(REPORTED_MS);
  assert.match(reportOf(world), /^WrongEndpoints: .*foreign/);
});

for (const [what, change, report] of [
  [
    "changes the port",
    (slice) => Object.assign(fields(items(slice.ports)[0]), { port: 1 }),
    /^WrongEndpoints: .*causeway-/,
  ],
  [
    "removes all endpoints",
    (slice) => Object.assign(slice, { endpoints: [] }),
    /^WrongEndpoints: .*no endpoint gets traffic/,
  ],
  [
    "removes one endpoint",
    (slice) => Object.assign(slice, { endpoints: items(slice.endpoints).slice(1) }),
    /^EndpointsMissing: .*endpoint 10.2.0.1 /,
  ],
  [
    "marks the slice as headless",
    (slice) => Object.assign(fields(fields(slice.metadata).labels), { "service.kubernetes.io/headless": "" }),
    /^WrongEndpoints: .*no endpoint gets traffic/,
  ],
] as const satisfies readonly (readonly [string, (slice: JsonObject) => void, RegExp])[]) {
  test(`SliceCheck reports a webhook that ${what}`, async () => {
    await using world = await importing();
    await mutate(world, SLICES, change);
    assert.match(reportOf(world), report);
  });
}

for (const [what, fault] of [
  ["fail", () => status(500, "InternalError", "failed calling webhook")],
  ["hang", () => new Promise<undefined>(() => {})],
] as const) {
  test(`SliceCheck reports outdated endpoints while writes ${what}, and not on a replica that is not the leader`, async () => {
    await using world = await importing();
    world.api.fault = ({ resource, verb }) => (resource === SLICES && verb !== "list" ? fault() : undefined);
    world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.9")]));
    await world.settle(REPORTED_MS);
    assert.match(reportOf(world), /^WrongEndpoints/);
    world.isLeader = false;
    assert.equal(reportOf(world), "");
  });
}

for (const [change, report] of [
  [{ internalTrafficPolicy: "Local" }, /^WrongEndpoints: .*internalTrafficPolicy Local/],
  [{ ports: [{ name: "http", protocol: "TCP", port: 81 }] }, /^WrongEndpoints: .*lacks port 80/],
] as const) {
  test(`SliceCheck reports a webhook that changes ${Object.keys(change).join()} of the derived Service`, async () => {
    await using world = await importing();
    const edit = (service: JsonObject) => void Object.assign(fields(service.spec), change);
    world.api.edit("services", DERIVED, edit);
    await mutate(world, "services", edit);
    assert.match(reportOf(world), report);
  });
}

test("SliceCheck reports nothing during constant changes with slow writes, or in a failover", async () => {
  await using world = await importing();
  world.setExport(makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]));
  world.api.fault = () => world.clock.sleep(700).then(() => undefined);
  for (let step = 1; step <= 80; step += 1) {
    world.setExport(
      makeState(WEST, {}, [makeEndpoint(`10.2.1.${step}`), makeEndpoint(`10.2.1.${step + 1}`)]),
    );
    if (step % 20 === 0) world.setPeerState(NORTH, step % 40 === 0 ? "connected" : "unreachable");
    await world.settle(500);
    assert.equal(reportOf(world), "", `step ${step}`);
  }
});

test("SliceCheck reads no service while nothing changes", async (t) => {
  await using world = await importing();
  const reads = t.mock.method(world.kubernetes.informers.sliceIndex, "ofService");
  await world.settle(120_000);
  assert.equal(reads.mock.callCount(), 0);
  world.setExport(makeState(WEST, {}, PODS.slice(1)));
  await world.settle(REPORTED_MS);
  assert.ok(reads.mock.callCount() > 0);
});

test("SliceCheck reports an imported slice that a webhook gives to another Service", async () => {
  await using world = await importing();
  await mutate(world, SLICES, ({ metadata }) => {
    Object.assign(fields(fields(metadata).labels), { "kubernetes.io/service-name": "other" });
  });
  assert.match(reportOf(world), /^WrongEndpoints: /);
});
