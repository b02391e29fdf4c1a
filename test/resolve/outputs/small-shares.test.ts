import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { weighEndpoints } from "../../../src/resolve/outputs/weighted-endpoints.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { reportPolicy } from "../../../src/resolve/report/policy/policy-status.ts";
import { shareWarning } from "../../../src/resolve/report/warnings/share-warning.ts";
import * as fc from "../../support/fast-check.ts";
import { EAST, HTTP, makeEndpoint, makeFacts, makeState, NORTH, resolve, WEST, wishes } from "../builders.ts";
import { reachOf } from "../reach.ts";

function pods(cluster: ClusterId, ready: number, total = ready): ServiceExportState {
  const endpoints = Array.from({ length: total }, (_, at) =>
    makeEndpoint(`10.${cluster === EAST ? 1 : 2}.0.${at + 1}`, { ready: at < ready, serving: at < ready }),
  );
  return makeState(cluster, {}, endpoints);
}

/** 30 ready pods behind one load balancer address. */
const BEHIND_LOAD_BALANCER = {
  ...makeState(WEST, {}, [makeEndpoint("192.0.2.1")]),
  backingPods: { ready: 30, total: 30 },
};

function weighted(east: number, west: number): Partial<FailoverRules> {
  return {
    tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
    weights: [
      { cluster: EAST, weight: east },
      { cluster: WEST, weight: west },
    ],
  };
}

function withPolicy(
  states: readonly ServiceExportState[],
  rules: Partial<FailoverRules> = {},
): ImportedService {
  return resolve(states, { failover: wishes({ rules }) });
}

function percentsOf(imported: ImportedService): readonly number[] {
  const reach = reachOf(imported);
  return [EAST, WEST].map((cluster) => Math.round(100 * (reach.get(cluster) ?? 0)));
}

function inEffectOf(imported: ImportedService) {
  const [policy] = wishes({ rules: imported.failover?.rules ?? DEFAULT_RULES }).policies;
  const members = [EAST, WEST].map((cluster) => ({ cluster, region: "", zone: "", labels: {} }));
  const { conditions } = reportPolicy({ policy, problems: [], services: [imported], members, self: EAST });
  return conditions.find(({ type }) => type === "InEffect");
}

test("one surviving pod of 30 is held in reserve instead of getting as much traffic as a load balancer", () => {
  const imported = withPolicy([pods(EAST, 1, 30), BEHIND_LOAD_BALANCER]);
  assert.deepEqual(percentsOf(imported), [0, 100]);
  assert.equal(imported.failover?.keepsOwn, false, "a selector would put the pod back into use");
  const { clusters, places } = explain(imported);
  assert.deepEqual(clusters[0]?.endpoints[0], {
    address: "10.1.0.1",
    decision: "reserve",
    because:
      "east should receive 5 % of the traffic, and would receive more than twice that; used automatically if no chosen endpoint is ready",
  });
  assert.deepEqual(
    [places[0]?.active, places[0]?.because],
    ["west (other clusters, distance not measured)", "east (own cluster) has 1 of 30 endpoints ready"],
  );
  assert.equal(inEffectOf(imported)?.reason, "InEffect");
});

test("one surviving pod of 30 stays in use beside 30 pods of the same network", () => {
  const imported = withPolicy([pods(EAST, 1, 30), pods(WEST, 30)]);
  assert.deepEqual([percentsOf(imported), imported.failover?.keepsOwn], [[5, 95], true]);
  assert.equal(shareWarning(imported), undefined);
});

test("the policy warns of a share that is too large to be held in reserve", () => {
  const imported = withPolicy([pods(EAST, 10, 30), BEHIND_LOAD_BALANCER]);
  assert.deepEqual(percentsOf(imported), [91, 9]);
  assert.equal(inEffectOf(imported)?.reason, "SharesFarOff");
  assert.match(
    inEffectOf(imported)?.message ?? "",
    /^cart: east receives 91 % of the traffic instead of 47 %.* west is in another network/,
  );
});

