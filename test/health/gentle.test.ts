import assert from "node:assert/strict";
import { test } from "node:test";
import { CLOSED_PORT } from "../../src/health/scopes.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { CART, makeEndpoint, WEST } from "../resolve/builders.ts";
import { among, CART_PODS, inWest, isDaemon, podsOn, startWorld, type World } from "./world.ts";

/** The most handshakes that one port has received within any period of this length. */
function mostWithin({ network }: World, periodMs: number, isCounted: (address: HostPort) => boolean): number {
  const byPort = Map.groupBy(network.attempts.filter(isCounted), ({ host, port }) => `${host} ${port}`);
  const counts = byPort
    .values()
    .flatMap((all) =>
      all.map((first) => all.filter(({ atMs }) => atMs >= first.atMs && atMs < first.atMs + periodMs).length),
    );
  return Math.max(...counts);
}

for (const pods of [podsOn([1], 1), podsOn([1, 2], 1), CART_PODS])
  test(`HealthCheck at rest tries a port at most every 2 s, from fixed source ports, with ${pods.length} pods`, async () => {
    using world = await startWorld((world) => {
      for (const service of ["shop/cart", "shop/same-pods"]) world.export(service, pods);
    });
    world.network.attempts.length = 0;
    await world.run(120_000);
    assert.equal(mostWithin(world, 2_000, among(pods)), 1);
    assert.deepEqual(
      world.network.attempts.filter(({ reusesPort }) => !reusesPort),
      [],
    );
  });

for (const [when, disturb] of [
  ["after a miss", (world: World) => world.network.fail(among(podsOn([1], 1)))],
  ["while its cluster has no daemon", (world: World) => world.setPeer(WEST, "unreachable")],
] as const)
  test(`HealthCheck tries a port at most five times per second ${when}`, async () => {
    using world = await startWorld((world) => world.export("shop/cart", podsOn([1, 2], 1)));
    disturb(world);
    await world.run(30_000);
    assert.ok(mostWithin(world, 1_000, (each) => inWest(each) && !isDaemon(each)) <= 5);
  });

test("HealthCheck repeats a missed handshake from new source ports", async () => {
  using world = await startWorld();
  world.network.fail(among(podsOn([1], 1)));
  world.network.attempts.length = 0;
  await world.run(6_000);
  const attempts = world.network.attempts.filter(among(podsOn([1], 1)));
  assert.ok(attempts.filter(({ reusesPort }) => !reusesPort).length >= 8);
});

for (const isFailing of [false, true])
  test(`HealthCheck needs few ports of a NAT for a load balancer that ${isFailing ? "fails" : "works"}`, async () => {
    const addresses = [makeEndpoint("192.0.2.1")];
    using world = await startWorld((world) => {
      world.setPeer(WEST, "connected", { network: "far" });
      world.export("shop/cart", addresses, { state: { backingPods: { ready: 3, total: 3 } } });
    });
    if (isFailing) world.network.fail(among(addresses));
    await world.run(300_000);
    const attempts = world.network.attempts.filter(among(addresses));
    assert.ok(attempts.every(({ reusesPort, port }) => !reusesPort && port !== CLOSED_PORT));
    // A NAT keeps a port for up to two minutes, and has 64 for a node and a destination.
    assert.ok(mostWithin(world, 120_000, among(addresses)) <= (isFailing ? 32 : 18));
  });

test("HealthCheck gives a load balancer in its hold only its routine turns", async () => {
  const addresses = ["192.0.2.1", "192.0.2.2"].map((each) => makeEndpoint(each));
  const isFirst = among(addresses.slice(0, 1));
  using world = await startWorld((world) => {
    world.setPeer(WEST, "connected", { network: "far" });
    world.export("shop/cart", addresses, { state: { backingPods: { ready: 3, total: 3 } } });
  });
  for (let outage = 0; outage < 4; outage += 1) {
    const repair = world.network.fail(isFirst);
    await world.run(16_000);
    repair();
    await world.run(40_000);
  }
  assert.ok(mostWithin(world, 120_000, isFirst) < 64);
});

test("HealthCheck sends nothing to an export that forbids handshakes, and drops its findings", async () => {
  using world = await startWorld();
  world.network.fail(among(podsOn([1], 1)), "refused");
  await world.run(9_000);
  assert.equal(world.avoided().length, 1);
  world.export("shop/cart", CART_PODS, { record: { forbidsHandshakes: true } });
  await world.run(400);
  world.network.attempts.length = 0;
  await world.run(70_000, () => assert.deepEqual(world.avoided(), []));
  assert.deepEqual(world.network.attempts.filter(among(CART_PODS)), []);
  assert.match(world.check.coverageOf(CART, WEST).message, /causeway.dev\/handshakes: "off"/);
});
