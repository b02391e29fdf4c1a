import assert from "node:assert/strict";
import { test } from "node:test";
import type { Finding, FindingsOf } from "../../src/model/health.ts";
import type { ClusterId } from "../../src/model/names.ts";
import { importProblems } from "../../src/problems/service-problems.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import {
  HTTP,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  NOW_MS,
  resolve,
  silentFor,
  WEST,
  type Wishes,
  wishes,
} from "./builders.ts";
import { reachOf } from "./reach.ts";

const SOUTH = "south" as ClusterId;
const west = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
const north = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);
const failover = wishes({
  flapsOf: (cluster) => (cluster === WEST ? [{ count: 3, lastFailureMs: NOW_MS - 1_000 }] : []),
});

test("without a policy, a cluster that flaps is held, and the rule in explain says so", () => {
  const imported = resolve([west, north], { failover });
  assert.deepEqual([...reachOf(imported).keys()], [NORTH]);
  assert.match(explain(imported).rule, /except clusters that have just failed repeatedly/);
});

for (const [situation, other, facts] of [
  ["has weight 0", north, [makeFacts(NORTH, { weight: 0 })]],
  ["has its pods on dead nodes", makeState(NORTH, {}, [makeEndpoint("10.3.0.1", { isNodeDown: true })]), []],
  [
    "has its pods in another IP family",
    makeState(NORTH, {}, [makeEndpoint("fd00::1", { family: "IPv6" })]),
    [],
  ],
] as const) {
  test(`a cluster that flaps is used normally if the other one ${situation}`, () => {
    const imported = resolve([west, other], { failover, facts });
    assert.deepEqual([...reachOf(imported).keys()], [WEST]);
    assert.deepEqual(importProblems({ imported }), []);
  });
}

/** A setting in which a finding applies to all endpoints of some clusters. */
function withFinding(finding: Finding, clusters: readonly string[]) {
  const healthIn = (cluster: string) => (clusters.includes(cluster) ? { findingsOf: () => [finding] } : {});
  return { failover: { ...failover, healthIn } };
}

test("a cluster that flaps is not held in favour of silent pods", () => {
  assert.ok(reachOf(resolve([west, north], withFinding({ cause: "silent" }, [NORTH]))).has(WEST));
});

test("a cluster that is not held is still reported as unreachable with responding pods", () => {
  const facts = [{ ...silentFor(WEST, 5_000), pathEvidence: "responsive" }] as const;
  const responding = { ...failover, healthIn: () => ({ isResponsive: true }) };
  assert.equal(resolve([west], { failover: responding, facts }).clusters[0]!.eligibility?.kind, "responsive");
});

test("a cluster that flaps is held although one port refuses in all clusters", () => {
  const ports = [HTTP, { ...HTTP, name: "metrics", port: 9090 }];
  const states = [WEST, NORTH].map((cluster, at) =>
    makeState(cluster, { ports }, [makeEndpoint(`10.${at + 2}.0.1`, { ports })]),
  );
  const imported = resolve(states, withFinding({ cause: "refuses", port: "metrics" }, [WEST, NORTH]));
  assert.deepEqual([...reachOf(imported).keys()], [NORTH]);
});

for (const protocol of ["TCP", "UDP"] as const) {
  test(`a headless name keeps a cluster that flaps if one port works only there, beside a ${protocol} port`, () => {
    const ports = [HTTP, { name: "metrics", port: 9090, protocol }];
    const states = [WEST, NORTH].map((cluster, at) =>
      makeState(cluster, { type: "Headless", ports }, [makeEndpoint(`10.${at + 2}.0.1`, { ports })]),
    );
    assert.ok(reachOf(resolve(states, withFinding({ cause: "refuses", port: "http" }, [NORTH]))).has(WEST));
  });
}

for (const [type, expected] of [
  ["ClusterSetIP", [SOUTH, WEST]],
  ["Headless", [SOUTH]],
] as const) {
  test(`a port that only west exports ends no more holds than a ${type} service needs`, () => {
    const states = [NORTH, SOUTH, WEST].map((cluster, at) => {
      const ports = cluster === WEST ? [HTTP, { ...HTTP, name: "metrics", port: 9090 }] : [HTTP];
      return makeState(cluster, { type, ports }, [makeEndpoint(`10.${at + 2}.0.1`, { ports })]);
    });
    const flapsOf = (cluster: string) =>
      cluster === NORTH ? [] : [{ count: 3, lastFailureMs: NOW_MS - 1_000 }];
    const { clusters } = resolve(states, { failover: wishes({ flapsOf }) });
    const held = clusters.filter(({ eligibility }) => eligibility?.kind === "recovering");
    assert.deepEqual(
      held.map(({ cluster }) => cluster),
      expected,
    );
  });
}

/** West is unreachable. One of its four pods responds, and the others may have been replaced. */
function resolveStale(other = north, facts = makeFacts(NORTH), rules: Wishes["rules"] = {}) {
  const pods = [1, 2, 3, 4].map((host) => makeEndpoint(`10.2.0.${host}`));
  const findingsOf: FindingsOf = ({ address }) => (address === "10.2.0.1" ? [] : [{ cause: "noRoute" }]);
  const failover = wishes({
    rules: { mode: "activePassive", tiers: [{ kind: "clusters", clusters: [WEST] }], ...rules },
    healthIn: (cluster) => (cluster === WEST ? { isResponsive: true, findingsOf } : {}),
  });
  return resolve([makeState(WEST, {}, pods), other], { failover, facts: [silentFor(WEST, 5_000), facts] });
}

test("an unreachable cluster loses its traffic if most of its pods have failed and another cluster works", () => {
  assert.deepEqual([...reachOf(resolveStale()).keys()], [NORTH]);
});

for (const [situation, ...setting] of [
  ["has its pods on dead nodes", makeState(NORTH, {}, [makeEndpoint("10.3.0.1", { isNodeDown: true })])],
  ["has no ready pod", makeState(NORTH, {}, [makeEndpoint("10.3.0.1", { ready: false })])],
  ["is unreachable too", north, silentFor(NORTH, 5_000)],
  ["is forbidden by the policy", north, makeFacts(NORTH), { after: "nothing" }],
] as const) {
  test(`an unreachable cluster keeps its traffic on the pod that responds if the other one ${situation}`, () => {
    const imported = resolveStale(setting[0], setting[1], setting[2]);
    assert.deepEqual([...reachOf(imported).keys()], [WEST]);
    const { eligibility } = imported.clusters.find(({ cluster }) => cluster === WEST)!;
    assert.equal(eligibility?.kind, "responsive", "west is reported as a last resort");
  });
}
