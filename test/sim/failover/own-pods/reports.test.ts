/** What `status` reports about local pods. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ATTACH_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { adviceOf } from "../../../../src/problems/next-step.ts";
import { addressesOf, among } from "../../../health/world.ts";
import { CART, EAST, makeEndpoint } from "../../../resolve/builders.ts";
import { expectAtHome, listOwnPodProblems, onNodes, podsOn, startScene, WEB } from "./local-layout.ts";
import { ENDPOINT_MS, type OwnScene } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };
const ATTACHED = { [ATTACH_ANNOTATION]: "cart" };
const SILENT_NODE = `warning NodePodsSilent ${EAST}`;

test("a single silent pod keeps its traffic, and a warning names it and both causes until it responds", async () => {
  await using scene = await startScene(THREE);
  const repair = scene.network.fail(among(THREE.cart.slice(2)));
  await expectAtHome(scene, THREE.cart);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${CART}`]);
  const [problem] = listOwnPodProblems(scene);
  assert.match(problem!.message, /10\.1\.3\.1:8080 .*NetworkPolicy .*readiness probe/);
  assert.match(adviceOf(problem!), /its own egress policy/);
  assert.doesNotMatch(adviceOf(problem!), /delete|masquerading/);
  repair();
  await scene.run(5_000);
  assert.deepEqual(await scene.listProblems(), []);
});

test("if too few nodes respond to blame a silent VM, the warning has a step that takes the VM out of use", async () => {
  const [first, second] = [makeEndpoint("192.0.2.10"), makeEndpoint("192.0.2.11")];
  await using scene = await startScene({
    cart: [],
    web: podsOn(2, 1),
    prepare: ({ cluster }) => cluster.setMachines(CART, [first, second]),
  });
  scene.network.fail(among([second]));
  await scene.run(ENDPOINT_MS);
  const [problem] = listOwnPodProblems(scene);
  assert.doesNotMatch(problem!.message, /pod/);
  assert.match(adviceOf(problem!), /VM .*`ready: false`/);
  scene.cluster.setMachines(CART, [first, { ...second, ready: false, serving: false }]);
  await scene.run(2_000);
  assert.deepEqual([scene.reached().includes(second.address), await scene.listProblems()], [false, []]);
});

for (const [what, prepare] of [
  ["whose services respond elsewhere", () => {}],
  ["with an attached Service", ({ cluster }: OwnScene) => cluster.annotate("cart", ATTACHED)],
] as const)
  test(`a silent node ${what} keeps its traffic, and a warning names it until it responds`, async () => {
    await using scene = await startScene({ ...THREE, prepare });
    const repair = scene.network.fail(onNodes(3));
    await scene.run(6_000);
    assert.deepEqual([scene.reached(), await scene.listProblems()], [addressesOf(THREE.cart), [SILENT_NODE]]);
    assert.match(listOwnPodProblems(scene)[0]!.message, /node node-3 .*keep their traffic.*NetworkPolicy/);
    repair();
    await scene.run(6_000);
    assert.deepEqual(await scene.listProblems(), []);
  });

test("one namespace's policy for pods that are alone on their node causes a warning about the service, and none about the node", async () => {
  await using scene = await startScene({ cart: THREE.cart, web: podsOn(2, 1, 2) });
  scene.network.fail(onNodes(3));
  await expectAtHome(scene, THREE.cart);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${CART}`]);
  assert.match(listOwnPodProblems(scene)[0]!.message, /10\.1\.3\.1:8080 .*the network of its node/);
});

test("the timeouts of a node are not critical for a service that has all its pods there", async () => {
  await using scene = await startScene({ ...THREE, web: podsOn(2, 3) });
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent ${WEB}`, SILENT_NODE]);
});

test("after an outage of the leader's node, status reports a silent node again, and not the services that respond elsewhere", async () => {
  await using scene = await startScene(THREE);
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  const reconnect = scene.network.fail(among([...THREE.cart, ...THREE.web]));
  await scene.run(20_000);
  reconnect();
  await scene.run(20_000);
  assert.deepEqual(await scene.listProblems(), [SILENT_NODE]);
  assert.equal(scene.daemon.pipeline.health.coverageOf(CART, EAST).isChecked, true);
});

test("the warning about a silent node ends when its pods are gone", async () => {
  await using scene = await startScene(THREE);
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  scene.cluster.setPods(CART, podsOn(1, 1, 2, 4));
  scene.cluster.setPods(WEB, podsOn(2, 1, 2, 4));
  await scene.run(2_000);
  assert.deepEqual(await scene.listProblems(), []);
});
