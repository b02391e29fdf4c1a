import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { CART, HTTP, WEST } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { DayScene } from "./day-scene.ts";

test("a new translation sends no traffic back to an unreachable cluster whose pods were replaced", async () => {
  const tiers = [{ kind: "clusters", clusters: [WEST] }] as const;
  await using scene = new DayScene(seededRandom("translation"), { ...DEFAULT_RULES, tiers }, true);
  const { east, west } = scene;
  for (const site of scene.sites) site.add(6);
  await scene.begin();
  await scene.run(30);
  scene.setContact("suspect");
  await scene.run(2);
  scene.setContact("unreachable");
  await scene.run(12);
  west.set(west.ready.slice(0, 5), undefined);
  await scene.run(20);

  const seen = new Set([east.cluster.reached(CART, HTTP.name).join()]);
  east.cluster.onWrite = () => () => seen.add(east.cluster.reached(CART, HTTP.name).join());
  scene.setAccess({ prefix: "10.102." });
  await scene.run(10);
  assert.deepEqual([...seen], [east.ready.toSorted().join()]);
});
