import assert from "node:assert/strict";
import { test } from "node:test";
import { LocalHealth } from "../../../src/gossip/membership/local-health.ts";

test("LocalHealth.multiplier grows with each problem up to 9, and falls by one every 30 s", () => {
  const health = new LocalHealth();
  assert.equal(health.multiplier(0), 1);
  for (let count = 0; count < 20; count += 1) health.recordProblem(0);
  assert.equal(health.multiplier(0), 9);
  assert.equal(health.multiplier(90_000), 6);
  assert.equal(health.multiplier(600_000), 1);
});

test("LocalHealth does not count healthy time against a later problem", () => {
  const health = new LocalHealth();
  health.recordProblem(90_000);
  assert.deepEqual([health.multiplier(119_999), health.multiplier(120_000)], [2, 1]);
});

test("LocalHealth counts stalls only until the process has run for 10 s without one", () => {
  const health = new LocalHealth();
  health.recordProblem(0);
  for (const atMs of [0, 9_000, 18_000]) health.recordStall(atMs);
  assert.deepEqual([health.multiplier(27_999), health.multiplier(28_000)], [5, 2]);
  health.recordStall(29_000);
  assert.equal(health.multiplier(29_000), 3);
});
