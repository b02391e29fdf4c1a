import assert from "node:assert/strict";
import { test } from "node:test";
import { serviceEntrySpecs } from "../../../src/kubernetes/service-entry/service-entry-spec.ts";
import { exportedAnnotations } from "../../../src/kubernetes/service-export/exported-metadata.ts";
import type { Port, ServiceExportState } from "../../../src/model/record.ts";
import { SERVICE_ACCOUNT_ANNOTATION, SOURCE_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import { planSlices } from "../../../src/resolve/outputs/plan-slices.ts";
import {
  clusterFacts,
  EAST,
  exportStates,
  HTTP,
  makeContext,
  makeEndpoint,
  makeFacts,
  makeState,
  NORTH,
  resolve,
  type Setting,
  silentFor,
  WEST,
  wishes,
} from "../../resolve/builders.ts";
import * as fc from "../../support/fast-check.ts";

const IN_EAST = makeState(EAST, {}, [makeEndpoint("10.1.0.1")]);
const IN_WEST = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);

function specsOf(states: readonly ServiceExportState[], setting?: Setting) {
  return serviceEntrySpecs(resolve(states, setting), EAST, "clusterset.local");
}

function weightsOf(states: readonly ServiceExportState[], setting?: Setting): Record<string, number> {
  const { endpoints } = specsOf(states, setting).get("cart.clusterset")!;
  return Object.fromEntries(endpoints.map(({ address, weight }) => [address, weight]));
}

test("serviceEntrySpecs has the ClusterSet IP, and the locality and identity of each endpoint", () => {
  const { entries: annotations } = exportedAnnotations({ [SERVICE_ACCOUNT_ANNOTATION]: "cart" });
  const state = makeState(WEST, { annotations }, [makeEndpoint("10.2.0.1", { zone: "eu-b" })]);
  assert.deepEqual(Object.fromEntries(specsOf([state], { facts: [makeFacts(WEST, { region: "eu" })] })), {
    "cart.clusterset": {
      hosts: ["cart.shop.svc.clusterset.local"],
      addresses: ["10.96.0.7"],
      location: "MESH_INTERNAL",
      resolution: "STATIC",
      ports: [{ name: "port-80", number: 80, protocol: "HTTP" }],
      endpoints: [
        {
          address: "10.2.0.1",
          ports: { "port-80": 8080 },
          weight: 1_000,
          locality: "eu/eu-b",
          serviceAccount: "cart",
          labels: { [SOURCE_CLUSTER_LABEL]: "west" },
        },
      ],
    },
  });
});

test("serviceEntrySpecs leaves out an invalid ServiceAccount or zone, and the exporter reports the ServiceAccount", () => {
  const invalid = { [SERVICE_ACCOUNT_ANNOTATION]: "shop/cart" };
  assert.match(
    exportedAnnotations(invalid).notes.join(),
    /"shop\/cart" is not a valid name of a ServiceAccount/,
  );
  const state = makeState(WEST, { annotations: Object.entries(invalid) }, [
    makeEndpoint("10.2.0.1", { zone: "a/b" }),
  ]);
  const [spec] = specsOf([state], { facts: [makeFacts(WEST, { region: "eu" })] }).values();
  assert.deepEqual(
    spec?.endpoints.map(({ serviceAccount, locality }) => [serviceAccount, locality]),
    [[undefined, "eu"]],
  );
});

test("serviceEntrySpecs spreads the share of a cluster with a low weight over all its endpoints", () => {
  const weights = weightsOf([IN_EAST, IN_WEST], { facts: [makeFacts(WEST, { weight: 5 })] });
  assert.deepEqual(weights, { "10.1.0.1": 1_000, "10.2.0.1": 50, "10.2.0.2": 50 });
});

