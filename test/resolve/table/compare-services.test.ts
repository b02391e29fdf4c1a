import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServiceExportState } from "../../../src/model/record.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import { isSameService, shareEndpoints } from "../../../src/resolve/table/compare-services.ts";
import * as fc from "../../support/fast-check.ts";
import {
  clusterFacts,
  EAST,
  exportStates,
  HTTP,
  MINUTE_MS,
  makeEndpoint,
  makeFacts,
  makeState,
  resolve,
  type Setting,
  silentFor,
  WEST,
} from "../builders.ts";

test("isSameService ignores only versions and times", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, (states, facts) => {
      const imported = resolve(states, { facts });
      const copy = structuredClone(imported);
      assert.ok(isSameService(imported, copy));
      const later = copy.clusters.map((cluster) => ({
        ...cluster,
        sinceMs: 1,
        version: { epoch: 1n, seq: 2n },
      }));
      assert.ok(isSameService(imported, { ...copy, clusters: later }));
    }),
  );
});

const endpoints = [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")];
const base = [makeState(EAST), makeState(WEST, {}, endpoints)];

const DIFFERENCES: readonly {
  readonly title: string;
  readonly states?: readonly ServiceExportState[];
  readonly setting?: Setting;
  readonly facts?: readonly ClusterFacts[];
}[] = [
  { title: "a cluster less", states: [makeState(WEST, {}, endpoints)] },
  { title: "an endpoint less", states: [makeState(EAST), makeState(WEST, {}, endpoints.slice(1))] },
  {
    title: "readiness",
    states: [
      makeState(EAST),
      makeState(WEST, {}, [makeEndpoint("10.2.0.1", { ready: false }), endpoints[1]!]),
    ],
  },
  {
    title: "a port",
    states: [makeState(EAST), makeState(WEST, {}, [{ ...endpoints[0]!, ports: [] }, endpoints[1]!])],
  },
  {
    title: "the number of a Service's port",
    states: base.map((state) => ({ ...state, record: { ...state.record, ports: [{ ...HTTP, port: 81 }] } })),
  },
  {
    title: "a hostname",
    states: [makeState(EAST), makeState(WEST, {}, [{ ...endpoints[0]!, hostname: "a" }, endpoints[1]!])],
  },
  { title: "a label", states: [makeState(EAST, { labels: [["a", "b"]] }), makeState(WEST, {}, endpoints)] },
  {
    title: "a value that the import does not take",
    states: [makeState(EAST), makeState(WEST, { labels: [["a", "b"]] }, endpoints)],
  },
  { title: "the address", setting: { clusterIps: ["10.96.0.8"] } },
  { title: "the namespace", setting: { namespaceExists: false } },
  { title: "a verdict", facts: [makeFacts(WEST, { verdict: "suspect" })] },
  { title: "a demotion", facts: [makeFacts(WEST, { verdict: "unreachable" })] },
];

for (const { title, states = base, setting = {}, facts = [] } of DIFFERENCES) {
  test(`isSameService detects ${title}`, () => {
    const other = resolve(states, { ...setting, facts });
    assert.ok(!isSameService(resolve(base), other));
    assert.ok(!isSameService(other, resolve(base)));
  });
}

test("isSameService detects a headless endpoint that is no longer listed", () => {
  const imported = resolve(base);
  const clusters = imported.clusters.map((cluster) => ({
    ...cluster,
    endpoints: cluster.endpoints.map((endpoint) => ({ ...endpoint, listed: false })),
  }));
  assert.ok(!isSameService(imported, { ...imported, clusters }));
});

test("shareEndpoints takes endpoints from the old service, and version and times from the new one", () => {
  const state = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
  const [known, newer] = [resolve([state]), resolve([{ ...state, version: { epoch: 1n, seq: 2n } }])];
  const shared = shareEndpoints(newer, known);
  assert.equal(shared.clusters[0]?.endpoints, known.clusters[0]?.endpoints);
  assert.deepEqual(shared, newer);
  assert.equal(shareEndpoints(resolve([state]), known), known, "nothing is newer");
});

test("shareEndpoints takes the eligibility from the new service", () => {
  const states = [makeState(EAST, {}, endpoints), makeState(WEST, {}, [makeEndpoint("10.2.0.3")])];
  const [known, newer] = [5, 2].map((minutes) =>
    resolve(states, { facts: [silentFor(WEST, minutes * MINUTE_MS)] }),
  );
  assert.ok(isSameService(known!, newer!));
  assert.deepEqual(shareEndpoints(newer!, known!), newer);
});
