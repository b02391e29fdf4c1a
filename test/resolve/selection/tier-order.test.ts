import assert from "node:assert/strict";
import { test } from "node:test";
import type { TierRule } from "../../../src/model/failover.ts";
import { findTier, orderText, type TierCandidate } from "../../../src/resolve/selection/tier-order.ts";
import { EAST, NORTH, WEST } from "../builders.ts";

const FAR: TierCandidate = { cluster: WEST, nearness: 3, region: "us", rttBand: 2, labels: {} };
const TIERS: readonly TierRule[] = [
  { kind: "ownCluster" },
  { kind: "sameZone" },
  { kind: "sameRegion" },
  { kind: "clusters", clusters: [NORTH] },
  { kind: "clusters", clusters: [NORTH, EAST] },
  { kind: "regions", regions: ["eu"] },
  { kind: "regions", regions: ["eu", "apac"] },
  { kind: "labels", selector: [{ key: "tier", operator: "In", values: ["gold"] }] },
];

test("findTier gives a cluster the first tier that matches, and else one by its round trip or none", () => {
  const cases = [
    [{ nearness: 0 }, "own cluster"],
    [{ nearness: 1 }, "same zone"],
    [{ nearness: 2 }, "same region"],
    [{ cluster: NORTH }, "cluster north"],
    [{ cluster: EAST }, "clusters north, east"],
    [{ region: "eu" }, "region eu"],
    [{ region: "apac" }, "regions eu, apac"],
    [{ labels: { tier: "gold" } }, "clusters labelled tier=gold"],
    [{ rttBand: 0 }, "other clusters, up to 5 ms away"],
    [{ rttBand: 1 }, "other clusters, 5 to 10 ms away"],
  ] as const;
  for (const [index, [cluster, title]] of cases.entries())
    assert.deepEqual(findTier({ tiers: TIERS, after: "rest" }, { ...FAR, ...cluster }), { index, title });
  assert.equal(findTier({ tiers: TIERS, after: "nothing" }, FAR), undefined);
});

test("orderText lists the tiers, and what follows them", () => {
  assert.equal(
    orderText({ tiers: TIERS.slice(0, 2), after: "nothing" }),
    "own cluster, same zone, then nothing",
  );
  assert.equal(orderText({ tiers: [], after: "rest" }), "other clusters by round trip");
});
