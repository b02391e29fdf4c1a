import assert from "node:assert/strict";
import { test } from "node:test";
import type { FailoverRules } from "../../src/model/failover.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { ClusterId } from "../../src/model/names.ts";
import type { Endpoint, ServiceExportState } from "../../src/model/record.ts";
import { importProblems } from "../../src/problems/service-problems.ts";
import { prioritizeEndpoints } from "../../src/resolve/outputs/endpoint-priorities.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { weighEndpoints } from "../../src/resolve/outputs/weighted-endpoints.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { reportPolicy } from "../../src/resolve/report/policy/policy-status.ts";
import type { ClusterFacts } from "../../src/resolve/selection/cluster-facts.ts";
import { withReachableEndpoints } from "../../src/resolve/selection/cross-network.ts";
import * as fc from "../support/fast-check.ts";
import {
  atDefaultPort,
  cutOff,
  EAST,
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
} from "./builders.ts";
import { reachOf } from "./reach.ts";
import { shiftBetween } from "./report/shifts.ts";

const CLUSTERS = [EAST, WEST, NORTH];
const ONE_TIER = { tiers: [{ kind: "clusters", clusters: CLUSTERS }] } as const;
const IN_ORDER = { tiers: CLUSTERS.map((cluster) => ({ kind: "clusters", clusters: [cluster] }) as const) };
const DRAINING = { ready: false, serving: true, terminating: true };

function pods(
  cluster: ClusterId,
  ready: number,
  total = ready,
  fields: Partial<Endpoint> = {},
): ServiceExportState {
  const endpoints = Array.from({ length: total }, (_, at) =>
    makeEndpoint(`10.${CLUSTERS.indexOf(cluster) + 1}.0.${at + 1}`, {
      ready: at < ready,
      serving: at < ready,
      ...fields,
    }),
  );
  return makeState(cluster, {}, endpoints);
}

/** The same export, as a cluster in another network receives it. */
function behind(state: ServiceExportState, addressCount: number): ServiceExportState {
  const network = CLUSTERS.indexOf(state.cluster) + 1;
  const addresses = Array.from(
    { length: addressCount },
    (_, at) => ({ family: "IPv4", address: `172.18.${network}.${at + 1}` }) as const,
  );
  const record = {
    ...state.record,
    externalAddresses: { kind: "NodePort", addresses, ports: [HTTP] } as const,
  };
  return withReachableEndpoints({ ...state, record }, { network: "here" }, { network: "there" });
}

function weights(...values: readonly number[]): Pick<FailoverRules, "weights"> {
  return { weights: values.map((weight, at) => ({ cluster: CLUSTERS[at]!, weight })) };
}

function withPolicy(
  states: readonly ServiceExportState[],
  rules: Partial<FailoverRules>,
  facts: readonly ClusterFacts[] = [],
): ImportedService {
  return resolve(states, { facts, failover: wishes({ rules }) });
}

function percents(parts: readonly (readonly [ClusterId, number])[]): Readonly<Record<string, number>> {
  const total = parts.reduce((sum, [, size]) => sum + size, 0);
  const sums: Record<string, number> = {};
  for (const [cluster, size] of parts) sums[cluster] = (sums[cluster] ?? 0) + (100 * size) / total;
  return sums;
}

function istioShares(imported: ImportedService) {
  return percents(
    weighEndpoints(imported, HTTP, EAST, 1_000).map(({ cluster, weight }) => [cluster.cluster, weight]),
  );
}

function xdsShares(imported: ImportedService) {
  const [first] = prioritizeEndpoints(imported, HTTP, EAST, 1_000);
  return percents((first?.clusters ?? []).map(({ cluster, ratio }) => [cluster, ratio]));
}

/** The clusters with an endpoint that has this condition in the EndpointSlices. */
function clustersWith(imported: ImportedService, condition: "ready" | "serving"): readonly string[] {
  const plans = planSlices(imported, makeContext()).filter(({ endpoints }) =>
    endpoints.some((each) => each[condition]),
  );
  return [...new Set(plans.map(({ cluster }) => cluster))].sort();
}

