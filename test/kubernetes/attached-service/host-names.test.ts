import assert from "node:assert/strict";
import { test } from "node:test";
import { NORTH, WEST } from "../../resolve/builders.ts";
import { SLICES, selectedPods } from "../world.ts";
import {
  ALL_PODS,
  ATTACH,
  exportFrom,
  IN_NORTH,
  IN_WEST,
  OWN,
  pod,
  putService,
  recordsOf,
  setOwnPods,
  stretched,
  WITH_CLUSTER_IP,
} from "./stretched.ts";

for (const [earlierSeconds, holder] of [
  [60, IN_WEST],
  [61, IN_NORTH],
  [23 * 60, IN_NORTH],
] as const)
  test(`a name leads to ${holder} if the oldest export was lost ${earlierSeconds} s before the replacement, also after a restart`, async () => {
    await using world = await stretched(ALL_PODS);
    exportFrom(world, NORTH, [pod("db-1", IN_NORTH)]);
    const nowMs = world.clock.wall();
    for (const state of [
      { verdict: "unreachable" },
      { verdict: "unknown", restoredVerdict: "unreachable" },
    ] as const) {
      world.setFacts(WEST, { ...state, sinceMs: nowMs - earlierSeconds * 1_000 });
      world.setFacts(NORTH, { ...state, sinceMs: nowMs });
      if (state.verdict === "unknown") await world.restart();
      assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`, `db-1 ${holder}`]);
    }
  });

test("a pod of an unreachable cluster keeps its name only against a terminating pod that no longer serves", async () => {
  await using world = await stretched(ALL_PODS);
  exportFrom(world, NORTH, [pod("db-1", IN_NORTH)]);
  world.setPeerState(NORTH, "unreachable");
  for (const [conditions, holder] of [
    [{ terminating: true, serving: false }, IN_NORTH],
    [{ terminating: true }, IN_WEST],
    [{ serving: false }, IN_WEST],
  ] as const) {
    exportFrom(world, WEST, [pod("db-1", IN_WEST, conditions)]);
    assert.deepEqual(await recordsOf(world), [`db-0 ${OWN}`, `db-1 ${holder}`]);
  }
});

test("without a mode, a Service that is attached to its own export gets no host names, and a second Service does", async () => {
  await using world = await stretched(ATTACH, WITH_CLUSTER_IP);
  putService(world, ATTACH, { ...WITH_CLUSTER_IP, selector: {} }, "alias");
  exportFrom(world, WEST, [pod("db-0", IN_WEST)], { type: "ClusterSetIP" });
  setOwnPods(world);
  assert.deepEqual(await recordsOf(world), [IN_WEST, IN_NORTH]);
  assert.deepEqual(await recordsOf(world, "alias"), [`db-0 ${IN_WEST}`, `db-2 ${IN_NORTH}`]);
});

test("without a mode, an added pod of another Service loses its name only while an own endpoint has it", async () => {
  await using world = await stretched({});
  setOwnPods(world);
  putService(world, ATTACH, WITH_CLUSTER_IP, "alias");
  const endpoints = [{ addresses: [OWN], hostname: "db-1", conditions: { ready: false } }];
  world.api.put(SLICES, { ...selectedPods("alias", []), endpoints });
  assert.deepEqual(await recordsOf(world, "alias"), [IN_WEST, `db-2 ${IN_NORTH}`]);
  world.api.put(SLICES, selectedPods("alias", []));
  assert.deepEqual(await recordsOf(world, "alias"), [`db-1 ${IN_WEST}`, `db-2 ${IN_NORTH}`]);
});
