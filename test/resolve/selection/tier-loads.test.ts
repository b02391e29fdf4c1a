import assert from "node:assert/strict";
import { test } from "node:test";
import {
  activePassiveLoads,
  spillLoads,
  type TierHealth,
} from "../../../src/resolve/selection/tier-loads.ts";
import * as fc from "../../support/fast-check.ts";

const RULES = { overprovisioning: 1.4, panicThreshold: 0.5 };

function tier(ready: number, total = 100, isEnough = true): TierHealth {
  return { total, ready, isEnough };
}

/**
 * These examples are from envoyproxy/envoy docs/root/intro/arch_overview/upstream/load_balancing/priority.rst. Envoy rounds to
 * whole percents at every step, so a figure may differ by one.
 */
const VECTORS: readonly { readonly healthy: readonly number[]; readonly loads: readonly number[] }[] = [
  { healthy: [100, 100], loads: [100, 0] },
  { healthy: [72, 100], loads: [100, 0] },
  { healthy: [71, 100], loads: [99, 1] },
  { healthy: [50, 100], loads: [70, 30] },
  { healthy: [50, 50], loads: [70, 30] },
  { healthy: [25, 100], loads: [35, 65] },
  { healthy: [0, 100], loads: [0, 100] },
  { healthy: [25, 25], loads: [50, 50] },
  { healthy: [25, 25, 100], loads: [35, 35, 30] },
  { healthy: [25, 25, 20], loads: [36, 36, 28] },
];

for (const { healthy, loads } of VECTORS) {
  test(`spillLoads gives tiers of which ${healthy.join(", ")} % are ready loads of ${loads.join(", ")} %`, () => {
    const percents = spillLoads(
      healthy.map((ready) => tier(ready)),
      RULES,
    ).map(({ loadRatio }) => loadRatio * 100);
    percents.forEach((percent, at) => {
      assert.ok(Math.abs(percent - loads[at]!) <= 1, percents.join());
    });
  });
}

const PANICS: readonly {
  readonly title: string;
  readonly healthy: readonly number[];
  readonly threshold?: number;
  readonly panics: readonly boolean[];
}[] = [
  {
    title: "every tier below the threshold if all tiers together cannot carry the traffic",
    healthy: [25, 25],
    panics: [true, true],
  },
  { title: "no tier where the others make up for it", healthy: [25, 100], panics: [false, false] },
  { title: "only the tier below the threshold", healthy: [60, 1], panics: [false, true] },
  { title: "none at a threshold of 0", healthy: [25, 25], threshold: 0, panics: [false, false] },
  { title: "a tier of which nothing is ready", healthy: [0, 10], panics: [true, true] },
];

for (const { title, healthy, threshold = 0.5, panics } of PANICS) {
  test(`spillLoads panics in ${title}`, () => {
    const loads = spillLoads(
      healthy.map((ready) => tier(ready)),
      { ...RULES, panicThreshold: threshold },
    );
    assert.deepEqual(
      loads.map(({ panic }) => panic),
      panics,
    );
  });
}

const tiers = fc.array(
  fc
    .record({
      total: fc.nat({ max: 500 }),
      part: fc.double({ min: 0, max: 1, noNaN: true }),
      isEnough: fc.boolean(),
    })
    .map(({ total, part, isEnough }) => tier(Math.round(total * part), total, isEnough)),
  { maxLength: 8 },
);
const rules = fc.record({
  overprovisioning: fc.double({ min: 1, max: 10, noNaN: true }),
  panicThreshold: fc.double({ min: 0, max: 1, noNaN: true }),
});

test("spillLoads sums to 1 if a tier has enough ready endpoints, else to 0", async () => {
  await fc.assert(
    fc.property(tiers, rules, (healths, spill) => {
      const sum = spillLoads(healths, spill).reduce((total, { loadRatio }) => total + loadRatio, 0);
      const hasReady = healths.some(({ ready, isEnough }) => ready > 0 && isEnough);
      assert.ok(Math.abs(sum - Number(hasReady)) < 1e-6, String(sum));
    }),
  );
});

test("spillLoads gives no load to a tier without ready endpoints, and never a negative load", async () => {
  await fc.assert(
    fc.property(tiers, rules, (healths, spill) => {
      spillLoads(healths, spill).forEach(({ loadRatio }, at) => {
        assert.ok(loadRatio >= 0);
        if (healths[at]!.ready === 0 || !healths[at]!.isEnough) assert.equal(loadRatio, 0);
      });
    }),
  );
});

test("spillLoads never lowers the load of a tier when more of its endpoints become ready", async () => {
  await fc.assert(
    fc.property(tiers, rules, fc.nat(7), (healths, spill, chosen) => {
      const better = healths.map((each, at) =>
        at === chosen ? { ...each, ready: Math.min(each.total, each.ready + 1) } : each,
      );
      const [before, after] = [spillLoads(healths, spill), spillLoads(better, spill)];
      if (before[chosen] !== undefined)
        assert.ok(after[chosen]!.loadRatio >= before[chosen].loadRatio - 1e-9);
    }),
  );
});

test("activePassiveLoads gives all traffic to the first tier with enough ready endpoints", () => {
  const loads = activePassiveLoads([tier(0), tier(2, 10, false), tier(1, 10), tier(10, 10)]);
  assert.deepEqual(
    loads.map(({ loadRatio }) => loadRatio),
    [0, 0, 1, 0],
  );
  assert.deepEqual(activePassiveLoads([tier(0)]), [{ loadRatio: 0, panic: false }]);
});
