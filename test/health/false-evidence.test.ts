import assert from "node:assert/strict";
import { test } from "node:test";
import { CART, makeEndpoint, WEST } from "../resolve/builders.ts";
import { among, CART_PODS, inWest, isDaemon, NODE_MS, onNode, podsOn, startWorld } from "./world.ts";

for (const since of ["the start", "just before"])
  test(`HealthCheck vouches for no cluster while a proxy accepts every handshake, since ${since}`, async () => {
    using world = await startWorld(
      (world) => since === "the start" && world.network.fail(inWest, "accepted"),
    );
    world.network.fail(inWest, "accepted");
    world.setPeer(WEST, "suspect");
    await world.run(1_000);
    world.setPeer(WEST, "unreachable");
    await world.run(30_000, () => assert.equal(world.check.evidenceOf(WEST), undefined));
    assert.match(world.west.message, /a proxy or sidecar answers/);
    assert.equal(world.check.coverageOf(CART, WEST).isChecked, false);
  });

test("HealthCheck lets pods outlive their daemon although their sidecars accept at every port", async () => {
  using world = await startWorld((world) => world.network.fail(among(CART_PODS), "accepted"));
  assert.equal(world.west.state, "working");
  world.network.fail(onNode(0));
  world.setPeer(WEST, "unreachable");
  await world.run(60_000, () => assert.equal(world.check.evidenceOf(WEST), "responsive"));
  assert.deepEqual(world.avoided(), []);
});

for (const rttMs of [600, 1_500])
  test(`HealthCheck moves nothing if the round trip jumps to ${rttMs} ms, and still finds a failed node`, async () => {
    using world = await startWorld();
    world.network.rttMs = rttMs;
    await world.run(60_000, () => assert.deepEqual([world.avoided(), world.west.state], [[], "working"]));
    world.network.fail(onNode(1));
    await world.run(NODE_MS + 4_000);
    assert.equal(world.avoided().length, 3);
  });

test("HealthCheck finds no proxy if only the port of the daemons accepts", async () => {
  using world = await startWorld((world) => world.network.fail(isDaemon, "accepted"));
  world.network.fail(among(podsOn([1], 3)));
  await world.run(NODE_MS + 500);
  assert.equal(world.avoided().length, 3);
});

for (const result of ["timedOut", "refused", "rejected"] as const)
  for (const failed of [["192.0.2.1"], ["192.0.2.1", "192.0.2.2"]])
    test(`HealthCheck ${failed.length === 1 ? "leaves one" : "only warns of two"} of two external addresses that were always ${result}`, async () => {
      const addresses = ["192.0.2.1", "192.0.2.2"].map((each) => makeEndpoint(each));
      using world = await startWorld((world) => {
        world.setPeer(WEST, "connected", { network: "far" });
        world.export("shop/cart", addresses, { state: { backingPods: { ready: 3, total: 3 } } });
        world.network.fail(({ host }) => failed.includes(host), result);
      });
      await world.run(10_000);
      const expected = failed.length === 1 ? [failed, undefined] : [[], "unverified"];
      await world.run(130_000, () =>
        assert.deepEqual([world.avoided(), world.west.unexplained?.[0]?.kind], expected),
      );
    });

test("HealthCheck vouches for no dead cluster behind a proxy that takes only the port of a service", async () => {
  using world = await startWorld((world) => world.network.fail(({ port }) => port === 8080, "accepted"));
  world.network.fail(inWest);
  await world.run(1_000);
  world.setPeer(WEST, "suspect");
  await world.run(1_500);
  world.setPeer(WEST, "unreachable");
  await world.run(1_000);
  await world.run(30_000, () => assert.notEqual(world.check.evidenceOf(WEST), "responsive"));
});

test("HealthCheck finds a broken path in time although the peer's daemons have a sidecar", async () => {
  using world = await startWorld((world) => world.network.fail(onNode(0), "accepted"));
  world.network.faults.clear();
  world.network.fail(inWest);
  await world.run(NODE_MS);
  assert.equal(world.check.evidenceOf(WEST), "unresponsive");
});

test("HealthCheck blames an egress policy after a restart, also if the peer's addresses arrive late", async () => {
  using world = await startWorld();
  world.network.fail(() => true);
  await world.run(20_000);
  world.setPeer(WEST, "unknown", { checkAddresses: [] });
  world.restart();
  await world.run(15_000);
  world.setPeer(WEST, "connected");
  await world.run(40_000, () => assert.deepEqual(world.avoided(), []));
});
