/** What a daemon assumes about the pods of a node that had failed before the daemon restarted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Endpoint } from "../../../../src/model/record.ts";
import { among } from "../../../health/world.ts";
import { CART } from "../../../resolve/builders.ts";
import { API, expectAtHome, expectLeft, onNodes, podsOn, startScene, WEB } from "./local-layout.ts";
import type { OwnScene } from "./own-scene.ts";

const THREE = { cart: podsOn(1, 1, 2, 3), web: podsOn(2, 1, 2, 3) };

/** An old policy hides these pods from the daemon. Node 1 fails, the daemon restarts, and the node is repaired. */
async function restartDuringNodeFailure(hidden: readonly Endpoint[]): Promise<OwnScene> {
  const scene = await startScene({
    ...THREE,
    api: podsOn(3, 1, 2, 3),
    prepare: ({ network }) => network.fail(among(hidden)),
  });
  const repair = scene.network.fail(onNodes(1));
  await expectLeft(scene, "10.1.1.1");
  await scene.restart();
  await expectLeft(scene, "10.1.1.1");
  repair();
  await scene.run(120_000);
  return scene;
}

for (const [what, hidden] of [
  ["a whole service", THREE.cart],
  ["one pod", podsOn(1, 1)],
] as const)
  test(`an old policy for ${what} causes no warning after a restart during the failure of a node`, async () => {
    await using scene = await restartDuringNodeFailure(hidden);
    await expectAtHome(scene, THREE.cart, 600_000);
    assert.deepEqual(await scene.listProblems(), []);
  });

test("a pod behind an old policy keeps its traffic if it is left alone on a node that failed during a restart", async () => {
  await using scene = await restartDuringNodeFailure(podsOn(1, 1));
  scene.cluster.setPods(WEB, podsOn(2, 2, 3));
  scene.cluster.setPods(API, podsOn(3, 2, 3));
  await expectAtHome(scene, THREE.cart, 120_000);
});

test("clients leave a node that fails again after a restart during its first failure", async () => {
  await using scene = await restartDuringNodeFailure([]);
  await expectAtHome(scene, THREE.cart);
  scene.network.fail(onNodes(1));
  await expectLeft(scene, "10.1.1.1");
});

/** The daemon reaches none of these nodes for 10 s. */
async function cutOff(scene: OwnScene, ...nodes: readonly number[]): Promise<void> {
  const reconnect = scene.network.fail(onNodes(...nodes));
  await scene.run(10_000);
  reconnect();
}

for (const [what, result, forMs] of [
  ["refused", "refused", 1_000],
  ["accepted", undefined, 500],
] as const)
  test(`clients leave a dead node that has ${what} connections for a moment, after a restart and an outage`, async () => {
    await using scene = await startScene({
      cart: podsOn(1, 3),
      web: podsOn(2, 1, 2),
      api: podsOn(3, 1, 2, 3),
    });
    const repair = scene.network.fail(onNodes(3));
    await scene.run(12_000);
    await scene.restart();
    await scene.run(10_000);
    repair();
    const stopRefusing = result && scene.network.fail(onNodes(3), result);
    await scene.run(forMs);
    stopRefusing?.();
    scene.network.fail(onNodes(3));
    await cutOff(scene, 1, 2);
    await expectLeft(scene, "10.1.3.1");
  });

test("status reports a node that fails again during its hold, while the daemon restarts and is cut off", async () => {
  await using scene = await startScene(THREE);
  const repair = scene.network.fail(onNodes(1));
  await scene.run(15_000);
  repair();
  await scene.run(4_000);
  scene.network.fail(onNodes(1));
  await scene.restart();
  await cutOff(scene, 2, 3);
  await scene.run(90_000);
  assert.ok((await scene.listProblems()).includes(`warning EndpointsSilent ${CART}`));
});
