import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, text } from "../../../src/text/json.ts";
import { type CART, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { type Json, status } from "../memory-api.ts";
import { addressesOf, conditionOf, DERIVED, eventsOf, IMPORTS, SLICES, World } from "../world.ts";
import { importing, ipsOf, NORTH_CART, readiness, WEST_CART, WEST_HEADLESS_DB } from "./importing.ts";

const ORDERS = makeState(NORTH, { service: "shop/orders" as typeof CART }).record.service;

test("ServiceImportController writes all changes within 5 s after an outage of the API server", async () => {
  await using world = await importing();
  world.setExport(WEST_HEADLESS_DB);
  await world.settle();
  world.api.goAway();
  world.removeExport(WEST, WEST_HEADLESS_DB.record.service);
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.7")]));
  world.setExport(makeState(NORTH, { service: ORDERS }, [makeEndpoint("10.3.0.5")]));
  await world.settle(60_000);
  world.api.comeBack();
  await world.settle(5_000);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.7"]);
  assert.deepEqual(addressesOf(world.slices(ORDERS)), ["10.3.0.5"]);
  assert.equal(conditionOf(world.api.get(IMPORTS, ORDERS), "Ready").status, "True");
  assert.equal(world.api.get(IMPORTS, "shop/db"), undefined);
  assert.deepEqual(world.slices(WEST_HEADLESS_DB.record.service), []);
});

for (const [code, reason] of [
  [503, "Busy"],
  [409, "Conflict"],
  [404, "NotFound"],
] as const) {
  test(`writeSlices demotes endpoints only after their successors are written, while the API server answers ${reason}`, async () => {
    await using world = await importing();
    const asleep = { ready: false, serving: false };
    world.setExport(makeState(NORTH, {}, [makeEndpoint("10.3.0.1", asleep)]));
    await world.settle(1_000);
    const ofNorth = text(fields(world.slicesFrom(NORTH)[0]?.metadata).name);
    world.api.fault = ({ verb, name }) =>
      verb === "update" && name === ofNorth ? status(code, reason, "not now") : undefined;
    world.setExport(NORTH_CART);
    world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1", asleep)]));
    await world.settle(3_000);
    assert.deepEqual(readiness(world.slicesFrom(WEST)), [true, true]);
    world.api.fault = () => undefined;
    await world.settle(10_000);
    assert.deepEqual(readiness(world.slicesFrom(WEST)), [false]);
    assert.deepEqual(readiness(world.slicesFrom(NORTH)), [true]);
  });
}

for (const code of [503, 403])
  test(`writeSlices removes a port only after its successors are written, while the API server answers ${code}`, async () => {
    await using world = await importing();
    const dns = { name: "dns", protocol: "UDP", port: 53 } as const;
    const both = [{ ...HTTP, port: 8080 }, dns];
    const portsOf = (slices: readonly Json[]) =>
      slices.flatMap(({ ports }) => items(ports).map((port) => text(fields(port).name))).toSorted();
    world.setExport(makeState(WEST, { ports: [HTTP, dns] }, [makeEndpoint("10.2.0.1", { ports: both })]));
    await world.settle();
    world.api.fault = ({ verb, resource }) =>
      verb === "create" && resource === SLICES ? status(code, "Refused", "not now") : undefined;
    // North's export is older and has another port number for "http". It wins the conflict, so the port leads only to north.
    world.setExport(
      makeState(NORTH, { ports: [{ ...HTTP, port: 81 }], exportedAtMs: 1 }, NORTH_CART.endpoints),
    );
    await world.settle(3_000);
    assert.deepEqual(portsOf(world.slicesFrom(WEST)), ["dns", "http"]);
    world.api.fault = () => undefined;
    await world.settle(70_000);
    assert.deepEqual(portsOf(world.slicesFrom(WEST)), ["dns"]);
    assert.deepEqual(portsOf(world.slicesFrom(NORTH)), ["http"]);
  });

test("ServiceImportController reports the message of a refused write, and retries", async () => {
  await using world = await World.begun();
  let attempts = 0;
  world.api.fault = ({ verb, resource }) => {
    if (verb !== "create" || resource !== "services") return undefined;
    attempts += 1;
    return status(403, "Forbidden", `exceeded quota: services=${attempts}`);
  };
  world.setExport(WEST_CART);
  await world.settle(20_000);
  const { status: ready, reason, message } = conditionOf(world.import, "Ready");
  assert.deepEqual([ready, reason], ["False", "Pending"]);
  assert.equal(message, `Service ${DERIVED}: exceeded quota: services=1`);
  assert.ok(attempts <= 3, `${attempts} attempts in 20 s`);
  await world.settle(600_000);
  assert.ok(attempts <= 16, `${attempts} attempts in ten minutes`);
  assert.notEqual(
    conditionOf(world.import, "Ready").message,
    message,
    "a new message is written after a while",
  );
  assert.deepEqual(eventsOf(world), ["Warning Pending ServiceImport/cart"]);
  world.api.fault = () => undefined;
  await world.settle(1_200_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
});

test("ServiceImportController keeps a ready import while a webhook refuses changes", async () => {
  await using world = await importing();
  world.api.fault = ({ verb, resource }) =>
    verb === "update" && resource === "services" ? status(422, "Invalid", "denied by policy") : undefined;
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }, [makeEndpoint("10.2.0.8")]));
  await world.settle();
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.8"]);
  assert.match(text(conditionOf(world.import, "Ready").message), /denied by policy/);
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
});

test("ServiceImportController recovers within two minutes after an outage of a webhook", async () => {
  await using world = await importing();
  world.api.fault = ({ verb }) =>
    verb === "update"
      ? status(500, "InternalError", "failed calling webhook: connection refused")
      : undefined;
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.8")]));
  await world.settle(1_800_000);
  world.api.fault = () => undefined;
  await world.settle(120_000);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.8"]);
});

test("ServiceImportController gives a new import its endpoints while the watch of Services is stalled", async () => {
  await using world = await World.begun();
  world.api.stallWatches("services");
  world.setExport(WEST_CART);
  await world.settle(10_000);
  assert.deepEqual(ipsOf(world), fields(world.derived?.spec).clusterIPs);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1", "10.2.0.2"]);
});
