import assert from "node:assert/strict";
import { test } from "node:test";
import { loseRegion } from "./lost-region.ts";
import { clusterNames, SMALL_OVERLAY } from "./simulation.ts";

for (const [topology, count, options, maxSeconds] of [
  ["in a full mesh", 6, {}, 5],
  ["with one hub in each region", 12, { hubs: clusterNames(3) }, 8],
  ["in an overlay", 18, { limits: SMALL_OVERLAY }, 7],
] as const)
  test(`all clusters find a lost region within ${maxSeconds} s ${topology}`, () => {
    const { tookMs, falseDemotions } = loseRegion(count, 0, options);
    assert.ok(Math.max(...tookMs) <= maxSeconds * 1_000, tookMs.map(Math.round).join());
    assert.equal(falseDemotions, 0);
  });
