import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ENDPOINT_SLICES,
  ENDPOINTS,
  PODS,
  SERVICES,
} from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import { POD_CHANGE_MS, TestCluster } from "./test-cluster.ts";

const MANAGED_BY = "endpointslice.kubernetes.io/managed-by";
const CART = { namespace: "shop", name: "cart" };

async function startWithCart(replicas = 2, spec: Parameters<TestCluster["serve"]>[1] = {}) {
  const cluster = await TestCluster.start();
  cluster.deploy({ replicas });
  cluster.serve("cart", spec);
  await cluster.advance(POD_CHANGE_MS);
  return cluster;
}

const conditionsOf = (cluster: TestCluster) =>
  cluster.slices("cart").flatMap(({ endpoints }) => (endpoints ?? []).map(({ conditions }) => conditions));

test("startEndpointSlices writes the same slices as Kubernetes", async () => {
  await using cluster = await startWithCart();
  const [slice, ...others] = cluster.slices("cart");
  assert.deepEqual(others, []);
  assert.equal(slice?.metadata.labels?.[MANAGED_BY], "endpointslice-controller.k8s.io");
  assert.deepEqual(slice.ports, [{ name: "http", protocol: "TCP", port: 8080 }]);
  const places = slice.endpoints?.map(({ nodeName, zone }) => `${nodeName} ${zone}`);
  assert.deepEqual(new Set(places), new Set(["n1 eu-a", "n2 eu-b"]));
});

test("startEndpointSlices writes labelled slices for each family of a headless Service", async () => {
  const families = { ipFamilies: ["IPv4", "IPv6"], ipFamilyPolicy: "PreferDualStack" } as const;
  await using cluster = await startWithCart(1, { clusterIP: "None", ...families });
  const slices = cluster.slices("cart");
  assert.deepEqual(
    slices.map(({ endpoints }) => endpoints?.[0]?.addresses[0]),
    ["10.10.0.1", "fd00:10::1"],
  );
  assert.ok(slices.every(({ metadata }) => metadata.labels?.["service.kubernetes.io/headless"] === ""));
});

test("startEndpointSlices updates slices when pods start and stop", async () => {
  await using cluster = await startWithCart(1);
  assert.deepEqual(conditionsOf(cluster), [{ ready: true, serving: true, terminating: false }]);
  const [pod] = cluster.pods();
  assert.ok(pod);
  cluster.storage.delete(PODS, pod.metadata);
  await cluster.settle();
  assert.deepEqual(conditionsOf(cluster), [{ ready: false, serving: true, terminating: true }]);
  cluster.storage.patch("deployments.apps", CART, { spec: { replicas: 0 } });
  await cluster.advance(POD_CHANGE_MS);
  assert.deepEqual(
    cluster.slices("cart").map(({ endpoints }) => endpoints),
    [[]],
  );
});

test("startEndpointSlices keeps its slices after a restart, and replaces a deleted one", async () => {
  await using cluster = await startWithCart();
  const before = cluster.slices("cart");
  await cluster.stopControllers();
  await cluster.startControllers();
  await cluster.settle();
  assert.deepEqual(cluster.slices("cart"), before);
  cluster.storage.delete(ENDPOINT_SLICES, before[0]!.metadata);
  await cluster.settle();
  assert.deepEqual(
    cluster.slices("cart").map(({ endpoints }) => endpoints),
    [before[0]!.endpoints],
  );
});

test("startEndpointSlices distributes more than 100 endpoints over several slices", async () => {
  await using cluster = await startWithCart(130);
  assert.deepEqual(
    cluster.slices("cart").map(({ endpoints }) => endpoints?.length),
    [100, 30],
  );
});

test("startEndpointSlices writes Endpoints and deletes them with their Service", async () => {
  await using cluster = await startWithCart();
  assert.equal(cluster.storage.get(ENDPOINTS, CART)?.subsets?.[0]?.addresses?.length, 2);
  cluster.storage.delete(SERVICES, CART);
  await cluster.settle();
  assert.equal(cluster.storage.get(ENDPOINTS, CART), undefined);
  assert.deepEqual(cluster.slices("cart"), []);
});

test("startEndpointSlices mirrors the Endpoints of a Service without a selector", async () => {
  await using cluster = await TestCluster.start();
  cluster.create(SERVICES, { metadata: CART, spec: { ports: [{ port: 80 }] } });
  const subsets = [{ addresses: [{ ip: "10.9.0.1" }, { ip: "fd00:9::1" }], ports: [{ port: 8080 }] }];
  cluster.create(ENDPOINTS, { metadata: CART, subsets });
  await cluster.settle();
  const slices = cluster.slices("cart");
  assert.deepEqual(
    slices.map(({ metadata, endpoints }) => [metadata.labels?.[MANAGED_BY], endpoints?.[0]?.addresses[0]]),
    [
      ["endpointslicemirroring-controller.k8s.io", "10.9.0.1"],
      ["endpointslicemirroring-controller.k8s.io", "fd00:9::1"],
    ],
  );
  cluster.storage.delete(ENDPOINTS, CART);
  await cluster.settle();
  assert.deepEqual(cluster.slices("cart"), []);
});
