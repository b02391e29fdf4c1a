/** What `status` reports about local pods. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ATTACH_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { adviceOf } from "../../../../src/problems/next-step.ts";
import { among } from "../../../health/world.ts";
import { CART, EAST, makeEndpoint } from "../../../resolve/builders.ts";
import { expectAtHome, listOwnPodProblems, onNodes, podsOn, startScene, WEB } from "./local-layout.ts";
import { ENDPOINT_MS } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };
const ATTACHED = { [ATTACH_ANNOTATION]: "cart" };
const FAILED_PODS = `warning EndpointsUnreachable ${EAST}`;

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

test("a pod of an operator's own EndpointSlice is not said to keep its traffic after clients have left its node", async () => {
  await using scene = await startScene({
    cart: [],
    web: THREE.web,
    api: podsOn(3, 1, 2, 3),
    prepare: ({ cluster }) => cluster.setMachines(CART, THREE.cart),
  });
  scene.network.fail(onNodes(3));
  await scene.run(20_000);
  assert.deepEqual([scene.reached(), await scene.listProblems()], [["10.1.1.1", "10.1.2.1"], [FAILED_PODS]]);
});

test("the warning about a broken node ends when its pods are gone, and new pods there get no traffic", async () => {
  await using scene = await startScene({ cart: THREE.cart });
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [FAILED_PODS]);
  scene.cluster.setPods(CART, podsOn(1, 1, 2, 4));
  await scene.run(2_000);
  assert.deepEqual(await scene.listProblems(), []);
  scene.cluster.setPods(CART, [...podsOn(1, 1, 2, 4), ...podsOn(2, 3)]);
  await scene.run(2_000);
  assert.deepEqual(
    [scene.reached().includes("10.1.3.2"), await scene.listProblems()],
    [false, [FAILED_PODS]],
  );
});

test("timeouts of a node are not critical for an attached Service, and no message advises deleting its pods", async () => {
  await using scene = await startScene({
    ...THREE,
    prepare: ({ cluster }) => cluster.annotate("cart", ATTACHED),
  });
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [`warning EndpointsSilent Service ${CART}`, FAILED_PODS]);
  for (const { message } of (await scene.readOutputs()).problems) assert.doesNotMatch(message, /delete/);
});

test("timeouts of a node are not critical for a service that has all its pods there", async () => {
  await using scene = await startScene({ ...THREE, web: podsOn(2, 3) });
  scene.network.fail(onNodes(3));
  await scene.run(ENDPOINT_MS);
  assert.deepEqual(await scene.listProblems(), [
    `warning EndpointsSilent ${WEB}`,
    FAILED_PODS,
    `warning LastResort ${WEB}`,
  ]);
});

test("timeouts of a node are not critical if the limit for overloads keeps some of its pods in use", async () => {
  const crowded = [1, 2, 3, 4, 5].flatMap((number) => podsOn(number, 3));
  await using scene = await startScene({ cart: [...podsOn(1, 1, 2), ...crowded] });
  scene.network.fail((address) => onNodes(3)(address) && address.port === 8080);
  await scene.run(ENDPOINT_MS);
  assert.equal(scene.reached().filter((host) => onNodes(3)({ host, port: 8080 })).length, 1);
  assert.deepEqual(await scene.listProblems(), [FAILED_PODS]);
});
