import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReportedEntry } from "../../../../src/history/entry.ts";
import { DEFAULT_RULES } from "../../../../src/model/failover.ts";
import { DRAIN_ANNOTATION } from "../../../../src/model/well-known-labels.ts";
import { CART } from "../../../resolve/builders.ts";
import { seededRandom } from "../../world/random.ts";
import { ADMIN_PORT, DayScene, HTTP_PORT } from "../day/day-scene.ts";
import { judgeFailovers } from "./history-failovers.ts";
import { Script } from "./script.ts";

/** An ongoing failover of the import, and of both attached Services. */
function ongoing(message: string): readonly ReportedEntry[] {
  const entry = { kind: "move", level: "warning", lasting: true, atMs: 0, count: 1, message } as const;
  return [
    { ...entry, services: [CART] },
    { ...entry, attached: true, count: 2, services: [CART, "shop/basket" as typeof CART] },
  ];
}

test("judgeFailovers demands an ongoing failover exactly while a fault keeps clients from a cluster", async () => {
  await using scene = new DayScene(seededRandom("judge"), DEFAULT_RULES, false, [HTTP_PORT, ADMIN_PORT]);
  const { east, west } = scene;
  const pods = east.add(4);
  west.add(4);
  await scene.begin();
  const judge = async (entries: readonly ReportedEntry[]): Promise<string> => {
    await scene.run(10);
    const { truth, outputs } = await scene.observe();
    return judgeFailovers(new Script(), truth, outputs, entries).join("\n");
  };
  const failed = ongoing("east has failed");

  east.set(pods.slice(0, 1), "unready");
  assert.equal(await judge([]), "", "one unready pod is no failure");
  assert.match(await judge(failed), /^shop\/cart has an ongoing failover without a fault/);

  east.set(pods, "unready");
  assert.equal(await judge(failed), "");
  assert.match(await judge([]), /^shop\/cart has no ongoing failover, although 0 of 4 pods of east work/);
  assert.match(
    await judge(failed.slice(0, 1)),
    /^Service shop\/cart has no .*\nService shop\/basket has no /,
  );

  east.annotate(DRAIN_ANNOTATION, "true");
  assert.equal(await judge([]), "", "a drain settles the fault");
  assert.match(await judge(failed), /^shop\/cart has an ongoing failover without a fault/);

  east.annotate(DRAIN_ANNOTATION, undefined);
  east.set(pods, "ready");
  await scene.run(20);
  east.refusedPorts.add(ADMIN_PORT.name);
  assert.equal(await judge(ongoing("east has failed for port admin")), "");
  assert.match(await judge(failed), /does not name its only port, admin/);
});
