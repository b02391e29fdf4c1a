/** Which failures of local pods move traffic, and which of them the check misses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { addressesOf, among } from "../../../health/world.ts";
import { CART, makeEndpoint } from "../../../resolve/builders.ts";
import { expectLeft, isLocal, onNodes, podsOn, startScene } from "./local-layout.ts";
import { ENDPOINT_MS, type OwnScene } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };
const VMS = [makeEndpoint("192.0.2.10"), makeEndpoint("192.0.2.11")];

function startWithVms(): Promise<OwnScene> {
  return startScene({ cart: [], web: THREE.web, prepare: ({ cluster }) => cluster.setMachines(CART, VMS) });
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

test("pods that all refuse are found again soon after a restart and an outage of the daemon's node", async () => {
  const cart = podsOn(1, 4, 5);
  await using scene = await startScene({ cart });
  const endRefusals = scene.network.fail(among(cart), "refused");
  await expectLeft(scene, "10.1.4.1");
  const problems = await scene.listProblems();
  await scene.restart();
  await scene.run(1_000);
  endRefusals();
  const reconnect = scene.network.fail(isLocal);
  await scene.run(12_000);
  reconnect();
  scene.network.fail(among(cart), "refused");
  await scene.run(ENDPOINT_MS);
  assert.deepEqual([scene.reached(), await scene.listProblems()], [["10.2.1.1", "10.2.2.1"], problems]);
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
