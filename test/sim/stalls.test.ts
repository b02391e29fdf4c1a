import assert from "node:assert/strict";
import { test } from "node:test";
import { countDemotionsWithStalls, detectAfterStalls, LONG_STALLS } from "./stalls.ts";

const SEEDS = [0, 1, 2, 3, 4];

for (const count of [2, 3]) {
  test(`of ${count} clusters, one that fails 20 s after a minute of stalls is found within 5 s`, () => {
    for (const seed of SEEDS) assert.ok(detectAfterStalls(count, seed) <= 5_000, `seed ${seed}`);
  });

  test(`of ${count} clusters with conservative detection, it is found within 9 s`, () => {
    const options = { limits: { hasFastDetection: false } };
    for (const seed of SEEDS) assert.ok(detectAfterStalls(count, seed, options) <= 9_000, `seed ${seed}`);
  });

  test(`${count} clusters whose daemons keep stalling for up to 3 s do not demote each other`, () => {
    for (const seed of SEEDS)
      assert.equal(countDemotionsWithStalls(count, seed, LONG_STALLS, 0), 0, `seed ${seed}`);
  });
}