function clustersInUse(imported: ImportedService): readonly string[] {
  const all = [
    ...clustersWith(imported, "ready"),
    ...Object.keys(istioShares(imported)),
    ...Object.keys(xdsShares(imported)),
  ];
  return [...new Set(all)].sort();
}

function problemsOf(imported: ImportedService): readonly string[] {
  return importProblems({ imported }).map(({ severity, code }) => `${severity} ${code}`);
}

const BROKEN = {
  unreachable: { verdict: "unreachable", sinceMs: NOW_MS - MINUTE_MS },
  unresponsive: { pathEvidence: "unresponsive" },
} as const;

for (const [failure, state] of Object.entries(BROKEN)) {
  test(`no client uses an ${failure} cluster that had most of its tier`, () => {
    const [west, north] = [makeFacts(WEST, state), makeFacts(NORTH, state)];
    for (const imported of [
      withPolicy([pods(EAST, 2), pods(WEST, 3)], ONE_TIER, [west]),
      withPolicy([pods(EAST, 10, 11), pods(WEST, 10)], ONE_TIER, [west]),
      withPolicy([pods(EAST, 2), pods(WEST, 2), pods(NORTH, 2)], ONE_TIER, [west, north]),
      withPolicy([pods(EAST, 2), pods(WEST, 2)], { ...ONE_TIER, ...weights(40, 60) }, [west]),
      withPolicy([pods(EAST, 1), pods(WEST, 2)], { ...ONE_TIER, panicThreshold: 1 }, [west]),
    ])
      assert.deepEqual(clustersInUse(imported), ["east"]);
  });
}

test("panic ends the hold of a cluster after a single failure, and not after several", () => {
  const inUse = (count: number) => {
    const flapsOf = (cluster: ClusterId) => (cluster === WEST ? [{ count, lastFailureMs: NOW_MS }] : []);
    return clustersInUse(
      resolve([pods(EAST, 2), pods(WEST, 3)], { failover: wishes({ rules: ONE_TIER, flapsOf }) }),
    );
  };
  assert.deepEqual([inUse(1), inUse(2)], [["east", "west"], ["east"]]);
});

test("kube-proxy cannot fall back to a failed cluster while a working reserve exists", () => {
  const rules = { ...IN_ORDER, reserve: { from: "allTiers" } } as const;
  const imported = withPolicy(
    CLUSTERS.map((cluster) => pods(cluster, 2)),
    rules,
    [silentFor(WEST, MINUTE_MS)],
  );
  assert.deepEqual(clustersWith(imported, "serving"), ["east", "north"]);
});

test("no client uses the terminating pods of a cluster that the policy excludes", () => {
  const imported = withPolicy([pods(EAST, 0, 1), pods(WEST, 0, 1, DRAINING)], {
    tiers: [{ kind: "ownCluster" }],
    after: "nothing",
  });
  assert.deepEqual([clustersWith(imported, "serving"), clustersInUse(imported)], [[], []]);
});

test("terminating pods of a failed cluster get traffic only if no others serve, and that is critical", () => {
  for (const failover of [wishes(), wishes({ rules: ONE_TIER })]) {
    const setting = { failover, facts: [silentFor(WEST, MINUTE_MS)] };
    const both = resolve([pods(EAST, 0, 1, DRAINING), pods(WEST, 0, 3, DRAINING)], setting);
    assert.deepEqual([clustersWith(both, "serving"), clustersInUse(both)], [["east"], ["east"]]);
    assert.deepEqual(problemsOf(both), ["warning OnlyTerminating"]);
    const failed = resolve([pods(EAST, 0, 1), pods(WEST, 0, 3, DRAINING)], setting);
    assert.deepEqual(
      [clustersInUse(failed), problemsOf(failed)],
      [["west"], ["critical NoReachableEndpoint"]],
    );
  }
});

