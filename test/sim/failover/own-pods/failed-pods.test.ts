/** Which failures of local pods move traffic, and which of them the check misses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { addressesOf, among } from "../../../health/world.ts";
import { CART, makeEndpoint } from "../../../resolve/builders.ts";
import { expectLeft, isLocal, onNodes, podsOn, startScene, WEB } from "./local-layout.ts";
import { ENDPOINT_MS, type OwnScene } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };
const VMS = [makeEndpoint("192.0.2.10"), makeEndpoint("192.0.2.11")];

function startWithVms(): Promise<OwnScene> {
  return startScene({ cart: [], web: THREE.web, prepare: ({ cluster }) => cluster.setMachines(CART, VMS) });
}

test("a broken node stays out while its pod is replaced, and a pod elsewhere is unready for a moment", async () => {
  const [first, second] = podsOn(1, 1, 2);
  const replaced = [first!, second!, ...podsOn(2, 3)];
  await using scene = await startScene({ cart: THREE.cart });
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1");
  for (const [pods, forMs] of [
    [replaced, 20_000],
    [replaced.with(0, { ...first!, ready: false, serving: false }), 5_000],
    [replaced, 70_000],
  ] as const) {
    scene.cluster.setPods(CART, pods);
    await expectLeft(scene, "10.1.3.2", forMs);
  }
});

for (const hasRestarted of [false, true]) {
  test(`clients leave a broken node again after the only other replica was unready${hasRestarted ? ", also after a restart" : ""}`, async () => {
    const pods = podsOn(1, 1, 3);
    await using scene = await startScene({ cart: pods, web: podsOn(2, 1, 2) });
    scene.network.fail(onNodes(3));
    await expectLeft(scene, "10.1.3.1");
    if (hasRestarted) await scene.restart();
    await expectLeft(scene, "10.1.3.1");
    scene.cluster.setPods(CART, pods.with(0, { ...pods[0]!, ready: false, serving: false }));
    await scene.run(5_000);
    scene.cluster.setPods(CART, pods);
    await expectLeft(scene, "10.1.3.1", 20_000);
  });
}

test("a pod that has refused stays out while it is silent, and other pods of its service respond", async () => {
  await using scene = await startScene(THREE);
  const endRefusals = scene.network.fail(among(THREE.cart.slice(2)), "refused");
  await expectLeft(scene, "10.1.3.1");
  endRefusals();
  const repair = scene.network.fail(among(THREE.cart.slice(2)));
  await scene.run(70_000, () => assert.ok(!scene.reached().includes("10.1.3.1")));
  repair();
  await scene.run(20_000);
  assert.ok(scene.reached().includes("10.1.3.1"));
});

test("clients leave a pod that refuses after it has been silent for a minute", async () => {
  await using scene = await startScene(THREE);
  const endSilence = scene.network.fail(among(THREE.cart.slice(2)));
  await scene.run(60_000);
  endSilence();
  scene.network.fail(among(THREE.cart.slice(2)), "refused");
  await expectLeft(scene, "10.1.3.1");
});

for (const ageMs of [4_000, 5_500, 7_000]) {
  test(`clients leave a node that breaks ${ageMs} ms after the daemon has started`, async () => {
    await using scene = await startScene({ ...THREE, ageMs });
    scene.network.fail(onNodes(3));
    await expectLeft(scene, "10.1.3.1", 5_000);
  });
}

test("a node that breaks before its pods have responded for 2 s keeps its traffic", async () => {
  await using scene = await startScene({ ...THREE, ageMs: 1_000 });
  scene.network.fail(onNodes(3));
  await scene.run(20_000, () => assert.ok(scene.reached().includes("10.1.3.1")));
});

for (const laterMs of [500, 2_000, 3_500]) {
  test(`clients leave a node that breaks ${laterMs} ms after the pods on the other nodes were replaced`, async () => {
    await using scene = await startScene({ cart: THREE.cart, ageMs: 20_000 });
    scene.cluster.setPods(CART, [...podsOn(5, 1, 2), ...podsOn(1, 3)]);
    await scene.run(laterMs);
    scene.network.fail(onNodes(3));
    await expectLeft(scene, "10.1.3.1", 6_000);
  });
}

test("clients leave the new pod of another namespace on a node that is already blamed", async () => {
  await using scene = await startScene({ ...THREE, cart: [] });
  scene.network.fail(onNodes(3));
  await scene.run(15_000);
  scene.cluster.setPods(CART, THREE.cart);
  await expectLeft(scene, "10.1.3.1", 6_000);
  assert.ok(scene.reached().includes("10.1.1.1"));
});

test("status warns of a service's only pod on a broken node, also after new pods have started elsewhere", async () => {
  await using scene = await startScene({ cart: podsOn(1, 3), web: podsOn(2, 1, 2) });
  scene.network.fail(onNodes(3));
  for (const pods of [podsOn(1, 3), THREE.cart]) {
    scene.cluster.setPods(CART, pods);
    await scene.run(30_000);
    assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${CART}`]);
  }
});

for (const [downMs, upMs] of [
  [1_000, 500],
  [1_500, 500],
  [1_500, 1_500],
] as const) {
  test(`clients leave a broken node while another node is down for ${downMs} ms in every ${downMs + upMs} ms`, async () => {
    await using scene = await startScene({ cart: podsOn(1, 1, 2, 3, 4, 5), web: podsOn(2, 1, 2, 3, 4, 5) });
    scene.network.fail((address) => onNodes(5)(address) && scene.clock.now() % (downMs + upMs) < downMs);
    await scene.run(ENDPOINT_MS);
    scene.network.fail(onNodes(3));
    await expectLeft(scene, "10.1.3.1");
  });
}

test("clients leave a pod on a broken node that an operator lists in its own EndpointSlice", async () => {
  await using scene = await startScene({
    cart: [],
    web: THREE.web,
    api: podsOn(3, 1, 2, 3),
    prepare: ({ cluster }) => cluster.setMachines(CART, THREE.cart),
  });
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(scene.reached(), ["10.1.1.1", "10.1.2.1"]);
});

for (const hasRestarted of [false, true]) {
  test(`clients leave a broken node again soon after an outage of the leader's node${hasRestarted ? ", also after a restart" : ""}`, async () => {
    await using scene = await startScene({ cart: podsOn(1, 1, 2, 3, 4, 5), web: podsOn(2, 1, 2, 3, 4, 5) });
    scene.network.fail(onNodes(5));
    await expectLeft(scene, "10.1.5.1");
    if (hasRestarted) await scene.restart();
    await expectLeft(scene, "10.1.5.1");
    const repair = scene.network.fail(onNodes(2, 3, 4));
    await scene.run(20_000);
    repair();
    await expectLeft(scene, "10.1.5.1", 5_500);
  });
}

test("after an outage of the leader's node, the pods of all namespaces leave a broken node again", async () => {
  await using scene = await startScene({ cart: podsOn(1, 1, 5), web: podsOn(2, 2, 3, 4, 5) });
  scene.network.fail(onNodes(5));
  await expectLeft(scene, "10.1.5.1");
  const repair = scene.network.fail(onNodes(1, 3, 4));
  await scene.run(8_000);
  repair();
  await expectLeft(scene, "10.1.5.1", 7_000);
  assert.ok(!scene.reached(WEB).includes("10.1.5.2"));
});

test("status warns if a restarted daemon is left with only the pod on a broken node", async () => {
  await using scene = await startScene({ cart: podsOn(1, 1, 3), web: podsOn(2, 1, 2) });
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1");
  scene.cluster.setPods(CART, podsOn(1, 3));
  await scene.restart();
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${CART}`]);
});

test("clients leave a local VM that times out, also after a restart and an outage of the daemon's node, until it responds again", async () => {
  await using scene = await startWithVms();
  const repair = scene.network.fail(among(VMS.slice(1)));
  const expectOne = () =>
    assert.deepEqual(
      scene.reached().filter((each) => each.startsWith("192.")),
      ["192.0.2.10"],
    );
  await scene.run(ENDPOINT_MS);
  expectOne();
  assert.deepEqual(await scene.listProblems(), ["warning EndpointsUnreachable east"]);
  await scene.restart();
  await scene.run(20_000, expectOne);
  const reconnect = scene.network.fail((target) => isLocal(target) || among(VMS)(target));
  await scene.run(8_000);
  reconnect();
  await scene.run(15_000);
  expectOne();
  repair();
  await scene.run(120_000);
  assert.deepEqual([scene.reached(), await scene.listProblems()], [addressesOf(VMS), []]);
});

test("local VMs keep their traffic if a firewall blocks the daemon from all of them, or its own node is cut off", async () => {
  await using scene = await startWithVms();
  const expectBoth = () => assert.deepEqual(scene.reached(), addressesOf(VMS));
  for (const isBlocked of [among(VMS), (target: HostPort) => among(VMS)(target) || isLocal(target)]) {
    const repair = scene.network.fail(isBlocked);
    await scene.run(20_000, expectBoth);
    repair();
    await scene.run(20_000, expectBoth);
  }
});

for (const afterMs of [300, 700, 1_200, 2_000])
  test(`traffic leaves a node that breaks ${afterMs} ms after an outage of the leader's node`, async () => {
    const others = Array.from({ length: 9 }, (_, at) => podsOn(10 + at, 1, 2, 3, 4, 5));
    await using scene = await startScene({
      cart: podsOn(1, 2),
      prepare: (prepared) => {
        for (const [at, pods] of others.entries()) prepared.export(parseServiceName(`mail/s${at}`), pods, []);
      },
      ageMs: 13_000,
    });
    const repair = scene.network.fail(isLocal);
    await scene.run(8_000);
    repair();
    await scene.run(afterMs);
    scene.network.fail(onNodes(2));
    await expectLeft(scene, "10.1.2.1");
  });

test("traffic leaves a broken node again if the other pods are unready just after a restart", async () => {
  await using scene = await startScene({ cart: THREE.cart });
  scene.network.fail(onNodes(3));
  await expectLeft(scene, "10.1.3.1");
  await scene.restart();
  await scene.run(1_000);
  scene.cluster.setPods(
    CART,
    THREE.cart.map((pod, at) => (at < 2 ? { ...pod, ready: false, serving: false } : pod)),
  );
  await scene.run(8_000);
  scene.cluster.setPods(CART, THREE.cart);
  await expectLeft(scene, "10.1.3.1", 2 * ENDPOINT_MS);
});