test("a weight of 5 in 100 with two pods per cluster gets no traffic instead of a third, and the policy warns", () => {
  const imported = withPolicy([pods(EAST, 2), pods(WEST, 2)], weighted(95, 5));
  assert.deepEqual(percentsOf(imported), [100, 0]);
  const warning =
    "west receives 0 % of the traffic instead of 5 %. Each address in use receives the same traffic; run more pods for finer shares, or use a gateway or xDS for exact ones (deploy/manual/reference/rules.md)";
  assert.equal(inEffectOf(imported)?.reason, "SharesFarOff");
  assert.equal(inEffectOf(imported)?.message.split("\n")[0], `cart: ${warning}`);
  assert.deepEqual(explain(imported).warnings, [warning]);
  const weights = weighEndpoints(imported, HTTP, EAST, 100).map(({ weight }) => weight);
  assert.deepEqual(weights, [1_000, 1_000, 53, 53], "a proxy with weights still gets the exact shares");
});

test("a cluster that may not be a reserve keeps an endpoint in use, and the policy warns", () => {
  for (const reserve of [{ from: "none" }, { from: "nextTier", clusters: [EAST] }] as const) {
    const imported = withPolicy([pods(EAST, 2), pods(WEST, 2)], { ...weighted(95, 5), reserve });
    assert.deepEqual(percentsOf(imported), [67, 33]);
    assert.match(shareWarning(imported) ?? "", /west receives 33 % of the traffic instead of 5 %/);
  }
});

test("without a policy nothing is held in reserve, and weights cause a warning", () => {
  const facts = [makeFacts(EAST, { weight: 95 }), makeFacts(WEST, { weight: 5 })];
  const imported = resolve([pods(EAST, 2), pods(WEST, 2)], { facts });
  assert.deepEqual(percentsOf(imported), [67, 33]);
  assert.match(shareWarning(imported) ?? "", /west receives 33 % of the traffic instead of 5 %/);
  const codes = importProblems({ imported }).map(({ code }) => code);
  assert.deepEqual(codes, ["SharesFarOff"], "there is no policy that could report it");
  const plain = resolve([pods(EAST, 1), BEHIND_LOAD_BALANCER]);
  assert.deepEqual(percentsOf(plain), [50, 50]);
  assert.equal(shareWarning(plain), undefined);
});

test("a weighted share is within ten points of its weight, or else the policy warns", async () => {
  const count = fc.integer({ min: 1, max: 40 });
  const weight = fc.integer({ min: 1, max: 1_000 });
  await fc.assert(
    fc.property(count, count, weight, weight, (east, west, eastWeight, westWeight) => {
      const imported = withPolicy([pods(EAST, east), pods(WEST, west)], weighted(eastWeight, westWeight));
      const meant = (west * westWeight) / (west * westWeight + east * eastWeight);
      const reached = reachOf(imported).get(WEST) ?? 0;
      assert.ok(Math.abs(reached - meant) <= 0.1 + 1e-9 || shareWarning(imported) !== undefined);
      assert.ok(reached <= 2 * meant + 1e-9 || meant > 0.25, "no small share is more than doubled");
    }),
  );
});

test("a canary that gets twice its weight or nothing is reported, with the way to exact shares", () => {
  const rules = {
    tiers: [{ kind: "clusters", clusters: [EAST, WEST, NORTH] }],
    weights: [EAST, WEST, NORTH].map((cluster) => ({ cluster, weight: cluster === NORTH ? 10 : 45 })),
  } as const;
  const canary = makeState(NORTH, {}, [makeEndpoint("10.3.0.1"), makeEndpoint("10.3.0.2")]);
  const besidePods = (count: number) => withPolicy([pods(EAST, count), pods(WEST, count), canary], rules);
  assert.match(
    shareWarning(besidePods(2)) ?? "",
    /^north receives 20 % of the traffic instead of 10 %.* exact/,
  );
  assert.match(explanationText(explain(besidePods(2))), /north 20 % instead of 10 %/);
  assert.match(shareWarning(besidePods(4)) ?? "", /^north receives 0 % of the traffic instead of 5 %/);
  assert.match(
    explanationText(explain({ ...besidePods(4), isRollingOut: true })),
    /north 0 % instead of 5 %/,
  );
});
