import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import {
  atDefaultPort,
  cutOff,
  EAST,
  MINUTE_MS,
  makeContext,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  NOW_MS,
  resolve,
  WEST,
  type Wishes,
  wishes,
} from "../builders.ts";

/** Regions of the clusters. East resolves the service. */
const REGIONS = new Map<ClusterId, string>([
  [EAST, "eu"],
  [WEST, "eu"],
  [NORTH, "us"],
]);

interface Case {
  readonly title: string;
  /** Number of ready endpoints and of all endpoints in each cluster. */
  readonly ready: Readonly<Record<"east" | "west" | "north", readonly [ready: number, total: number]>>;
  readonly rules?: Partial<FailoverRules>;
  readonly facts?: Partial<Record<"east" | "west" | "north", Partial<ClusterFacts>>>;
  readonly input?: Wishes;
  /** Number of selected endpoints and of reserve endpoints in each cluster: `east 2+0, west 0+2, north 0+0`. */
  readonly expect: string;
}

const SILENT = { verdict: "unreachable", sinceMs: NOW_MS - MINUTE_MS } as const;
const ALL = { east: [2, 2], west: [2, 2], north: [2, 2] } as const;

/** Returns settings with which `count` endpoints of west do not respond, and at most half of the endpoints may be left out. */
function unresponsiveInWest(count: number): Pick<Case, "rules" | "input"> {
  const addresses = Array.from({ length: count }, (_, at) => `10.2.0.${at + 1}`);
  return {
    rules: { probe: { kind: "TCP", maxLeftOutRatio: 0.5 } as NonNullable<FailoverRules["probe"]> },
    input: { unresponsiveEndpoints: (cluster) => atDefaultPort(cluster === WEST ? addresses : []) },
  };
}

