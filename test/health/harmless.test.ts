import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../src/model/names.ts";
import { CART, WEST } from "../resolve/builders.ts";
import { among, CART_PODS, inWest, isDaemon, onNode, pod, podsOn, startWorld, type World } from "./world.ts";

function staysFor(world: World, ms: number, service?: string): Promise<void> {
  return world.run(ms, () => assert.deepEqual(world.avoided(service), []));
}

for (const result of ["timedOut", "rejected"] as const) {
  test(`HealthCheck moves nothing for an old NetworkPolicy (${result}), and says that the service is not checked`, async () => {
    using world = await startWorld((world) =>
      world.network.fail((each) => inWest(each) && !isDaemon(each), result),
    );
    await staysFor(world, 70_000);
    world.export("shop/cart", podsOn([3, 4], 2));
    await staysFor(world, 20_000);
    assert.equal(world.west.unexplained, undefined);
    assert.match(world.check.coverageOf(CART, WEST).message, /NetworkPolicy/);
    assert.equal(world.check.coverageOf(CART, WEST).isChecked, false);
  });

  test(`HealthCheck only warns of a new NetworkPolicy (${result}) that reaches the nodes one by one`, async () => {
    using world = await startWorld((world) => world.export("blog/web", podsOn([2], 1, 50)));
    assert.equal(world.check.coverageOf(CART, WEST).isChecked, true);
    world.network.fail(among(podsOn([1], 3)), result);
    await staysFor(world, 1_600);
    world.network.fail(among(CART_PODS), result);
    await staysFor(world, 130_000);
    assert.deepEqual(world.west.unexplained, [{ service: CART, port: "http", kind: "silent" }]);
    world.restart();
    await staysFor(world, 20_000);
  });

  test(`HealthCheck moves nothing for an egress policy around the daemon (${result}), also across restarts`, async () => {
    using world = await startWorld();
    world.network.fail(() => true, result);
    for (let start = 0; start < 3; start += 1) {
      await staysFor(world, 40_000);
      assert.deepEqual([world.west.state, world.west.isBlockedHere], ["notChecked", true]);
      world.restart();
    }
  });
}

test("HealthCheck moves nothing for an egress policy that arrives with a restart", async () => {
  using world = await startWorld();
  world.network.fail(() => true);
  world.restart();
  await staysFor(world, 40_000);
});

test("HealthCheck moves nothing for an egress policy that arrives while the port of the daemons is blocked", async () => {
  using world = await startWorld();
  world.network.fail(isDaemon);
  await staysFor(world, 30_000);
  world.network.fail(() => true);
  await staysFor(world, 30_000);
  assert.deepEqual([world.west.state, world.west.isBlockedHere], ["notChecked", true]);
  world.restart();
  await staysFor(world, 30_000);
});

test("HealthCheck keeps a cluster whose only checked tenant stops listening while the port of the daemons is blocked", async () => {
  const hidden = podsOn([2, 3, 4], 20, 50);
  using world = await startWorld((world) => {
    world.export("bank/db", hidden);
    world.network.fail(among(hidden));
  });
  world.network.fail(isDaemon);
  await world.run(30_000);
  world.network.fail(among(CART_PODS), "refused");
  await world.run(130_000, () => {
    assert.deepEqual(world.avoided("bank/db"), []);
    assert.notEqual(world.west.state, "broken");
  });
  assert.equal(world.avoided().length, CART_PODS.length);
  // The refusals end when the path really breaks.
  world.network.faults.clear();
  world.network.fail(inWest);
  await world.run(15_000);
  assert.equal(world.avoided("bank/db").length, hidden.length);
});

test("HealthCheck moves nothing for outages of 1.8 s", async () => {
  using world = await startWorld();
  for (let outage = 0; outage < 10; outage += 1) {
    const repair = world.network.fail(outage % 2 === 0 ? inWest : onNode(1));
    await staysFor(world, 1_800);
    repair();
    await staysFor(world, 20_130);
  }
});

test("HealthCheck returns to a node when a slow NetworkPolicy has reached the other nodes", async () => {
  using world = await startWorld();
  world.network.fail(onNode(1));
  await world.run(8_000);
  assert.equal(world.avoided().length, 3);
  world.network.fail(onNode(2));
  await world.run(7_000);
  await staysFor(world, 70_000);
});

test("HealthCheck does not blame blocked pods because a new one is open for a moment", async () => {
  using world = await startWorld((world) => world.network.fail(among(CART_PODS)));
  world.export("shop/cart", [...CART_PODS, pod("10.2.3.1")]);
  await staysFor(world, 4_000);
  world.network.fail(onNode(3));
  await staysFor(world, 70_000);
});

test("HealthCheck moves nothing if only the port of the daemons is blocked", async () => {
  using world = await startWorld();
  world.network.fail(isDaemon);
  await staysFor(world, 30_000);
  assert.equal(world.west.state, "notVerified");
});

test("HealthCheck moves nothing on a path that has never worked", async () => {
  using world = await startWorld((world) => world.network.fail(inWest));
  await staysFor(world, 30_000);
  assert.equal(world.west.state, "notVerified");
});

