import assert from "node:assert/strict";
import { test } from "node:test";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { IpFamily } from "../../src/model/record.ts";
import { planSlices } from "../../src/resolve/outputs/plan-slices.ts";
import { resolveService } from "../../src/resolve/resolve.ts";
import * as fc from "../support/fast-check.ts";
import {
  clusterFacts,
  clusterIps,
  EAST,
  exportStates,
  HTTP,
  makeContext,
  makeEndpoint,
  makeFacts,
  makeInput,
  makeState,
  NORTH,
  resolve,
  WEST,
} from "./builders.ts";

test("resolveService does not depend on the order of the states", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, clusterIps, fc.integer(), (states, facts, ips, seed) => {
      const setting = { facts, clusterIps: ips };
      const shuffled = states.toSorted((a, b) => weigh(a.cluster, seed) - weigh(b.cluster, seed));
      assert.deepEqual(resolve(shuffled, setting), resolve(states, setting));
    }),
  );
});

function weigh(text: string, seed: number): number {
  return Array.from(text).reduce((sum, char) => Math.imul(sum ^ char.charCodeAt(0), 0x01000193), seed);
}

test("resolveService has the values of the oldest export, except for ports and families", async () => {
  await fc.assert(
    fc.property(exportStates, (states) => {
      const imported = resolve(states);
      const winner = imported.clusters[0]!.record;
      for (const { exportedAtMs } of states.map(({ record }) => record))
        assert.ok(winner.exportedAtMs <= exportedAtMs);
      for (const field of [
        "type",
        "sessionAffinity",
        "internalTrafficPolicy",
        "trafficDistribution",
        "labels",
      ] as const) {
        assert.deepEqual(imported[field], winner[field]);
      }
    }),
  );
});

test("resolveService has the same result in every cluster (KEP-1645, Conflict resolution)", async () => {
  await fc.assert(
    fc.property(exportStates, (states) => {
      const { clusters: east, importer: _east, ...inEast } = resolve(states, { self: EAST });
      const { clusters: west, importer: _west, ...inWest } = resolve(states, { self: WEST });
      assert.deepEqual(inEast, inWest);
      assert.deepEqual(
        east.map(({ cluster }) => cluster),
        west.map(({ cluster }) => cluster),
      );
    }),
  );
});

test("resolveService lets a younger export remove an IP family, but no other endpoints or ports (KEP-1645, Global Properties)", async () => {
  await fc.assert(
    fc.property(exportStates, clusterIps, (states, ips) => {
      const after = resolve(states, { clusterIps: ips });
      const youngest = after.clusters.at(-1)!.cluster;
      const older = states.filter(({ cluster }) => cluster !== youngest);
      if (older.length === 0) return;
      const before = resolve(older, { clusterIps: ips });
      assert.equal(after.type, before.type);
      assert.deepEqual(after.ports.slice(0, before.ports.length), before.ports);
      assert.ok(
        after.ips.length > 0 || before.ips.length === 0,
        "an import that had an address still has one",
      );
      const ways = waysThrough(after);
      const isLeft = (family: IpFamily) => after.type === "Headless" || after.ipFamilies.includes(family);
      for (const [way, family] of waysThrough(before)) assert.ok(ways.has(way) || !isLeft(family), way);
    }),
  );
});

/** Each port of each ready endpoint in the slices, with its family. */
function waysThrough(imported: ImportedService): ReadonlyMap<string, IpFamily> {
  const ways = new Map<string, IpFamily>();
  for (const { addressType, ports, endpoints } of planSlices(imported, makeContext())) {
    for (const { endpoint } of endpoints.filter(({ ready }) => ready))
      for (const { name, port } of ports) ways.set(`${name} at ${endpoint.address} ${port}`, addressType);
  }
  return ways;
}

test("resolveService keeps only endpoint ports that the import has", async () => {
  await fc.assert(
    fc.property(exportStates, (states) => {
      const imported = resolve(states);
      for (const { record, endpoints } of imported.clusters) {
        for (const { endpoint, ports } of endpoints) {
          assert.ok(ports.length <= endpoint.ports.length);
          for (const { name, protocol } of ports) {
            const merged = imported.ports.find((port) => port.name === name && port.protocol === protocol);
            assert.ok(record.ports.some((port) => port.protocol === protocol && port.port === merged?.port));
          }
        }
      }
    }),
  );
});

test("resolveService uses the cluster id if ages are equal", () => {
  const { clusters } = resolve([makeState(WEST), makeState(NORTH), makeState(EAST)]);
  assert.deepEqual(
    clusters.map(({ cluster }) => cluster),
    [EAST, NORTH, WEST],
  );
});