test("serviceEntrySpecs leaves out the reserve, and spills traffic in the ratio of the policy", () => {
  const failover = wishes({ rules: {} });
  assert.deepEqual(weightsOf([IN_EAST, IN_WEST], { failover }), { "10.1.0.1": 1_000 });
  const halfReady = makeState(EAST, {}, [...IN_EAST.endpoints, makeEndpoint("10.1.0.2", { ready: false })]);
  // With an overprovisioning factor of 1.4, east keeps 70 %, and each endpoint of west gets 15 %.
  assert.deepEqual(weightsOf([halfReady, IN_WEST], { failover }), {
    "10.1.0.1": 1_000,
    "10.2.0.1": 214,
    "10.2.0.2": 214,
  });
});

test("serviceEntrySpecs uses unreachable clusters and terminating endpoints only as a last resort", () => {
  const facts = [silentFor(WEST, 10_000)];
  const terminating = makeState(NORTH, {}, [makeEndpoint("10.3.0.1", { ready: false, terminating: true })]);
  assert.deepEqual(Object.keys(weightsOf([IN_EAST, IN_WEST, terminating], { facts })), ["10.1.0.1"]);
  assert.deepEqual(Object.keys(weightsOf([IN_WEST], { facts })), ["10.2.0.1", "10.2.0.2"]);
  assert.deepEqual(Object.keys(weightsOf([terminating])), ["10.3.0.1"]);
});

test("serviceEntrySpecs limits the endpoints of a large service, and keeps the share of each cluster", () => {
  const many = Array.from({ length: 5_000 }, (_, at) => makeEndpoint(`10.2.${at >> 7}.${(at & 127) + 1}`));
  const { "10.1.0.1": east, ...west } = weightsOf([IN_EAST, makeState(WEST, {}, many)]);
  assert.equal(east, 200);
  assert.deepEqual(Object.values(west), Array(999).fill(1_000));
});

test("serviceEntrySpecs selects protocols as Istio does for Services", () => {
  const cases: readonly [Partial<Port>, string | undefined][] = [
    [{ name: "tcp-queue" }, "TCP"],
    [{ name: "http2" }, "HTTP2"],
    [{ name: "grpc-web-ui" }, "GRPC-WEB"],
    [{ name: "http", appProtocol: "kubernetes.io/h2c" }, "HTTP2"],
    [{ name: "httpd" }, undefined],
    [{ name: "" }, undefined],
    [{ name: "db", port: 3306 }, "TCP"],
  ];
  for (const [port, protocol] of cases) {
    const [spec] = specsOf([makeState(WEST, { ports: [{ ...HTTP, ...port }] })]).values();
    assert.equal(spec!.ports[0]!.protocol, protocol, JSON.stringify(port));
  }
});

test("serviceEntrySpecs has for each TCP port the endpoints that kube-proxy uses, and nothing for other services", async () => {
  await fc.assert(
    fc.property(exportStates, clusterFacts, (states, facts) => {
      const imported = resolve(states, { facts });
      const specs = [...specsOf(states, { facts }).values()];
      const slices = planSlices(imported, makeContext());
      const isProxied = imported.ips.length > 0 && imported.internalTrafficPolicy === "Cluster";
      const ports = imported.ports.filter(({ protocol }) => isProxied && protocol === "TCP");
      assert.equal(specs.flatMap((spec) => spec.ports).length, ports.length);
      for (const { name, port } of ports) {
        const all = slices.flatMap((slice) => {
          const target = slice.ports.find((each) => each.name === name);
          return target ? slice.endpoints.map((each) => ({ ...each, port: target.port })) : [];
        });
        const hasReady = all.some(({ ready }) => ready);
        const used = all.filter(({ ready, serving, terminating }) =>
          hasReady ? ready : serving && terminating,
        );
        const { endpoints } = specs.find((spec) => spec.ports.some(({ number }) => number === port))!;
        assert.deepEqual(
          new Set(endpoints.map((each) => `${each.address}:${each.ports[`port-${port}`]}`)),
          new Set(used.map((each) => `${each.endpoint.address}:${each.port}`)),
        );
      }
    }),
    { numRuns: 200, seed: 1 },
  );
});
