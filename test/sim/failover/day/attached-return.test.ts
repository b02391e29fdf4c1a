import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { attachmentText } from "../../../../src/resolve/report/attachment-report.ts";
import { CART, HTTP } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { DayScene } from "./day-scene.ts";

test("the return of an attached Service without a policy survives a restart, and is reported", async () => {
  await using scene = new DayScene(seededRandom("attached"), DEFAULT_RULES, false);
  const { east, west } = scene;
  const pods = east.add(6);
  west.add(6);
  await scene.begin();
  east.cluster.setRules(CART, undefined);
  await scene.run(5);
  east.set(pods, undefined);
  await scene.run(10);
  await scene.restart(east);
  east.add(1);
  await scene.run(3);
  assert.equal(east.cluster.reachedAt("cart", HTTP.name).length, 6);
  assert.match(
    attachmentText(east.daemon!.kubernetes.controllers!.attached.reportOf(CART)!),
    /east 17 %.*, because east is in failback: 1 of 6 pods/,
  );
});