test("resolveService treats no export as older than the admission of its cluster", () => {
  const states = [
    makeState(EAST, { exportedAtMs: 2_000, ports: [HTTP] }),
    makeState(WEST, { exportedAtMs: 0, ports: [] }),
  ];
  const admittedAtMsOf = (cluster: string): number | undefined => (cluster === WEST ? 3_000 : 1_000);
  assert.deepEqual(resolve(states).clusters[0]!.cluster, WEST);
  assert.deepEqual(resolve(states, { admittedAtMsOf }).clusters[0]!.cluster, EAST);
});

test("resolveService is undefined without exports, or with those of revoked clusters only", () => {
  assert.equal(resolveService(makeInput([])), undefined);
  const facts = [makeFacts(WEST, { verdict: "revoked" })];
  assert.equal(resolveService(makeInput([makeState(WEST)], { facts })), undefined);
});

test("resolveService keeps the exports of an unreachable cluster", () => {
  const states = [makeState(WEST, { exportedAtMs: 1, ports: [{ ...HTTP, name: "web" }] }), makeState(EAST)];
  const facts = [makeFacts(WEST, { verdict: "unreachable" })];
  const imported = resolve(states, { facts });
  assert.deepEqual(
    imported.clusters.map(({ cluster, verdict }) => [cluster, verdict]),
    [
      [WEST, "unreachable"],
      [EAST, "connected"],
    ],
  );
  assert.deepEqual(imported.ports, [{ ...HTTP, name: "web" }]);
});

test("resolveService does not import labels of Kubernetes and Causeway", () => {
  const labels = [
    ["app.kubernetes.io/name", "cart"],
    ["causeway.dev/managed-by", "somebody"],
    ["k8s.io/x", "1"],
    ["my.example/k8s.io", "1"],
    ["multicluster.kubernetes.io/derived-service", "kubernetes"],
    ["team", "a"],
  ] as const;
  const imported = resolve([makeState(EAST, { labels, annotations: labels })]);
  const kept = ["app.kubernetes.io/name", "my.example/k8s.io", "team"];
  for (const entries of [imported.labels, imported.annotations]) {
    assert.deepEqual(
      entries.map(([key]) => key),
      kept,
    );
  }
});

test("resolveService leaves out addresses that the API server would refuse, and counts them", () => {
  const addresses = [
    "127.0.0.1",
    "0.0.0.0",
    "169.254.1.1",
    "224.0.0.1",
    "10.1.0.1",
    "::ffff:10.1.0.1",
    "fe80::1",
    "fd00::1",
  ];
  const endpoints = addresses.map((address) => makeEndpoint(address));
  const [cluster] = resolve([makeState(EAST, {}, endpoints)]).clusters;
  assert.deepEqual(
    cluster?.endpoints.map(({ endpoint }) => endpoint.address),
    ["10.1.0.1", "fd00::1"],
  );
  assert.deepEqual(cluster?.refused, {
    count: 6,
    example: "0.0.0.0: nothing can be sent to such an address",
  });
});

test("resolveService limits the number of different port lists per cluster", () => {
  const endpoints = Array.from({ length: 100 }, (_, at) =>
    makeEndpoint(`10.1.0.${at}`, { ports: [{ name: "http", protocol: "TCP", port: 8000 + at }] }),
  );
  const [cluster] = resolve([makeState(EAST, {}, endpoints)]).clusters;
  assert.equal(cluster?.endpoints.length, 64);
  assert.deepEqual(cluster?.refused, { count: 36, example: "10.1.0.64: more than 64 lists of ports" });
});

test("resolveService has the location and record version of each cluster", () => {
  const facts = [
    makeFacts(EAST, { region: "eu", zone: "a" }),
    makeFacts(WEST, { region: "eu", zone: "b", verdict: "suspect", sinceMs: 5 }),
  ];
  const version = { epoch: 2n, seq: 7n };
  const [east, west] = resolve([makeState(EAST), { ...makeState(WEST), version }], { facts }).clusters;
  assert.deepEqual([east?.own, east?.nearness, east?.version], [true, 0, undefined]);
  assert.deepEqual(
    [west?.own, west?.nearness, west?.region, west?.verdict, west?.sinceMs, west?.version],
    [false, 2, "eu", "suspect", 5, version],
  );
});

test("resolveService reports whether the namespace exists", () => {
  const { namespaceExists, problem } = resolve([makeState(WEST)], { namespaceExists: false, clusterIps: [] });
  assert.deepEqual({ namespaceExists, problem }, { namespaceExists: false, problem: undefined });
});
