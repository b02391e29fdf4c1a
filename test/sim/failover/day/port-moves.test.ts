import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { seededRandom } from "../../world/random.ts";
import { ADMIN_PORT, DayScene, HTTP_PORT } from "./day-scene.ts";

test("the history records the moves of a port that refuses connections, also without a policy", async () => {
  await using scene = new DayScene(seededRandom("ports"), DEFAULT_RULES, true, [HTTP_PORT, ADMIN_PORT]);
  for (const site of scene.sites) site.add(2);
  await scene.begin();
  scene.setPolicy(undefined);
  await scene.run(40);
  scene.west.refusedPorts.add(HTTP_PORT.name);
  await scene.run(15);
  scene.west.refusedPorts.clear();
  await scene.run(15);
  const { entries } = await scene.east.daemon!.history!.report({});
  const moves = entries.filter(({ attached, ports }) => !attached && ports?.join() === HTTP_PORT.name);
  assert.deepEqual(
    moves.map(({ level, to }) => [level, to]),
    [
      ["warning", ["east"]],
      ["ok", ["east", "west"]],
    ],
  );
});
