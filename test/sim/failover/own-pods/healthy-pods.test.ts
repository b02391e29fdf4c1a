/** Healthy local pods keep their traffic, although the daemon's handshakes with them time out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { addressesOf, among } from "../../../health/world.ts";
import { CART, EAST } from "../../../resolve/builders.ts";
import {
  API,
  addNodes,
  expectAtHome,
  isLocal,
  listOwnPodProblems,
  onNodes,
  podsOn,
  startScene,
  WEB,
} from "./local-layout.ts";
import { ENDPOINT_MS, type OwnScene, podAt } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };
const FIVE = { cart: podsOn(1, 1, 2, 3, 4, 5), web: podsOn(2, 1, 2, 3, 4, 5) };

test("pods that a drain has moved keep their traffic if an old policy reaches them late", async () => {
  const [cart, web, newCart, newWeb] = [podsOn(1, 3), podsOn(2, 3), podsOn(1, 4), podsOn(2, 4)];
  await using scene = await startScene({
    cart,
    web,
    api: podsOn(3, 1, 2),
    prepare: ({ network }) => network.fail(among([...cart, ...web])),
  });
  scene.cluster.setPods(CART, newCart);
  scene.cluster.setPods(WEB, newWeb);
  await scene.run(1_000);
  scene.network.fail(among([...newCart, ...newWeb]));
  await expectAtHome(scene, newCart);
  assert.deepEqual(await scene.listProblems(), []);
});

test("new pods keep their traffic if an old policy for their version reaches them late", async () => {
  const [v1, v2, newV2] = [podsOn(1, 1, 2, 3), podsOn(2, 1, 2, 3), podsOn(3, 1, 2, 3)];
  await using scene = await startScene({
    cart: [...v1, ...v2],
    prepare: ({ network }) => network.fail(among(v2)),
  });
  scene.cluster.setPods(CART, [...v1, ...newV2]);
  await scene.run(1_000);
  scene.network.fail(among(newV2));
  await expectAtHome(scene, [...v1, ...newV2]);
  assert.deepEqual(await scene.listProblems(), []);
});

test("a canary behind an old policy keeps its traffic beside a service that a new policy blocks", async () => {
  const [cart, canary, web] = [podsOn(1, 1, 2), podsOn(7, 3), podsOn(2, 2, 3)];
  await using scene = await startScene({ cart, web });
  scene.network.fail(among([...web, ...canary]));
  await scene.run(6_000);
  scene.cluster.setPods(CART, [...cart, ...canary]);
  await scene.run(1_000);
  await expectAtHome(scene, [...cart, ...canary]);
});

for (const [what, cart, web] of [
  ["some pods of a service", THREE.cart, podsOn(2, 1, 2, 4)],
  ["all pods of two namespaces", podsOn(1, 3), podsOn(2, 3)],
] as const)
  test(`new policies for ${what} that are alone on their node move no traffic, also after a restart`, async () => {
    await using scene = await startScene({ cart, web, api: podsOn(3, 1, 2, 4) });
    scene.network.fail(onNodes(3));
    await expectAtHome(scene, cart, 60_000);
    await scene.restart();
    await expectAtHome(scene, cart);
  });

test("pods keep their traffic if a new policy selects two of three", async () => {
  await using scene = await startScene(THREE);
  scene.network.fail(among(THREE.cart.slice(1)));
  await expectAtHome(scene, THREE.cart);
});

for (const [what, result, web, canary] of [
  ["that drops", "timedOut", THREE.web, podsOn(7, 1)],
  ["that rejects", "rejected", THREE.web, podsOn(7, 1)],
  ["for pods that are alone on their nodes", "timedOut", podsOn(2, 4, 5, 6, 7, 8, 9, 10), podsOn(7, 4)],
] as const) {
  test(`a canary takes no traffic from the stable pods under a policy ${what}`, async () => {
    const all = [...THREE.cart, ...canary];
    await using scene = await startScene({ cart: THREE.cart, web });
    scene.network.fail(among(THREE.cart), result);
    await scene.run(15_000);
    scene.cluster.setPods(CART, all);
    await scene.run(1_000);
    await expectAtHome(scene, all, 30_000);
    const [warning, ...others] = listOwnPodProblems(scene);
    assert.match(
      warning!.message,
      /endpoints 10\.1\.1\.1:8080, 10\.1\.2\.1:8080.* 10\.1\.3\.1:8080 no longer respond/,
    );
    assert.deepEqual(others, []);
  });
}

test("a canary takes no traffic from the stable pods after an outage of the leader's node", async () => {
  const [stable, canary] = [podsOn(1, 4, 5), podsOn(1, 1)];
  await using scene = await startScene({ cart: stable, web: podsOn(2, 1, 2, 3) });
  scene.network.fail(onNodes(4, 5));
  await scene.run(5_000);
  scene.cluster.setPods(CART, [...stable, ...canary]);
  await scene.run(15_000);
  const repair = scene.network.fail(onNodes(2, 3));
  await scene.run(8_000);
  repair();
  await expectAtHome(scene, [...stable, ...canary]);
});

test("a pod that stalls now and then keeps its traffic", async () => {
  await using scene = await startScene(FIVE);
  for (let round = 0; round < 3; round += 1) {
    const endStall = scene.network.fail(among(FIVE.cart.slice(1, 2)));
    await expectAtHome(scene, FIVE.cart, 6_000);
    endStall();
    await expectAtHome(scene, FIVE.cart, 14_000);
  }
});

test("no node is blamed after the leader's node was cut off for a moment", async () => {
  for (let downMs = 5_000; downMs <= 12_000; downMs += 1_500) {
    await using scene = await startScene({ ...FIVE, ageMs: 30_000 });
    const repair = scene.network.fail(onNodes(2, 3, 4, 5));
    await expectAtHome(scene, FIVE.cart, downMs);
    repair();
    await expectAtHome(scene, FIVE.cart, ENDPOINT_MS);
  }
});

test("no node is blamed if the leader's node is cut off again just after it has returned", async () => {
  const cart = [...podsOn(1, 1, 2, 3), ...podsOn(3, 2)];
  const web = podsOn(2, 1, 2, 3);
  for (const gapMs of [1_300, 2_500]) {
    await using scene = await startScene({
      cart,
      web,
      prepare: ({ network }) => network.fail(among(web), "rejected"),
    });
    for (const downMs of [19_300, 7_200]) {
      const repair = scene.network.fail(onNodes(2, 3));
      await scene.run(downMs, () =>
        assert.deepEqual(scene.reached().toSorted(), addressesOf(cart).toSorted()),
      );
      repair();
      await scene.run(gapMs);
    }
    await expectAtHome(scene, cart, 6_000);
  }
});

test("a pod behind an old policy does not prolong the misses of its node after the leader's node was cut off", async () => {
  const cart = [...podsOn(2, 1, 3, 4, 5), ...podsOn(3, 1, 3)];
  const blocked = podsOn(1, 3, 5);
  for (const downMs of [12_800, 19_300]) {
    await using scene = await startScene({
      cart,
      web: [...blocked, ...podsOn(1, 2)],
      api: podsOn(4, 1, 2, 3),
      prepare: ({ network }) => network.fail(among(blocked), "rejected"),
    });
    const repair = scene.network.fail(onNodes(1, 2, 3, 5));
    await scene.run(downMs);
    repair();
    await expectAtHome(scene, cart, 6_000);
  }
});

test("a pod with hostNetwork keeps its traffic on a node whose pod network is broken, and explain does not blame it", async () => {
  const cart = [podAt("192.168.3.1")];
  await using scene = await startScene({
    ...THREE,
    cart,
    api: podsOn(3, 1, 2, 3),
    prepare: (each) => addNodes(each, 3),
  });
  scene.network.fail(onNodes(3));
  await expectAtHome(scene, cart);
  const { hasFailedPods, isOnSilentNode } = scene.daemon.pipeline.health.coverageOf(CART, EAST);
  assert.deepEqual([hasFailedPods, isOnSilentNode], [undefined, undefined]);
});

for (const [what, isBlocked] of [
  ["all nodes", isLocal],
  ["all nodes but the leader's", onNodes(2, 3, 4, 5)],
] as const) {
  test(`two nodes keep their traffic if a policy reaches them long before it applies to ${what}`, async () => {
    await using scene = await startScene(FIVE);
    scene.network.fail(onNodes(4, 5));
    await expectAtHome(scene, FIVE.cart, 12_000);
    scene.network.fail(isBlocked);
    await expectAtHome(scene, FIVE.cart);
    await scene.restart();
    await expectAtHome(scene, FIVE.cart, ENDPOINT_MS);
  });
}

for (const [what, refusing] of [
  ["all pods", THREE.cart],
  ["one pod", THREE.cart.slice(2)],
] as const) {
  test(`a new policy that hides the repair of ${what} does not keep traffic away`, async () => {
    await using scene = await startScene(THREE);
    const repair = scene.network.fail(among(refusing), "refused");
    await scene.run(ENDPOINT_MS);
    assert.ok(!scene.reached().includes("10.1.3.1"));
    repair();
    scene.network.fail(among(THREE.cart));
    await scene.run(90_000);
    await expectAtHome(scene, THREE.cart, 1_000);
    await scene.restart();
    await expectAtHome(scene, THREE.cart, ENDPOINT_MS);
  });
}

test("new pods that refuse until a policy applies to them get traffic", async () => {
  await using scene = await startScene(THREE);
  scene.network.fail(among(THREE.cart));
  await scene.run(15_000);
  let pods = THREE.cart;
  for (const [at, pod] of podsOn(3, 1, 2, 3).entries()) {
    const listen = scene.network.fail(among([pod]), "refused");
    pods = pods.with(at, pod);
    scene.cluster.setPods(CART, pods);
    await scene.run(3_000);
    listen();
    scene.network.fail(among([pod]));
    await scene.run(10_000);
  }
  await scene.run(30_000);
  await expectAtHome(scene, pods, ENDPOINT_MS);
});

for (const [what, nodes, disturb] of [
  [
    "another service scales to a third node",
    [1],
    ({ cluster }: OwnScene) => cluster.setPods(API, podsOn(3, 1, 3)),
  ],
  [
    "the leader's node is cut off",
    [1, 3, 4, 5],
    async (scene: OwnScene) => {
      const repair = scene.network.fail((address) => !onNodes(1)(address));
      await scene.run(8_000);
      repair();
    },
  ],
] as const)
  test(`two policies that reached a node at different times do not count as its failure after ${what}`, async () => {
    const [cart, web] = [podsOn(1, 2), podsOn(2, 2)];
    await using scene = await startScene({ cart, web, api: podsOn(3, ...nodes) });
    for (const pods of [web, cart]) {
      scene.network.fail(among(pods));
      await scene.run(40_000);
    }
    await disturb(scene);
    await expectAtHome(scene, cart, 40_000);
  });
