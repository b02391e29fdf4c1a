import assert from "node:assert/strict";
import { test } from "node:test";
import { sumFacts } from "../../../src/http/metrics/import-sums.ts";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { importProblems } from "../../../src/problems/service-problems.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import { endpointsCondition } from "../../../src/resolve/report/endpoints-condition.ts";
import { explain } from "../../../src/resolve/report/explain/explain.ts";
import { explanationText } from "../../../src/resolve/report/explain/explain-text.ts";
import { withReachableEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import {
  HTTP,
  MINUTE_MS,
  makeContext,
  makeEndpoint,
  makeState,
  NORTH,
  resolve,
  silentFor,
  WEST,
} from "../builders.ts";

function down(address: string, fields: Partial<Endpoint> = {}): Endpoint {
  return makeEndpoint(address, { node: "west-2", isNodeDown: true, ...fields });
}

function readyIn(imported: ImportedService): readonly string[] {
  const planned = planSlices(imported, makeContext()).flatMap(({ endpoints }) => endpoints);
  return planned.flatMap(({ ready, endpoint }) => (ready ? endpoint.address : []));
}

const IN_NORTH = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);

test("endpoints on down nodes receive no traffic without any policy, and the reports say why", () => {
  const imported = resolve([
    makeState(WEST, {}, [makeEndpoint("10.2.0.1"), down("10.2.0.2"), down("10.2.0.3")]),
  ]);
  assert.deepEqual(readyIn(imported), ["10.2.0.1"]);
  assert.match(
    explanationText(explain(imported)),
    /10\.2\.0\.2 +last resort: west reports that its node west-2 does not respond/,
  );
  assert.match(
    endpointsCondition(imported).message,
    /2 of 3 ready endpoints of west are not used, because they are on nodes that do not respond/,
  );
  assert.deepEqual([...sumFacts([{ imported }]).leftOut.samples], [[{ peer: "west" }, 2]]);
});

test("another cluster takes over from one whose endpoints are all on down nodes", () => {
  assert.deepEqual(readyIn(resolve([makeState(WEST, {}, [down("10.2.0.2")]), IN_NORTH])), ["10.3.0.1"]);
});

test("a service keeps its last endpoints on down nodes, also beside an unreachable cluster, and that is critical", () => {
  const west = makeState(WEST, {}, [down("10.2.0.2")]);
  for (const imported of [
    resolve([west]),
    resolve([west, IN_NORTH], { facts: [silentFor(NORTH, MINUTE_MS)] }),
  ]) {
    assert.deepEqual(readyIn(imported), ["10.2.0.2"]);
    const [problem] = importProblems({ imported });
    assert.equal(problem?.code, "NoReachableEndpoint");
    assert.match(problem.message, /all ready endpoints of west are on nodes that do not respond/);
  }
});

test("a pod of a headless service on a down node leaves the service's name, and stays ready for its own name", () => {
  const imported = resolve([
    makeState(WEST, { type: "Headless" }, [makeEndpoint("10.2.0.1"), down("10.2.0.2")]),
  ]);
  assert.deepEqual(
    imported.clusters[0]!.endpoints.map(({ listed }) => listed),
    [true, false],
  );
  assert.deepEqual(readyIn(imported), ["10.2.0.1", "10.2.0.2"]);
});

test("topology hints send a zone elsewhere if its nodes are down", () => {
  const endpoints = [makeEndpoint("10.2.0.1", { zone: "eu-a" }), down("10.2.0.2", { zone: "eu-b" })];
  const imported = resolve([makeState(WEST, { trafficDistribution: "PreferClose" }, endpoints)]);
  const [plan] = planSlices({ ...imported, nodeZones: ["eu-b"] });
  assert.deepEqual(
    plan!.endpoints.map(({ forZones }) => forZones),
    [["eu-b"], []],
  );
});

test("a load balancer in another network is avoided only if all its pods are on down nodes", () => {
  const externalAddresses = {
    kind: "LoadBalancer",
    addresses: [{ family: "IPv4", address: "192.0.2.1" }],
    ports: [HTTP],
  } as const;
  const readyWith = (pods: readonly Endpoint[]) => {
    const west = withReachableEndpoints(
      makeState(WEST, { externalAddresses }, pods),
      { network: "a" },
      { network: "b" },
    );
    return readyIn(resolve([west, IN_NORTH])).toSorted();
  };
  assert.deepEqual(readyWith([makeEndpoint("10.2.0.1"), down("10.2.0.2")]), ["10.3.0.1", "192.0.2.1"]);
  assert.deepEqual(readyWith([down("10.2.0.2")]), ["10.3.0.1"]);
});
