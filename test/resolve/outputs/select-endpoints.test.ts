import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { Demotion, ImportedService } from "../../../src/model/imported-service.ts";
import type { PeerState } from "../../../src/model/member.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import {
  type Endpoint,
  isDraining,
  type ServiceExportState,
  type ServiceType,
} from "../../../src/model/record.ts";
import { type PlannedEndpoint, planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import { eligibilityOf } from "../../../src/resolve/selection/cluster-eligibility.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import * as fc from "../../support/fast-check.ts";
import {
  clusterFacts,
  EAST,
  exportStates,
  HTTP,
  MINUTE_MS,
  makeContext,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  NOW_MS,
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../builders.ts";

const rules = {
  self: EAST,
  nowMs: NOW_MS,
  expireAfterMs: 15 * MINUTE_MS,
  isolatedMsSince: () => 0,
  recoveryDelay: { initialMs: 0, maxMs: 0 },
  flapsOf: () => [],
};

const ELIGIBILITIES: readonly {
  readonly verdict: PeerState;
  readonly restored?: PeerState;
  readonly minutes: number;
  readonly isolatedMinutes?: number;
  readonly kind: string;
}[] = [
  { verdict: "connected", minutes: 60, kind: "serving" },
  { verdict: "relayed", minutes: 60, kind: "serving" },
  { verdict: "restarting", minutes: 1, kind: "serving" },
  { verdict: "suspect", minutes: 1, kind: "serving" },
  { verdict: "unknown", minutes: 60, kind: "serving" },
  { verdict: "unknown", restored: "suspect", minutes: 60, kind: "serving" },
  { verdict: "unknown", restored: "unreachable", minutes: 60, kind: "unreachable" },
  { verdict: "unreachable", minutes: 1, kind: "unreachable" },
  { verdict: "unreachable", minutes: 15, kind: "expired" },
  { verdict: "unreachable", minutes: 20, isolatedMinutes: 6, kind: "unreachable" },
  { verdict: "unreachable", minutes: 20, isolatedMinutes: 5, kind: "expired" },
  { verdict: "left", minutes: 60, kind: "unreachable" },
];

for (const { verdict, restored, minutes, isolatedMinutes = 0, kind } of ELIGIBILITIES) {
  const was = restored === undefined ? "" : ` (before: ${restored})`;
  test(`eligibilityOf is ${kind} after ${minutes} min ${verdict}${was}, ${isolatedMinutes} of them isolated`, () => {
    const facts: ClusterFacts = {
      ...makeFacts(WEST, { verdict, sinceMs: NOW_MS - minutes * MINUTE_MS }),
      ...(restored === undefined ? {} : { restoredVerdict: restored }),
    };
    const isolatedMsSince = (): number => isolatedMinutes * MINUTE_MS;
    assert.equal(eligibilityOf(facts, { ...rules, isolatedMsSince }).kind, kind);
  });
}

test("eligibilityOf is always serving for the own cluster", () => {
  assert.equal(eligibilityOf(silentFor(EAST, 60 * MINUTE_MS), rules).kind, "serving");
});

const DNS = { name: "dns", protocol: "UDP", port: 53 } as const;

interface DemotionCase {
  readonly title: string;
  readonly type?: ServiceType;
  readonly east: readonly Endpoint[];
  readonly west: readonly Endpoint[];
  readonly silentMinutes: number;
  readonly demotions: readonly Demotion[] | undefined;
  /** Addresses of west that DNS returns for the name of a headless service. */
  readonly listed: readonly string[];
}

const demoted = { role: "lastResort", family: "IPv4", port: "http" } as const;
const DEMOTIONS: readonly DemotionCase[] = [
  {
    title: "demotes an unreachable cluster if a reachable one is ready",
    east: [makeEndpoint("10.1.0.1")],
    west: [makeEndpoint("10.2.0.1")],
    silentMinutes: 1,
    demotions: [demoted],
    listed: ["10.2.0.1"],
  },
  {
    title: "demotes nothing if no reachable cluster is ready",
    east: [makeEndpoint("10.1.0.1", { ready: false })],
    west: [makeEndpoint("10.2.0.1")],
    silentMinutes: 60,
    demotions: undefined,
    listed: ["10.2.0.1"],
  },
  {
    title: "demotes each port separately",
    east: [makeEndpoint("10.1.0.1")],
    west: [makeEndpoint("10.2.0.1", { ports: [{ ...HTTP, port: 8080 }, DNS] })],
    silentMinutes: 1,
    demotions: [demoted],
    listed: ["10.2.0.1"],
  },
  {
    title: "demotes each IP family separately",
    east: [makeEndpoint("fd00:1::1")],
    west: [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")],
    silentMinutes: 1,
    demotions: [{ ...demoted, family: "IPv6" }],
    listed: ["10.2.0.1", "fd00:2::1"],
  },
  {
    title: "removes expired endpoints if a reachable cluster is ready",
    east: [makeEndpoint("10.1.0.1")],
    west: [makeEndpoint("10.2.0.1", { ports: [{ ...HTTP, port: 8080 }, DNS] })],
    silentMinutes: 15,
    demotions: [{ ...demoted, role: "removed" }],
    listed: ["10.2.0.1"],
  },
  {
    title: "removes an unreachable cluster only from the names of a headless service",
    type: "Headless",
    east: [makeEndpoint("10.1.0.1")],
    west: [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2", { ready: false })],
    silentMinutes: 1,
    demotions: undefined,
    listed: [],
  },
  {
    title: "keeps an unreachable cluster in the names of a headless service if no other is ready",
    type: "Headless",
    east: [],
    west: [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2", { ready: false })],
    silentMinutes: 60,
    demotions: undefined,
    listed: ["10.2.0.1"],
  },
  {
    title: "removes an unreachable cluster from AAAA answers even if only it has IPv6",
    type: "Headless",
    east: [makeEndpoint("10.1.0.1")],
    west: [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")],
    silentMinutes: 60,
    demotions: [
      { role: "idle", family: "IPv4" },
      { role: "idle", family: "IPv6" },
    ],
    listed: [],
  },
];

for (const { title, type = "ClusterSetIP", east, west, silentMinutes, demotions, listed } of DEMOTIONS) {
  test(`selectEndpoints ${title}`, () => {
    const record = { type, ports: [HTTP, DNS], ipFamilies: ["IPv4", "IPv6"] } as const;
    const facts = [silentFor(WEST, silentMinutes * MINUTE_MS)];
    const imported = resolve([makeState(EAST, record, east), makeState(WEST, record, west)], { facts });
    const silent = imported.clusters.find(({ cluster }) => cluster === WEST);
    assert.deepEqual(silent?.demotions, demotions);
    assert.deepEqual(
      silent?.endpoints.filter((endpoint) => endpoint.listed).map(({ endpoint }) => endpoint.address),
      listed,
    );
  });
}

test("selectEndpoints demotes nothing if all clusters with endpoints are unreachable", () => {
  const states = [EAST, WEST, NORTH].map((cluster, at) =>
    makeState(cluster, {}, cluster === EAST ? [] : [makeEndpoint(`10.${at}.0.1`)]),
  );
  const facts = [silentFor(WEST, MINUTE_MS), silentFor(NORTH, MINUTE_MS)];
  for (const { demotions } of resolve(states, { facts }).clusters) assert.equal(demotions, undefined);
});

test("selectEndpoints lists an endpoint if one is ready, and only ready ones", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, (states, facts) => {
      const endpoints = resolve(states, { facts }).clusters.flatMap((cluster) => cluster.endpoints);
      assert.equal(
        endpoints.some(({ listed }) => listed),
        endpoints.some(({ endpoint }) => endpoint.ready),
      );
      assert.ok(endpoints.every(({ endpoint, listed }) => endpoint.ready || !listed));
    }),
  );
});

/** Returns ports such as `IPv4 http`. Each has an endpoint that `isUsed` accepts and that pods of this cluster can use. */
function portsWith(
  imported: ImportedService,
  isUsed: (endpoint: PlannedEndpoint) => boolean,
): ReadonlySet<string> {
  const plans = planSlices(imported, makeContext()).filter(
    ({ cluster }) => cluster === EAST || imported.internalTrafficPolicy === "Cluster",
  );
  return new Set(
    plans.flatMap(({ addressType, ports, endpoints }) =>
      endpoints.some(isUsed) ? ports.map(({ name }) => `${addressType} ${name}`) : [],
    ),
  );
}

test("selectEndpoints never leaves a port without endpoints", async () => {
  const rules = fc.record({
    tiers: fc.constantFrom<FailoverRules["tiers"]>([], [{ kind: "clusters", clusters: [WEST] }]),
    reserve: fc.constantFrom<FailoverRules["reserve"]>({ from: "none" }, { from: "nextTier" }),
  });
  const restriction = fc.constantFrom<Partial<ClusterFacts>>(
    {},
    ...(["draining", "maintenance"] as const).map((kind) => ({
      restriction: { kind, reason: "", by: "us" } as const,
    })),
  );
  const restrictions = fc.array(restriction, { minLength: 4, maxLength: 4 });
  const check = (
    states: readonly ServiceExportState[],
    known: readonly ClusterFacts[],
    order: Partial<FailoverRules>,
    said: readonly Partial<ClusterFacts>[],
  ) => {
    const facts = known.map((each, at) => ({ ...each, ...said[at] }));
    const after = resolve(states, { facts, failover: wishes({ rules: order }) });
    if (after.type === "Headless") return;
    const left = portsWith(after, (planned) => planned.ready || isDraining(planned));
    for (const port of portsWith(resolve(states), ({ ready }) => ready)) assert.ok(left.has(port), port);
  };
  await fc.assert(fc.property(exportStates, clusterFacts, rules, restrictions, check), { numRuns: 1_000 });
});

test("selectEndpoints does not change reachable clusters without a policy", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, (states, facts) => {
      const isHeard = (cluster: ClusterId): boolean =>
        eligibilityOf(facts.find((known) => known.cluster === cluster)!, rules).kind === "serving";
      for (const { cluster, demotions, endpoints } of resolve(states, { facts }).clusters) {
        if (!isHeard(cluster)) continue;
        assert.equal(demotions, undefined);
        assert.ok(endpoints.every(({ endpoint, listed }) => listed === endpoint.ready));
      }
    }),
  );
});
