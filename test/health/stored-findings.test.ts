import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_STORED_FINDINGS } from "../../src/model/health.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { makeEndpoint, WEST } from "../resolve/builders.ts";
import {
  addressesOf,
  among,
  CART_PODS,
  CONTROL,
  ENDPOINT_MS,
  inWest,
  isDaemon,
  NODE_MS,
  onNode,
  pod,
  podsOn,
  startWorld,
  World,
} from "./world.ts";

const ALL = addressesOf(CART_PODS);
const ON_NODE_1 = addressesOf(podsOn([1], 3));

for (const [what, isAffected, result, expected] of [
  ["path", inWest, "timedOut", ALL],
  ["node", onNode(1), "timedOut", ON_NODE_1],
  ["port", among(CART_PODS), "refused", ALL],
  ["pod", among([pod("10.2.1.1")]), "timedOut", ["10.2.1.1"]],
] as const)
  test(`HealthCheck avoids a failed ${what} without a gap across a restart, and returns after the repair`, async () => {
    using world = await startWorld();
    const repair = world.network.fail(isAffected, result);
    await world.run(ENDPOINT_MS);
    world.restart();
    assert.deepEqual(world.avoided(), expected);
    await world.run(20_000, () => assert.deepEqual(world.avoided(), expected));
    repair();
    await world.run(12_000);
    assert.deepEqual(world.avoided(), []);
  });

for (const order of ["before", "after"] as const)
  test(`HealthCheck avoids a broken path across a restart, if the control pods fell silent long ${order} it broke`, async () => {
    using world = await startWorld();
    const faults = [({ host }: HostPort) => host === CONTROL.host, inWest];
    for (const isAffected of order === "before" ? faults : faults.toReversed()) {
      world.network.fail(isAffected);
      await world.run(30_000);
    }
    world.restart();
    await world.run(30_000, () => assert.deepEqual(world.avoided(), ALL));
  });

test("HealthCheck leaves a path that breaks during a restart, if the control pods fell silent long before", async () => {
  using world = await startWorld();
  world.network.fail(({ host }) => host === CONTROL.host);
  await world.run(30_000);
  world.network.fail(inWest);
  world.restart();
  await world.run(NODE_MS);
  assert.deepEqual(world.avoided(), ALL);
});

test("HealthCheck shows and stores a failed node beside more failed pods of another tenant than it can store", async () => {
  const many = podsOn([5, 6, 7], 200);
  using world = await startWorld((world) => world.export("big/web", many));
  world.network.fail(among(many.filter((_, at) => at % 20 > 0)), "refused");
  await world.run(60_000);
  world.network.fail(onNode(1));
  await world.run(ENDPOINT_MS);
  assert.equal(world.stored.get(WEST)!.findings!.length, MAX_STORED_FINDINGS);
  assert.ok(world.west.findings!.some(({ node }) => node === "node-1"));
  world.restart();
  await world.run(5_000, () => assert.deepEqual(world.avoided(), ON_NODE_1));
});

test("HealthCheck avoids a failed node after a restart, while the restored endpoints do not name their nodes", async () => {
  using world = await startWorld();
  world.network.fail(onNode(1));
  await world.run(NODE_MS);
  world.export(
    "shop/cart",
    CART_PODS.map(({ address }) => makeEndpoint(address)),
  );
  world.restart();
  assert.deepEqual(world.avoided(), ON_NODE_1);
  await world.run(1_000, () => assert.deepEqual(world.avoided(), ON_NODE_1));
  world.export("shop/cart", CART_PODS);
  await world.run(20_000, () => assert.deepEqual(world.avoided(), ON_NODE_1));
});

test("HealthCheck vouches for a cluster without a daemon also across its own restart", async () => {
  using world = await startWorld();
  world.network.fail(isDaemon);
  world.setPeer(WEST, "unreachable");
  await world.run(5_000);
  world.restart();
  assert.equal(world.check.evidenceOf(WEST), "responsive");
  await world.run(10_000, () => assert.equal(world.check.evidenceOf(WEST), "responsive"));
});

test("HealthCheck follows the leader's conclusions while it is alive, and its own afterwards", async () => {
  using world = await startWorld();
  world.isFollowing = true;
  world.network.fail(onNode(1));
  world.stored.set(WEST, {
    hasWorked: true,
    hasControl: true,
    findings: [{ cause: "noRoute", node: "node-2" }],
  });
  await world.run(ENDPOINT_MS);
  assert.deepEqual(world.avoided(), addressesOf(podsOn([2], 3)));
  world.isFollowing = false;
  await world.run(200);
  assert.deepEqual(world.avoided(), ON_NODE_1);
});

test("a replica that is still starting notices that the leader has stored or removed a finding", async () => {
  const nothing = { hasWorked: true, hasControl: true, findings: [] } as const;
  const failed = { ...nothing, findings: [{ cause: "noRoute", node: "node-1" }] } as const;
  for (const [before, after, expected] of [
    [nothing, failed, ON_NODE_1],
    [failed, nothing, []],
  ] as const) {
    // Like the resolver, this reads the findings again only for a service that is reported as changed.
    let avoided: readonly string[] = [];
    using world: World = new World({
      onServicesChanged: (services) => {
        if ([...services].some((each) => each === "shop/cart")) avoided = world.avoided();
      },
    });
    world.export("shop/cart", CART_PODS);
    world.isFollowing = true;
    world.stored.set(WEST, before);
    world.restart();
    avoided = world.avoided();
    world.stored.set(WEST, after);
    await world.run(1_000);
    assert.deepEqual(avoided, expected);
  }
});