test("Istio and xDS use the second IP family if the first has only failed endpoints", () => {
  const record = { ipFamilies: ["IPv4", "IPv6"] } as const;
  const states = [
    makeState(EAST, record, [makeEndpoint("fd00:1::1")]),
    makeState(WEST, record, [makeEndpoint("10.2.0.1")]),
  ];
  const imported = resolve(states, {
    clusterIps: ["10.96.0.7", "fd96::7"],
    facts: [silentFor(WEST, MINUTE_MS)],
  });
  assert.deepEqual([istioShares(imported), xdsShares(imported)], [{ east: 100 }, { east: 100 }]);
});

test("Istio's weights count the pods behind a load balancer", () => {
  for (const failover of [wishes(), wishes({ rules: ONE_TIER })]) {
    const { east } = istioShares(resolve([pods(EAST, 10), behind(pods(WEST, 30), 1)], { failover }));
    assert.equal(Math.round(east!), 25);
  }
});

test("a tier spills as much for failed pods behind a load balancer as for others", () => {
  const sharesWith = (west: ServiceExportState) =>
    xdsShares(
      withPolicy([pods(EAST, 4), west, pods(NORTH, 30)], {
        tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
      }),
    );
  for (const west of [pods(WEST, 1, 30), pods(WEST, 0, 30)])
    assert.deepEqual(sharesWith(behind(west, 1)), sharesWith(west));
});

test("Istio, xDS and explain have the same intended shares", async () => {
  const cluster = fc.record({
    ready: fc.integer({ min: 0, max: 12 }),
    failed: fc.integer({ min: 0, max: 6 }),
    addresses: fc.constantFrom(0, 0, 1, 3),
    weight: fc.constantFrom(0, 5, 60, 100, 100),
    state: fc.constantFrom<Partial<ClusterFacts>>({}, {}, {}, ...Object.values(BROKEN), {
      restriction: { kind: "draining", by: "us", reason: "" },
    }),
  });
  const policy = fc.constantFrom<Partial<FailoverRules> | undefined>(
    undefined,
    ONE_TIER,
    IN_ORDER,
    { ...IN_ORDER, mode: "activePassive", minReady: 3 },
    { tiers: [{ kind: "ownCluster" }] },
  );
  await fc.assert(
    fc.property(fc.tuple(cluster, cluster, cluster), policy, fc.boolean(), (drawn, rules, hasHints) => {
      const states = drawn.map(({ ready, failed, addresses }, at) => {
        const { cluster: id, endpoints } = pods(CLUSTERS[at]!, ready, ready + failed);
        const state = makeState(id, hasHints ? { trafficDistribution: "PreferClose" } : {}, endpoints);
        return at > 0 && addresses > 0 ? behind(state, addresses) : state;
      });
      const facts = drawn.map(({ weight, state }, at) =>
        makeFacts(CLUSTERS[at]!, { weight, ...(at > 0 && state) }),
      );
      const imported = resolve(states, { facts, nodeZones: ["eu-a"], failover: wishes(rules && { rules }) });
      const explained = Object.fromEntries(
        (explain(imported).places[0]?.shares ?? []).map((each) => [each.cluster, each.meantPercent]),
      );
      const xds = xdsShares(imported);
      // `explain` rounds to whole percents, and Istio's weights are integers.
      for (const [shares, tolerance] of [
        [explained, 0.501],
        [istioShares(imported), 1.5],
      ] as const) {
        assert.deepEqual(Object.keys(shares).sort(), Object.keys(xds).sort());
        for (const [id, percent] of Object.entries(xds))
          assert.ok(Math.abs(shares[id]! - percent) <= tolerance, `${id}: ${shares[id]} and ${percent}`);
      }
    }),
    { numRuns: 500 },
  );
});

