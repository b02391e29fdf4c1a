import assert from "node:assert/strict";
import { test } from "node:test";
import { advanceAlive, timeUntil } from "../scenarios.ts";
import { NORTH, TestCore, WEST } from "../test-core.ts";

test("isIsolated is true when at most half of the clusters are reachable", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  assert.equal(east.core.isIsolated, false);
  timeUntil(east, "unreachable");
  assert.equal(east.core.isIsolated, true);
  const north = east.accept(NORTH).greet();
  assert.equal(east.core.isIsolated, false);
  advanceAlive(east, [north], 5_000);
  assert.equal(east.core.isIsolated, false);
  assert.ok(west);
});

test("isIsolated is false for a cluster without others", () => {
  assert.equal(new TestCore().core.isIsolated, false);
});
