import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { FailoverRules } from "../../../src/model/failover.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { prioritizeEndpoints } from "../../../src/resolve/outputs/endpoint-priorities.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import * as fc from "../../support/fast-check.ts";
import {
  atDefaultPort,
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
  resolve,
  silentFor,
  WEST,
  wishes,
} from "../builders.ts";

const NETWORKS = new Map([EAST, WEST, NORTH].map((cluster, at) => [cluster, at + 1]));
const TERMINATING = { ready: false, serving: true, terminating: true };
const CANARY: Partial<FailoverRules> = {
  tiers: [{ kind: "clusters", clusters: [EAST, WEST] }],
  weights: [
    { cluster: EAST, weight: 95 },
    { cluster: WEST, weight: 5 },
  ],
};
const IN_ORDER: Partial<FailoverRules> = {
  tiers: [EAST, WEST, NORTH].map((cluster) => ({ kind: "clusters", clusters: [cluster] })),
};

function pods(cluster: ClusterId, count: number, readyCount = count): ServiceExportState {
  const endpoints = Array.from({ length: count }, (_, at) =>
    makeEndpoint(`10.${NETWORKS.get(cluster)}.0.${at + 1}`, { ready: at < readyCount }),
  );
  return makeState(cluster, {}, endpoints);
}

/** One text for each priority, with the number of endpoints and the percentage of each cluster. */
function summarize(imported: ImportedService, maxCount = 1_000): readonly string[] {
  return prioritizeEndpoints(imported, HTTP, EAST, maxCount).map(({ use, clusters }) => {
    const parts = clusters.map(
      ({ cluster, endpoints, ratio }) => `${cluster} ${endpoints.length} ${Math.round(ratio * 100)}%`,
    );
    return `${use}: ${parts.join(", ")}`;
  });
}