test("a headless name has no AAAA record of a passive cluster while the active one serves", () => {
  const record = { type: "Headless" } as const;
  const rules = { ...IN_ORDER, mode: "activePassive", dns: { headless: "nearest", srv: "equal" } } as const;
  const listed = (east: Partial<Endpoint>) => {
    const states = [
      makeState(EAST, record, [makeEndpoint("10.1.0.1", east)]),
      makeState(WEST, record, [makeEndpoint("10.2.0.1"), makeEndpoint("fd00:2::1")]),
    ];
    const imported = withPolicy(states, rules);
    assert.deepEqual(problemsOf(imported), []);
    return imported.clusters
      .flatMap(({ endpoints }) => endpoints)
      .flatMap((each) => (each.listed ? each.endpoint.address : []));
  };
  assert.deepEqual(listed({}), ["10.1.0.1"]);
  for (const failure of [{ ready: false }, { isNodeDown: true }] as const)
    assert.deepEqual(listed(failure), ["10.2.0.1", "fd00:2::1"]);
});

test("failed endpoints beyond the cap of a probe are a critical problem", () => {
  const probe = { kind: "TCP", maxLeftOutRatio: 0.25 } as NonNullable<FailoverRules["probe"]>;
  const problems = (...failing: readonly string[]) =>
    problemsOf(
      resolve([pods(WEST, 4)], {
        failover: wishes({ rules: { probe }, unresponsiveEndpoints: () => atDefaultPort(failing) }),
      }),
    );
  assert.deepEqual(problems("10.2.0.1"), []);
  assert.deepEqual(problems("10.2.0.1", "10.2.0.2"), ["critical FailedEndpointsInUse"]);
});

test("an unreachable cluster that keeps its traffic because of Freeze is a warning", () => {
  const west = silentFor(WEST, MINUTE_MS);
  const failover = wishes({
    rules: { ...ONE_TIER, onIsolation: "freeze" },
    totalOutage: cutOff(WEST),
  });
  assert.deepEqual(problemsOf(resolve([pods(EAST, 2), pods(WEST, 2)], { facts: [west], failover })), [
    "warning LastResort",
  ]);
});

test("Freeze keeps the traffic on a drained last resort, and adds no cluster that failed earlier", () => {
  const west = {
    ...silentFor(WEST, MINUTE_MS),
    restriction: { kind: "draining", by: "us", reason: "" },
  } as const;
  const failover = wishes({
    rules: { ...ONE_TIER, onIsolation: "freeze" },
    totalOutage: cutOff(WEST),
  });
  const facts = [west, silentFor(NORTH, 3 * MINUTE_MS)];
  const imported = resolve([pods(WEST, 2), pods(NORTH, 2)], { facts, failover });
  assert.deepEqual([...reachOf(imported).keys()], [WEST]);
  assert.deepEqual(problemsOf(imported), ["warning LastResort"]);
  const east = makeFacts(EAST, { restriction: { kind: "maintenance", by: "us", reason: "" } });
  const withOwnPods = resolve([pods(EAST, 2), pods(WEST, 2)], { facts: [east, west], failover });
  assert.deepEqual([...reachOf(withOwnPods).keys()], [EAST]);
});

test("node ports that give one pod many times its share are reported without a policy", () => {
  assert.deepEqual(problemsOf(resolve([behind(pods(WEST, 20), 2), behind(pods(NORTH, 1), 1)])), [
    "warning SharesFarOff",
  ]);
  assert.deepEqual(
    problemsOf(resolve([pods(EAST, 5), behind(pods(WEST, 5), 1), behind(pods(NORTH, 5), 1)])),
    [],
  );
});

