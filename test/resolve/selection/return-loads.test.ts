import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterSize } from "../../../src/model/recovery.ts";
import { limitReturns, type TierCapacity } from "../../../src/resolve/selection/return-loads.ts";
import { spillLoads } from "../../../src/resolve/selection/tier-loads.ts";
import { makeSize } from "../return/builders.ts";

type Cluster = TierCapacity["clusters"][number];

const RETURNING = { phase: "returning" } as const;
const FORMER = { pods: 1, counted: 1, expected: 1, former: { pods: 6, sinceMs: 0 } };

/** If `size` is given, the cluster has the size 6. */
function cluster(ready: number, size?: Partial<ClusterSize>, total = ready, weight = 1): Cluster {
  return { size: size && makeSize({ present: total, ...size }), weight, pods: { ready, total } };
}

function limit(tiers: readonly (readonly Cluster[])[], rules: Partial<FailoverRules> = {}) {
  const capacities = tiers.map((clusters) => {
    const sum = (field: "ready" | "total") => clusters.reduce((all, { pods }) => all + pods[field], 0);
    return {
      health: { ready: sum("ready"), total: sum("total"), isEnough: true },
      standbyPods: sum("ready"),
      clusters,
    };
  });
  const loads = spillLoads(
    capacities.map(({ health }) => health),
    DEFAULT_RULES,
  );
  return limitReturns(loads, capacities, { ...DEFAULT_RULES, ...rules });
}

for (const [situation, percents, ...tiers] of [
  ["no pod is missing", [70, 30], [cluster(3, { phase: "short" }, 6)], [cluster(1)]],
  ["three pods of six are missing", [70, 30], [cluster(3, { phase: "short" })], [cluster(6)]],
  ["some of them have faded out", [75, 25], [cluster(3, { phase: "short", expected: 4 })], [cluster(6)]],
  ["pods are missing, and the standby is small", [50, 50], [cluster(1, { phase: "short" })], [cluster(1)]],
  [
    "pods are missing, others fail, and the standby is small",
    [28, 72],
    [cluster(1, { phase: "short" }, 5)],
    [cluster(1)],
  ],
  ["three pods of six are back", [50, 50], [cluster(3, RETURNING)], [cluster(6)]],
  ["three are back, and the standby has only one", [75, 25], [cluster(3, RETURNING, 6)], [cluster(1)]],
  ["five are back", [100, 0], [cluster(5, RETURNING)], [cluster(6)]],
  ["the missing pods have faded out", [100, 0], [cluster(1, FORMER)], [cluster(6)]],
  ["one cluster of the tier returns", [50, 50], [cluster(3, RETURNING), cluster(3, {}, 6)], [cluster(6)]],
  ["another cluster of the tier has no history", [50, 50], [cluster(1, RETURNING), cluster(4)], [cluster(6)]],
  [
    "a light cluster lacks pods",
    [56, 44],
    [cluster(2, RETURNING, 2, 4), cluster(4, RETURNING, 4, 8)],
    [cluster(6)],
  ],
  [
    "an earlier tier is out",
    [0, 50, 50],
    [cluster(0, { phase: "out" })],
    [cluster(3, RETURNING)],
    [cluster(6)],
  ],
  ["an earlier tier spills", [70, 30, 0], [cluster(3, undefined, 6)], [cluster(3, RETURNING)], [cluster(6)]],
  ["the standby is small, but complete", [50, 50, 0], [cluster(1, RETURNING)], [cluster(1)], [cluster(6)]],
  ["the standby returns too", [17, 33, 50], [cluster(1, RETURNING)], [cluster(2, RETURNING)], [cluster(6)]],
  [
    "half of the present pods lack the port",
    [33, 67],
    [cluster(1, { ...RETURNING, present: 4 })],
    [cluster(6)],
  ],
  [
    "no pod of another cluster has the port",
    [50, 50],
    [cluster(3, RETURNING), cluster(0, { present: 1 })],
    [cluster(6)],
  ],
  ["another cluster has no pod", [25, 75], [cluster(3, RETURNING), cluster(0, {})], [cluster(9)]],
] as const) {
  test(`limitReturns gives the tiers ${percents.join(", ")} % if ${situation}`, () =>
    assert.deepEqual(
      limit(tiers).map(({ loadRatio }) => Math.round(100 * loadRatio)),
      percents,
    ));
}

test("limitReturns describes a return, which ends with its last cluster", () => {
  const tier = [
    cluster(1, { ...RETURNING, fadedAtMs: 20 }, 2),
    cluster(1, { ...RETURNING, fadedAtMs: 10 }, 8),
  ];
  const returning = { ready: 2, present: 8, former: 12, standbyPods: 11, keptPods: 10, endsAtMs: 20 };
  assert.deepEqual(limit([tier, [cluster(11)]])[0]!.returning, returning);
});

test("limitReturns describes a return that keeps no pods of the standby, until enough pods work", () => {
  const returningOf = (first: Cluster, rules = {}) => limit([[first], [cluster(6)]], rules)[0]!.returning;
  const returning = { ready: 1, present: 1, former: 6, standbyPods: 6, keptPods: 0 };
  const passive = { mode: "activePassive" };
  assert.deepEqual(returningOf(cluster(1, FORMER)), returning);
  assert.deepEqual(returningOf(cluster(1, RETURNING), passive), returning);
  assert.equal(returningOf(cluster(1, { phase: "short" }), passive), undefined);
  assert.equal(returningOf(cluster(5, RETURNING)), undefined);
  assert.equal(returningOf(cluster(3, { phase: "short" }, 6)), undefined);
});
