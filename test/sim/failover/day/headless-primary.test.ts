import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { CART } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { lookUp } from "../judge/clients.ts";
import { DayScene } from "./day-scene.ts";

test("the name of a headless service has no standby of weight 0 while its primary is unready", async () => {
  await using scene = new DayScene(seededRandom("headless primary"), DEFAULT_RULES, true);
  const { east, west } = scene;
  const answered = async () =>
    lookUp((await scene.observe()).outputs, "clusterset", "cart.shop.svc.clusterset.local");
  for (const site of scene.sites) site.add(1, "ready");
  await scene.begin();
  for (const { cluster } of scene.sites) {
    cluster.api.remove("services", CART);
    cluster.serve(CART, true);
  }
  scene.setWeight(east, 0);
  await scene.run(40);
  await scene.promote(west);
  assert.deepEqual(await answered(), [...west.pods.keys()]);
  west.set(west.ready, "unready");
  await scene.run(10);
  assert.deepEqual(await answered(), []);
});
