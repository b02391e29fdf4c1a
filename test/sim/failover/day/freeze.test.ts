import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../../src/model/failover.ts";
import { CART, HTTP, WEST } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { DayScene } from "./day-scene.ts";

/** The policy prefers the six pods of west, and the real health check of east tries them. */
async function openScene(mode: FailoverRules["mode"]): Promise<DayScene> {
  const tiers = [{ kind: "clusters", clusters: [WEST] }] as const;
  const scene = new DayScene(
    seededRandom(mode),
    { ...DEFAULT_RULES, tiers, mode, onIsolation: "freeze" },
    true,
  );
  for (const site of scene.sites) site.add(6);
  await scene.begin();
  await scene.run(30);
  return scene;
}

async function loseGossip(scene: DayScene): Promise<void> {
  scene.setContact("suspect");
  await scene.run(2);
  scene.setContact("unreachable");
  await scene.run(12);
}

function inUse({ east }: DayScene): readonly string[] {
  return east.cluster.reached(CART, HTTP.name);
}

for (const mode of ["spill", "activePassive"] as const)
  test(`Freeze gives own pods no traffic while west replaces its pods without gossip (${mode})`, async () => {
    await using scene = await openScene(mode);
    const { west } = scene;
    await loseGossip(scene);
    const [replaced, kept] = [west.ready.slice(0, 4), west.ready.slice(4)];
    west.set(replaced, undefined);
    west.add(4);
    await scene.run(20);
    assert.deepEqual(inUse(scene), kept.toSorted());
    west.addToBlog(replaced);
    await scene.restart(scene.east);
    await scene.run(40);
    assert.deepEqual(
      inUse(scene),
      kept.toSorted(),
      "also after a restart, and not the pods of another application",
    );
  });

test("Freeze sends no traffic back to pods that had failed before gossip was lost", async () => {
  await using scene = await openScene("spill");
  scene.refusesDaemon = true;
  await scene.run(20);
  assert.deepEqual(inUse(scene), scene.east.ready.toSorted());
  await loseGossip(scene);
  await scene.run(30);
  assert.deepEqual(inUse(scene), scene.east.ready.toSorted());
});