test("a policy reports a standby that could not take over", () => {
  const rules = { tiers: IN_ORDER.tiers.slice(0, 2) };
  const inEffect = (states: readonly ServiceExportState[], facts: readonly ClusterFacts[] = []) => {
    const members = CLUSTERS.map((cluster) => ({ cluster, region: "", zone: "", labels: {} }));
    const services = [withPolicy(states, rules, facts)];
    const { conditions } = reportPolicy({
      policy: wishes({ rules }).policies[0],
      problems: [],
      services,
      members,
      self: EAST,
    });
    const { reason, message } = conditions.find(({ type }) => type === "InEffect")!;
    return `${reason}: ${message}`;
  };
  const east = pods(EAST, 2);
  const elsewhere = withReachableEndpoints(pods(WEST, 2), { network: "a" }, { network: "b" });
  assert.equal(inEffect([east, pods(WEST, 2)]), "InEffect: cart: cluster east");
  assert.match(
    inEffect([east, elsewhere]),
    /^NoStandby: cart has no standby, so it fails with east: west has 2 endpoints that cannot be used from here/,
  );
  assert.match(inEffect([east, pods(WEST, 0)]), /^NoStandby: .* west has no endpoints/);
  assert.match(inEffect([east, pods(WEST, 0, 2)]), /^NoStandby: .* west has 0 of 2 endpoints ready/);
  assert.match(inEffect([east]), /^NoStandby: .* west does not export it/);
  assert.match(inEffect([east, pods(WEST, 0), pods(NORTH, 1)]), /^InEffect: cart: cluster east$/);
  assert.equal(
    inEffect([east, pods(WEST, 2)], [silentFor(WEST, MINUTE_MS)]),
    "InEffect: cart: cluster east\nNo other cluster can take over cart",
  );
});

test("a log line names the scaling that makes the share of a cluster too small, or large enough", () => {
  const [small, large] = [20, 2].map((count) =>
    withPolicy([pods(EAST, 2), behind(pods(WEST, count), 1)], ONE_TIER),
  );
  assert.equal(shiftBetween(large!, small!)!.cause, "west has 20 of 20 endpoints ready");
  assert.equal(shiftBetween(small!, large!)!.cause, "west has 2 of 2 endpoints ready");
});

test("a log line does not say that a cluster has recovered when another one has failed", () => {
  const rules = { ...IN_ORDER, mode: "activePassive", minReady: 2 } as const;
  const [before, after] = [2, 0].map((ready) => withPolicy([pods(EAST, 1, 2), pods(WEST, ready, 2)], rules));
  assert.equal(shiftBetween(before!, after!)!.cause, "west has 0 of 2 endpoints ready");
});

for (const [failure, facts] of [
  ["is unreachable", silentFor(WEST, MINUTE_MS)],
  ["has a broken path", makeFacts(WEST, { pathEvidence: "unresponsive" })],
] as const) {
  test(`a drained cluster that ${failure} does not make its tier spill`, () => {
    const tiers = [{ kind: "clusters", clusters: [EAST, WEST] }] as const;
    const usedWith = (west: ClusterFacts) =>
      withPolicy([pods(EAST, 2), pods(WEST, 2), pods(NORTH, 2)], { tiers }, [
        west,
      ]).failover?.routes[0]?.tiers.filter(({ reachedRatio }) => reachedRatio > 0).length;
    assert.equal(usedWith(facts), 2);
    assert.equal(usedWith({ ...facts, restriction: { kind: "draining", reason: "", by: "itself" } }), 1);
  });
}

test("a service that has lost its pods is critical, although it has others in a network that cannot be reached", () => {
  const facts = [makeFacts(EAST, { network: "here" }), makeFacts(WEST, { network: "there" })];
  const far = withReachableEndpoints(pods(WEST, 2), facts[0]!, facts[1]!);
  assert.deepEqual(problemsOf(resolve([pods(EAST, 0), far], { facts })), ["critical NothingReady"]);
  assert.deepEqual(problemsOf(resolve([far], { facts })), ["warning Pending"]);
});

test("Freeze moves no traffic from a drained last resort to a cluster in maintenance", () => {
  const facts = [
    { ...silentFor(WEST, 5_000), restriction: { kind: "maintenance", by: "us", reason: "" } },
    { ...silentFor(NORTH, 5_000), restriction: { kind: "draining", by: "us", reason: "" } },
  ] as const;
  for (const tiers of [ONE_TIER, IN_ORDER]) {
    const failover = wishes({
      rules: { ...tiers, onIsolation: "freeze" },
      totalOutage: cutOff(WEST, NORTH),
    });
    assert.deepEqual(
      [...reachOf(resolve([pods(WEST, 2), pods(NORTH, 2)], { facts, failover })).keys()],
      [NORTH],
    );
  }
});
