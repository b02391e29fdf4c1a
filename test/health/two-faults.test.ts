import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { memberView } from "../kubernetes/world.ts";
import { CART, EAST, makeEndpoint, WEST } from "../resolve/builders.ts";
import {
  addressesOf,
  among,
  CART_PODS,
  CONTROL,
  inWest,
  isDaemon,
  onNode,
  podsOn,
  startWorld,
} from "./world.ts";

const ALL = addressesOf(CART_PODS);
const isControl = ({ host }: HostPort): boolean => host === CONTROL.host;

test("HealthCheck leaves a service whose pods all end while their daemon restarts", async () => {
  using world = await startWorld((world) => world.export("blog/web", podsOn([1, 2], 1, 60)));
  world.setPeer(WEST, "restarting");
  world.network.fail(isDaemon);
  world.network.fail(among(CART_PODS));
  await world.run(9_000);
  await world.run(30_000, () => assert.deepEqual([world.avoided(), world.avoided("blog/web")], [ALL, []]));
});

for (const verdict of ["connected", "unreachable"] as const)
  test(`HealthCheck keeps only the working VMs of a service behind a broken path, while the peer is ${verdict}`, async () => {
    const machines = ["10.9.0.1", "10.9.0.2"].map((each) => makeEndpoint(each));
    using world = await startWorld((world) => world.export("bank/db", [...CART_PODS, ...machines]));
    world.network.fail(inWest);
    world.setPeer(WEST, verdict);
    await world.run(9_000);
    assert.deepEqual(world.avoided("bank/db"), ALL);
    assert.ok(
      world.west.findings!.every(({ cause }) => cause === "noRoute"),
      "no cap applies",
    );
    world.network.fail(among(machines.slice(1)));
    await world.run(9_000);
    assert.deepEqual(world.avoided("bank/db"), [...ALL, "10.9.0.2"]);
    world.network.faults.clear();
    world.setPeer(WEST, "connected");
    await world.run(12_000);
    assert.deepEqual(world.avoided("bank/db"), []);
  });

test("HealthCheck leaves a failed node for the pods of another namespace that replace the first ones", async () => {
  using world = await startWorld();
  world.network.fail(onNode(1));
  await world.run(9_000);
  world.export("shop/cart", podsOn([2], 3));
  world.export("blog/web", podsOn([1, 2], 3, 20));
  await world.run(5_000);
  assert.deepEqual(world.west.findings![0], { cause: "noRoute", node: "node-1", evidence: "otherNodes" });
});

test("HealthCheck leaves a broken path although the control pods have just stopped listening", async () => {
  using world = await startWorld();
  world.network.fail(isControl, "refused");
  await world.run(2_000);
  world.network.fail(inWest);
  await world.run(5_000);
  assert.deepEqual(world.avoided(), ALL);
});

test("HealthCheck moves nothing when an egress policy ends, and checks all endpoints again at once", async () => {
  using world = await startWorld();
  const [repairOwn, repairPath] = [world.network.fail(isControl), world.network.fail(inWest)];
  await world.run(30_000);
  // The control pods can have their next turn before the peer has.
  repairOwn();
  await world.run(1_200, () => assert.deepEqual(world.avoided(), []));
  repairPath();
  await world.run(3_000, () => assert.deepEqual(world.avoided(), []));
  assert.deepEqual([world.west.state, world.check.coverageOf(CART, WEST).isChecked], ["working", true]);
  world.network.fail(onNode(1));
  await world.run(5_000);
  assert.deepEqual(world.avoided(), addressesOf(podsOn([1], 3)));
});

test("HealthCheck leaves a path that is still broken when its own network returns after a restart", async () => {
  using world = await startWorld();
  const repair = world.network.fail(isControl);
  world.network.fail(inWest);
  await world.run(30_000);
  world.restart();
  await world.run(5_000);
  repair();
  await world.run(5_000);
  assert.deepEqual(world.avoided(), ALL);
});

test("HealthCheck checks the pods of a cluster without a daemon after any number of its own restarts", async () => {
  using world = await startWorld();
  world.network.fail(isDaemon);
  const { record: _, ...west } = memberView(WEST, { verdict: "unreachable" });
  for (let start = 0; start < 3; start += 1) {
    world.restart();
    world.check.membersChanged([memberView(EAST), west]);
    await world.run(5_000);
  }
  world.network.fail(onNode(1));
  await world.run(9_000);
  assert.deepEqual(world.avoided(), addressesOf(podsOn([1], 3)));
});

test("HealthCheck returns to a pod that refuses the check, if its node is repaired after restarts", async () => {
  const hidden = podsOn([1], 1, 50);
  const services = Object.entries({
    "shop/cart": CART_PODS,
    "blog/web": podsOn([1, 2], 1, 60),
    "bank/db": hidden,
  });
  using world = await startWorld((world) => {
    for (const [name, pods] of services) world.export(name, pods);
    world.network.fail(among(hidden));
  });
  const repair = world.network.fail(onNode(1));
  await world.run(5_000);
  // Restored endpoints do not name their nodes.
  for (const [name, pods] of services)
    world.export(
      name,
      pods.map(({ address }) => makeEndpoint(address)),
    );
  const isAvoided = () => assert.deepEqual(world.avoided("bank/db"), addressesOf(hidden));
  for (let start = 0; start < 2; start += 1) {
    world.restart();
    await world.run(70_000, isAvoided);
  }
  for (const [name, pods] of services) world.export(name, pods);
  await world.run(5_000, isAvoided);
  repair();
  await world.run(15_000);
  assert.deepEqual([world.avoided(), world.avoided("bank/db")], [[], []]);
});

test("HealthCheck still leaves a refusing port after a restart, although most of its pods now time out", async () => {
  const pods = podsOn([1, 2, 3], 3);
  using world = await startWorld((world) => world.export("shop/cart", pods));
  const repair = world.network.fail(among(pods), "refused");
  await world.run(9_000);
  repair();
  world.network.fail(among(podsOn([1], 3)), "refused");
  world.network.fail(among(podsOn([2, 3], 3)));
  world.restart();
  await world.run(60_000, () => assert.deepEqual(world.avoided(), addressesOf(pods)));
  world.network.faults.clear();
  await world.run(40_000);
  assert.deepEqual(world.avoided(), []);
});

test("traffic soon returns to a repaired node while the same port refuses on the other nodes", async () => {
  using world = await startWorld();
  world.network.fail(onNode(2), "refused");
  await world.run(20_000);
  const repair = world.network.fail(onNode(1));
  await world.run(20_000);
  assert.deepEqual(world.avoided(), addressesOf(CART_PODS));
  repair();
  await world.run(12_000);
  assert.deepEqual(world.avoided(), addressesOf(podsOn([2], 3)));
});
