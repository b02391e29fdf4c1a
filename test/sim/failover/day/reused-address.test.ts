import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { EXPORTS } from "../../../kubernetes/world.ts";
import { CART, HTTP } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { DayScene } from "./day-scene.ts";

/** Only west exports the service, from six pods. No policy applies, and gossip is lost. */
async function loseOnlyExporter(): Promise<DayScene> {
  const scene = new DayScene(seededRandom("reused"), DEFAULT_RULES, true);
  scene.west.add(6);
  await scene.begin();
  scene.setPolicy(undefined);
  scene.east.cluster.api.remove(EXPORTS, CART);
  await scene.run(30);
  scene.setContact("suspect");
  await scene.run(2);
  scene.setContact("unreachable");
  await scene.run(12);
  return scene;
}

function inUse({ east }: DayScene): readonly string[] {
  return east.cluster.reached(CART, HTTP.name);
}

test("without gossip, clients do not reach another application at the address of a deleted pod", async () => {
  await using scene = await loseOnlyExporter();
  const { east, west } = scene;
  const deleted = west.ready.slice(0, 1);
  west.set(deleted, undefined);
  await scene.run(30);
  west.addToBlog(deleted);
  await scene.run(60, () => scene.checkNoLoss());
  await scene.restart(east);
  scene.setContact("unreachable");
  await scene.run(60, () => scene.checkNoLoss());
  assert.deepEqual(inUse(scene), west.ready.toSorted());
});

test("without gossip, a short outage of most pods keeps half of them out until gossip returns", async () => {
  await using scene = await loseOnlyExporter();
  const { west } = scene;
  const failed = west.ready.slice(1);
  west.set(failed, undefined);
  await scene.run(15);
  west.set(failed, "ready");
  await scene.run(60);
  assert.equal(inUse(scene).length, 3);
  scene.setContact("connected");
  await scene.run(60);
  assert.deepEqual(inUse(scene), west.ready.toSorted());
});