const CASES: readonly Case[] = [
  {
    title: "the own cluster first, the next tier in reserve",
    ready: ALL,
    expect: "east 2+0, west 0+2, north 0+0",
  },
  {
    title: "a share of the next tier where a tier is too small (half ready: 70 % and 30 %)",
    ready: { east: [5, 10], west: [10, 10], north: [2, 2] },
    expect: "east 5+0, west 2+8, north 0+0",
  },
  {
    title: "nothing of the next tier as long as 72 % are ready",
    ready: { east: [18, 25], west: [5, 5], north: [1, 1] },
    expect: "east 18+0, west 0+5, north 0+0",
  },
  {
    title: "no unreachable cluster in a panic while all are unreachable",
    ready: ALL,
    rules: { tiers: [{ kind: "regions", regions: ["eu", "us"] }] },
    facts: { west: SILENT, north: SILENT },
    input: { totalOutage: cutOff(WEST, NORTH) },
    expect: "east 2+0, west 0+2, north 0+2",
  },
  {
    title: "no cluster that had failed before the isolation, with onIsolation: Freeze",
    ready: { ...ALL, west: [10, 10] },
    rules: { tiers: [{ kind: "regions", regions: ["eu", "us"] }], onIsolation: "freeze" },
    facts: { west: { ...SILENT, sinceMs: NOW_MS - 10 * MINUTE_MS }, north: SILENT },
    input: { totalOutage: cutOff(NORTH) },
    expect: "east 2+0, west 0+10, north 2+0",
  },
  {
    title: "no unreachable cluster in a panic while another cluster is reachable",
    ready: ALL,
    rules: { tiers: [{ kind: "regions", regions: ["eu", "us"] }] },
    facts: { west: SILENT, north: SILENT },
    expect: "east 2+0, west 0+2, north 0+2",
  },
  {
    title: "only one tier with mode: ActivePassive",
    ready: { east: [1, 10], west: [2, 2], north: [2, 2] },
    rules: { mode: "activePassive" },
    expect: "east 1+0, west 0+2, north 0+0",
  },
  {
    title: "the next tier if the first has fewer endpoints than minReady",
    ready: { east: [1, 2], west: [2, 2], north: [2, 2] },
    rules: { mode: "activePassive", minReady: 2 },
    expect: "east 0+1, west 2+0, north 0+0",
  },
  {
    title: "a part of each cluster, by weight",
    ready: { east: [4, 4], west: [4, 4], north: [4, 4] },
    rules: { tiers: [{ kind: "sameRegion" }], weights: [{ cluster: WEST, weight: 50 }] },
    expect: "east 4+0, west 2+2, north 0+0",
  },
  {
    title: "no cluster with weight 0 while others are ready",
    ready: ALL,
    facts: { east: { weight: 0 } },
    expect: "east 0+0, west 2+0, north 0+2",
  },
  {
    title: "no cluster without a tier, with after: Nothing",
    ready: { east: [0, 2], west: [0, 2], north: [2, 2] },
    rules: { tiers: [{ kind: "sameRegion" }], after: "nothing" },
    expect: "east 0+0, west 0+0, north 0+0",
  },
  {
    title: "no reserve with reserve.from: None",
    ready: ALL,
    rules: { reserve: { from: "none" } },
    expect: "east 2+0, west 0+0, north 0+0",
  },
  {
    title: "a reserve only in the clusters that the policy names",
    ready: ALL,
    rules: { reserve: { from: "allTiers", clusters: [NORTH] } },
    expect: "east 2+0, west 0+0, north 0+2",
  },
  {
    title: "the next tier instead of a draining cluster, which is the last resort",
    ready: { east: [2, 2], west: [2, 2], north: [0, 0] },
    facts: { east: { restriction: { kind: "draining", by: "itself", reason: "" } } },
    expect: "east 0+2, west 2+0, north 0+0",
  },
  {
    title: "no cluster in maintenance while others are ready",
    ready: { east: [2, 2], west: [2, 2], north: [0, 0] },
    facts: { east: { restriction: { kind: "maintenance", by: "us", reason: "" } } },
    expect: "east 0+0, west 2+0, north 0+0",
  },
  {
    title: "a cluster in maintenance if no other is ready",
    ready: { east: [2, 2], west: [0, 2], north: [0, 0] },
    facts: { east: { restriction: { kind: "maintenance", by: "us", reason: "" } } },
    expect: "east 2+0, west 0+0, north 0+0",
  },
  {
    title: "another cluster instead of an unreachable one",
    ready: { east: [0, 0], west: [2, 2], north: [2, 2] },
    facts: { west: SILENT },
    expect: "east 0+0, west 0+2, north 2+0",
  },
  {
    title: "an unreachable cluster whose endpoints respond",
    ready: { east: [0, 0], west: [2, 2], north: [2, 2] },
    facts: { west: SILENT },
    rules: { probe: { kind: "TCP" } as NonNullable<FailoverRules["probe"]> },
    input: { probeResultOf: (cluster) => (cluster === WEST ? "responsive" : undefined) },
    expect: "east 0+0, west 2+0, north 0+2",
  },
  {
    title: "another cluster instead of a reachable one whose endpoints do not respond",
    ready: { east: [0, 0], west: [2, 2], north: [2, 2] },
    rules: { probe: { kind: "TCP" } as NonNullable<FailoverRules["probe"]> },
    input: { probeResultOf: (cluster) => (cluster === WEST ? "unresponsive" : undefined) },
    expect: "east 0+0, west 0+2, north 2+0",
  },
  {
    title: "the endpoints that respond, and not the one that does not",
    ready: { east: [0, 0], west: [4, 4], north: [2, 2] },
    ...unresponsiveInWest(1),
    expect: "east 0+0, west 3+0, north 0+2",
  },
  {
    title: "a share of the next tier if too few endpoints respond",
    ready: { east: [0, 0], west: [4, 4], north: [2, 2] },
    ...unresponsiveInWest(2),
    expect: "east 0+0, west 2+0, north 1+1",
  },
  {
    title: "unresponsive endpoints beyond the maximum that may be left out",
    ready: { east: [0, 0], west: [4, 4], north: [0, 0] },
    ...unresponsiveInWest(4),
    expect: "east 0+0, west 2+2, north 0+0",
  },
  {
    title: "another cluster until the recovery delay ends",
    ready: { east: [0, 0], west: [2, 2], north: [2, 2] },
    input: {
      flapsOf: (cluster) => (cluster === WEST ? [{ count: 3, lastFailureMs: NOW_MS - 19_000 }] : []),
    },
    expect: "east 0+0, west 0+2, north 2+0",
  },
  {
    title: "a cluster again once its recovery delay has ended",
    ready: { east: [0, 0], west: [2, 2], north: [2, 2] },
    input: {
      flapsOf: (cluster) => (cluster === WEST ? [{ count: 3, lastFailureMs: NOW_MS - 20_000 }] : []),
    },
    expect: "east 0+0, west 2+0, north 0+2",
  },
  {
    title: "the own cluster while all others are unreachable",
    ready: ALL,
    facts: { west: SILENT, north: SILENT },
    rules: { tiers: [{ kind: "clusters", clusters: [WEST] }] },
    input: { totalOutage: cutOff(WEST, NORTH) },
    expect: "east 2+0, west 0+2, north 0+2",
  },
  {
    title: "the same clusters while all are unreachable, with onIsolation: Freeze",
    ready: ALL,
    facts: { west: SILENT, north: SILENT },
    rules: { tiers: [{ kind: "clusters", clusters: [WEST] }], onIsolation: "freeze" },
    input: { totalOutage: cutOff(WEST, NORTH) },
    expect: "east 0+2, west 2+0, north 0+0",
  },
];

function outcomeOf({ ready, rules = {}, facts = {}, input = {} }: Case): string {
  const clusters = [EAST, WEST, NORTH] as const;
  const states = clusters.map((cluster, at) => {
    const [readyCount, total] = ready[cluster as unknown as keyof typeof ready];
    const endpoints = Array.from({ length: total }, (_, host) => {
      const isReady = host < readyCount;
      return makeEndpoint(`10.${at + 1}.0.${host + 1}`, { ready: isReady, serving: isReady });
    });
    return makeState(cluster, {}, endpoints);
  });
  const known = clusters.map((cluster) =>
    makeFacts(cluster, {
      region: REGIONS.get(cluster) ?? "",
      ...facts[cluster as unknown as keyof typeof facts],
    }),
  );
  const imported = resolve(states, { facts: known, failover: wishes({ rules, ...input }) });
  const planned = planSlices(imported, makeContext());
  return clusters
    .map((cluster) => {
      const own = planned.filter((plan) => plan.cluster === cluster).flatMap(({ endpoints }) => endpoints);
      const chosen = own.filter((each) => each.ready);
      const behind = own.filter((each) => !each.ready && each.serving && each.terminating);
      return `${cluster} ${chosen.length}+${behind.length}`;
    })
    .join(", ");
}

for (const each of CASES) {
  test(`assignRoles uses ${each.title}`, () => {
    assert.equal(outcomeOf(each), each.expect);
  });
}