test("HealthCheck moves nothing while a daemon returns at an address that it has not published yet", async () => {
  using world = await startWorld((world) => world.network.fail(among(CART_PODS)));
  world.network.fail(onNode(0));
  world.setPeer(WEST, "restarting");
  await staysFor(world, 20_000);
  world.setPeer(WEST, "connected");
  await staysFor(world, 15_000);
  world.setPeer(WEST, "connected", { checkAddresses: ["10.2.5.1:7301"] });
  await staysFor(world, 30_000);
});

test("HealthCheck does not hold a failure against the next pod with the same address", async () => {
  using world = await startWorld();
  const repair = world.network.fail(among([pod("10.2.1.1")]), "refused");
  await world.run(9_000);
  world.export("shop/cart", CART_PODS.slice(1));
  await world.run(400);
  repair();
  world.export("shop/cart", CART_PODS);
  await staysFor(world, 10_000);
});

for (const lossRatio of [0.05, 0.3])
  test(`HealthCheck moves nothing at ${100 * lossRatio} % packet loss`, async () => {
    using world = await startWorld((world) => world.export("shop/cart", podsOn([1, 2, 3], 20)));
    world.network.lossRatio = lossRatio;
    await staysFor(world, 300_000);
  });

test("HealthCheck takes no evidence from errors of its own process", async () => {
  using world = await startWorld();
  world.network.fail(inWest, "unknown");
  await staysFor(world, 30_000);
  assert.equal(world.west.state, "working");
});

test("HealthCheck lets no tenant move the traffic of another one", async () => {
  const tenant = podsOn([1, 2], 100, 100);
  using world = await startWorld((world) => {
    world.export("evil/many", tenant);
    world.export("bank/db", podsOn([3], 1));
    world.export("evil/beside", podsOn([2, 3], 1, 50));
    world.network.fail(among(podsOn([3], 1)));
  });
  const othersStay = () => assert.deepEqual([world.avoided(), world.avoided("bank/db")], [[], []]);
  for (const isAffected of [
    among(podsOn([1], 100, 100)),
    among([pod("10.2.3.50")]),
    among(tenant),
    isDaemon,
  ]) {
    world.network.fail(isAffected);
    await world.run(20_000, othersStay);
  }
});

test("HealthCheck tries no endpoint with publishNotReadyAddresses, or of a peer whose check is off", async () => {
  using world = await startWorld((world) =>
    world.export("shop/cart", CART_PODS, { record: { publishesNotReady: true } }),
  );
  assert.deepEqual(world.network.attempts.filter(among(CART_PODS)), []);
  assert.match(world.check.coverageOf(CART, WEST).message, /publishNotReadyAddresses/);
  using off = await startWorld((world) => world.setPeer(WEST, "connected", { checkAddresses: undefined! }));
  assert.deepEqual([off.network.attempts, off.west.state], [[], "notChecked"]);
});

test("HealthCheck dials no address that is forbidden", async () => {
  using world = await startWorld(() => {}, { whyForbidden: () => "it is made up" });
  assert.deepEqual([world.network.attempts, world.west.state], [[], "notVerified"]);
  assert.match(world.west.message, /not tried, because it is made up/);
  assert.equal(world.check.coverageOf(parseServiceName("shop/cart"), WEST).isChecked, false);
});

test("HealthCheck tries only daemons, and says so, where servers would see the handshakes", async () => {
  using world = await startWorld(() => {}, { whyNoEndpoints: "No endpoints here" });
  assert.deepEqual(
    world.network.attempts.filter((each) => !isDaemon(each)),
    [],
  );
  assert.match(world.west.message, /No endpoints here/);
  world.network.fail(isDaemon);
  await staysFor(world, 20_000);
});

test("HealthCheck does not verify a path on which another cluster responds", async () => {
  const error = "cluster north responds, so the pod ranges overlap";
  using world = await startWorld(() => {}, { prove: async () => ({ kind: "failed", error }) });
  assert.equal(world.west.state, "notVerified");
  assert.match(world.west.message, /pod ranges overlap/);
});

test("HealthCheck keeps the traffic on a path that never worked, and reports its share", async () => {
  using world = await startWorld((world) => world.network.fail(inWest));
  world.export("shop/cart", podsOn([3, 4], 2));
  world.export("blog/web", podsOn([2], 1, 50));
  await staysFor(world, 5_000);
  assert.partialDeepStrictEqual(world.west, { state: "notVerified", servicesInUse: 2, percentInUse: 100 });
});

test("HealthCheck moves nothing for a few lost packets to the only pod of a node that admits it", async () => {
  const [open, blocked] = [podsOn([3], 1), podsOn([3], 8, 10)];
  using world = await startWorld((world) => {
    world.export("shop/cart", [...CART_PODS, ...open]);
    world.export("bank/db", blocked);
  });
  world.network.fail(among(blocked));
  await staysFor(world, 20_000);
  let lost = 0;
  world.network.fail((address) => among(open)(address) && address.port === 8080 && ++lost <= 5);
  await staysFor(world, 15_000);
  assert.ok(lost > 5);
});