describe("prioritizeEndpoints", () => {
  test("gives each ready endpoint the same traffic without a policy", () => {
    assert.deepEqual(summarize(resolve([pods(EAST, 1), pods(WEST, 4, 3)])), [
      "chosen: east 1 25%, west 3 75%",
    ]);
  });

  test("gives a share that EndpointSlices hold in reserve", () => {
    const imported = resolve([pods(EAST, 2), pods(WEST, 2)], { failover: wishes({ rules: CANARY }) });
    const inSlices = planSlices(imported, makeContext()).filter(({ endpoints }) =>
      endpoints.some(({ ready }) => ready),
    );
    assert.deepEqual(
      inSlices.map(({ cluster }) => cluster),
      [EAST],
    );
    assert.deepEqual(summarize(imported), ["chosen: east 2 95%, west 2 5%"]);
  });

  test("spills the exact share to all endpoints of the next tier", () => {
    const imported = resolve([pods(EAST, 2, 1), pods(WEST, 4)], { failover: wishes({ rules: IN_ORDER }) });
    assert.deepEqual(summarize(imported), ["chosen: east 1 70%, west 4 30%"]);
  });

  test("lists the reserve and then the last resort", () => {
    const rules = { ...IN_ORDER, reserve: { from: "allTiers" } } as const;
    const setting = { failover: wishes({ rules }), facts: [silentFor(WEST, MINUTE_MS)] };
    assert.deepEqual(summarize(resolve([pods(EAST, 2), pods(WEST, 2), pods(NORTH, 1)], setting)), [
      "chosen: east 2 100%",
      "reserve: north 1 100%",
      "last resort: west 2 100%",
    ]);
  });

  test("leaves out a cluster that is in no tier, also its terminating endpoints", () => {
    const rules = { tiers: [{ kind: "ownCluster" }], after: "nothing" } as const;
    const north = makeState(NORTH, {}, [makeEndpoint("10.3.0.1", TERMINATING)]);
    assert.deepEqual(
      summarize(resolve([pods(EAST, 1, 0), pods(WEST, 2), north], { failover: wishes({ rules }) })),
      [],
    );
  });

  test("uses terminating endpoints only as a last resort", () => {
    const east = makeState(EAST, {}, [makeEndpoint("10.1.0.1"), makeEndpoint("10.1.0.2", TERMINATING)]);
    assert.deepEqual(summarize(resolve([east])), ["chosen: east 1 100%", "last resort: east 1 100%"]);
  });

  test("gives no share to an endpoint that does not respond to probes", () => {
    const probe = {
      kind: "TCP",
      path: "/",
      service: "",
      intervalMs: 1_000,
      timeoutMs: 1_000,
      sampleCount: 3,
      failures: 3,
      successes: 1,
      maxLeftOutRatio: 0.5,
    } as const;
    const failover = wishes({
      rules: { ...CANARY, probe },
      unresponsiveEndpoints: (cluster) => atDefaultPort(cluster === WEST ? ["10.2.0.1"] : []),
    });
    const [chosen] = prioritizeEndpoints(
      resolve([pods(EAST, 2), pods(WEST, 4)], { failover }),
      HTTP,
      EAST,
      100,
    );
    const hosts = chosen?.clusters.find(({ cluster }) => cluster === WEST)?.endpoints.map(({ host }) => host);
    assert.deepEqual(hosts, ["10.2.0.2", "10.2.0.3", "10.2.0.4"]);
  });

  test("makes a cluster the last resort if its pods cannot be reached", () => {
    const facts = [makeFacts(WEST, { pathEvidence: "unresponsive" })];
    for (const failover of [wishes(), wishes({ rules: CANARY })])
      assert.deepEqual(summarize(resolve([pods(EAST, 2), pods(WEST, 2)], { facts, failover })), [
        "chosen: east 2 100%",
        "last resort: west 2 100%",
      ]);
  });

  test("does not choose an endpoint whose node is down", () => {
    const west = makeState(WEST, {}, [
      makeEndpoint("10.2.0.1", { isNodeDown: true }),
      makeEndpoint("10.2.0.2"),
    ]);
    const chosenOf = (rules?: Partial<FailoverRules>) =>
      summarize(resolve([pods(EAST, 2), west], { failover: wishes(rules && { rules }) }))[0];
    assert.equal(chosenOf(), "chosen: east 2 67%, west 1 33%");
    assert.equal(chosenOf(CANARY), "chosen: east 2 97%, west 1 3%");
  });

  test("serves the first priority first, and keeps a tenth of the cap for a reserve that has no room", () => {
    const failover = wishes({ rules: { ...IN_ORDER, mode: "activePassive" } });
    const summarizeFor = (east: number) =>
      summarize(resolve([pods(EAST, east), pods(WEST, 200)], { failover }), 100);
    assert.deepEqual(summarizeFor(70), ["chosen: east 70 100%", "reserve: west 30 100%"]);
    assert.deepEqual(summarizeFor(150), ["chosen: east 100 100%", "reserve: west 10 100%"]);
  });

  test("keeps the shares when it takes a sample", () => {
    const imported = resolve([pods(EAST, 50), pods(WEST, 50)], { failover: wishes({ rules: CANARY }) });
    assert.deepEqual(summarize(imported, 10), ["chosen: east 5 95%, west 5 5%"]);
  });

  test("lists an address of two clusters once", () => {
    const states = [EAST, WEST].map((cluster) => makeState(cluster, {}, [makeEndpoint("10.1.0.1")]));
    assert.deepEqual(summarize(resolve(states)), ["chosen: east 1 100%"]);
  });

  test("lists the endpoints to which the name of a headless service resolves", () => {
    const states = [pods(EAST, 2, 1), pods(WEST, 3)].map(({ cluster, endpoints }) =>
      makeState(cluster, { type: "Headless" }, endpoints),
    );
    assert.deepEqual(summarize(resolve(states)), ["chosen: east 1 25%, west 3 75%"]);
  });

  test("returns what gRPC accepts, and chooses every endpoint that is ready in the slices", async () => {
    const policies = fc.constantFrom(undefined, {}, CANARY, IN_ORDER);
    await fc.assert(
      fc.property(exportStates, clusterFacts, policies, (states, facts, rules) => {
        const imported = resolve(states, { facts, failover: wishes(rules && { rules }) });
        if (imported.internalTrafficPolicy === "Local") return;
        const slices = imported.type === "Headless" ? [] : planSlices(imported, makeContext());
        for (const port of imported.ports) {
          const priorities = prioritizeEndpoints(imported, port, EAST, 1_000);
          const hosts = priorities.map(({ clusters }) =>
            clusters.flatMap(({ endpoints }) => endpoints.map((each) => `${each.host} ${each.port}`)),
          );
          assert.equal(new Set(hosts.flat()).size, hosts.flat().length);
          for (const { clusters } of priorities) {
            assert.ok(clusters.every(({ ratio, endpoints }) => ratio > 0 && endpoints.length > 0));
            assert.ok(Math.abs(clusters.reduce((sum, { ratio }) => sum + ratio, 0) - 1) < 1e-9);
          }
          for (const { addressType, ports, endpoints } of slices) {
            const number = ports.find(({ name }) => name === port.name)?.port;
            if (addressType !== imported.ipFamilies[0] || number === undefined) continue;
            for (const { endpoint } of endpoints.filter(({ ready }) => ready))
              assert.ok(hosts[0]?.includes(`${endpoint.address} ${number}`));
          }
        }
      }),
    );
  });
});
