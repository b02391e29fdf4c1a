import assert from "node:assert/strict";
import { test } from "node:test";
import { CLUSTER_ID_PROPERTY } from "../../../src/kubernetes/clusterset-member/cluster-property-controller.ts";
import { MANAGED_BY_LABEL } from "../../../src/model/well-known-labels.ts";
import { CART, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { status } from "../memory-api.ts";
import { CRDS, World } from "../world.ts";

const PROPERTIES = "clusterproperties.about.k8s.io";
const ZONE = "topology.kubernetes.io/zone";

function node(name: string, zone: string) {
  return { metadata: { name, labels: { [ZONE]: zone } } };
}

test("LocalCluster has the uid, zones, namespaces and properties of this cluster", async () => {
  await using world = await World.start((api) => {
    api.put("nodes", node("b", "eu-b"));
    api.put("nodes", node("a", "eu-a"));
    api.put("nodes", node("a2", "eu-a"));
    api.put("nodes", { metadata: { name: "nowhere" } });
    api.put(CRDS, { metadata: { name: PROPERTIES } });
    api.put(PROPERTIES, { metadata: { name: CLUSTER_ID_PROPERTY }, spec: { value: "east" } });
  });
  const { local } = world.kubernetes;
  assert.match(local.instanceUid ?? "", /^uid-/);
  assert.deepEqual(world.kubernetes.location.nodeZones, ["eu-a", "eu-b"]);
  assert.equal(local.property(CLUSTER_ID_PROPERTY), "east");
  assert.equal(local.property("other"), undefined);
  assert.deepEqual([local.namespaceState("shop"), local.namespaceState("nope")], ["present", "absent"]);
  world.api.markDeleting("namespaces", "shop");
  world.api.put("nodes", node("c", "eu-c"));
  await world.settle(10);
  assert.equal(local.namespaceState("shop"), "terminating");
  assert.deepEqual(
    [world.kubernetes.namespaceExists("shop"), world.kubernetes.namespaceExists("nope")],
    [false, false],
  );
  assert.deepEqual(world.kubernetes.location.nodeZones, ["eu-a", "eu-b", "eu-c"]);
});

test("LocalCluster.ownerOf finds the addresses of this cluster's Services, nodes and API server", async () => {
  await using world = await World.start((api) => {
    api.put(CRDS, { metadata: { name: "servicecidrs.networking.k8s.io" } }); // API servers before 1.33 lack this kind.
    api.put("servicecidrs.networking.k8s.io", {
      metadata: { name: "kubernetes" },
      spec: { cidrs: ["10.96.0.0/16"] },
    });
    const addresses = [
      { type: "InternalIP", address: "10.9.0.1" },
      { type: "Hostname", address: "a" },
    ];
    api.put("nodes", { ...node("a", "eu-a"), status: { addresses } });
    api.put("endpointslices.discovery.k8s.io", {
      metadata: {
        namespace: "default",
        name: "kubernetes",
        labels: { "kubernetes.io/service-name": "kubernetes" },
      },
      addressType: "IPv4",
      endpoints: [{ addresses: ["192.0.2.1"] }],
      ports: [{ name: "https", port: 6443, protocol: "TCP" }],
    });
  });
  const owners = () =>
    ["10.96.3.4", "10.9.0.1", "192.0.2.1", "10.9.0.2"].map((address) =>
      world.kubernetes.local.ownerOf({ family: "IPv4", address }),
    );
  assert.deepEqual(owners(), ["Services", "nodes", "API server", undefined]);
  const status = { addresses: [{ type: "InternalIP", address: "10.9.0.2" }] };
  world.api.put("nodes", { ...node("b", "eu-a"), status });
  await world.settle(10);
  assert.deepEqual(owners().at(-1), "nodes");
  const changed = () => world.changes.findLast((change) => change.kind === "ownAddresses")?.ranges;
  assert.deepEqual(changed(), ["10.9.0.2/32"]);
  world.api.put("endpointslices.discovery.k8s.io", {
    metadata: {
      namespace: "default",
      name: "kubernetes",
      labels: { "kubernetes.io/service-name": "kubernetes" },
    },
    addressType: "IPv4",
    endpoints: [{ addresses: ["192.0.2.2"] }],
    ports: [{ name: "https", port: 6443, protocol: "TCP" }],
  });
  await world.settle(10);
  assert.deepEqual(owners()[2], undefined, "the API server has moved");
  assert.deepEqual(
    changed(),
    ["192.0.2.1/32", "192.0.2.2/32"],
    "services with these addresses are resolved again",
  );
});

test("Kubernetes.namespaceExists returns true until the namespaces were listed", async () => {
  await using world = World.create();
  world.api.fault = ({ verb, resource }) =>
    verb === "list" && resource === "namespaces" ? status(403, "Forbidden", "no") : undefined;
  world.open();
  await world.settle();
  assert.ok(!world.kubernetes.isSynced);
  assert.ok(world.kubernetes.namespaceExists("nope"));
  world.api.fault = () => undefined;
  await world.settle(60_000);
  assert.ok(world.kubernetes.isSynced);
  assert.ok(!world.kubernetes.namespaceExists("nope"));
});

test("ServiceImportController updates hints when the zones of this cluster change", async () => {
  await using world = await World.begun((api) => api.put("nodes", node("a", "eu-a")));
  const state = makeState(WEST, { trafficDistribution: "PreferClose" }, [
    makeEndpoint("10.2.0.1", { zone: "eu-z" }),
  ]);
  world.setExport(state);
  await world.settle();
  const hints = () => JSON.stringify(world.slices()[0]?.endpoints);
  assert.match(hints(), /"forZones":\[\{"name":"eu-a"\}\]/);
  world.api.put("nodes", node("b", "eu-b"));
  await world.settle();
  assert.match(hints(), /"forZones":\[\{"name":"eu-a"\},\{"name":"eu-b"\}\]/);
});

test("ClusterSetIps has the addresses from the API server's answer before the informer reports them", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle(0);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.2"]);
  const changes = world.changes.filter(({ kind }) => kind === "clusterIps");
  assert.ok(changes.length >= 1);
});

test("KubernetesReports.status describes informers, queues and writes", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle();
  const shown = world.kubernetes.reports.status();
  assert.deepEqual(
    shown.kinds.map(({ kind, state }) => `${kind} ${state}`),
    [
      "serviceexports.multicluster.x-k8s.io synced",
      "serviceimports.multicluster.x-k8s.io synced",
      "services synced",
      "endpointslices.discovery.k8s.io synced",
      "namespaces synced",
      "nodes synced",
      "servicecidrs.networking.k8s.io absent",
      "clusterproperties.about.k8s.io absent",
      "clustersetmembers.causeway.dev synced",
      "failoverpolicies.causeway.dev absent",
      "customresourcedefinitions.apiextensions.k8s.io synced",
    ],
  );
  assert.equal(shown.writes.get("create services 201"), 1);
  assert.deepEqual(
    shown.queues.map(({ name, depth }) => [name, depth]),
    [
      ["publish", 0],
      ["exports", 0],
      ["imports", 0],
      ["derivedServices", 0],
      ["attachedServices", 0],
      ["members", 0],
      ["properties", 0],
      ["policies", 0],
    ],
  );
  assert.ok(world.kubernetes.isSynced);
});

test("Kubernetes stops all timers when it is closed", async () => {
  const world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle();
  await world.stop();
  assert.equal(world.clock.sleeperCount, 0);
  await world.restart();
  assert.ok(world.api.get("services", world.api.keys("services")[0] ?? "") !== undefined);
  await world.stop();
});

test("takeRestoredRecords returns what all clusters exported", async () => {
  await using world = await World.begun();
  const state = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);
  world.setExport(state);
  world.setExport(makeState(WEST, { service: "shop/none" as typeof CART, type: "Headless" }));
  await world.settle();
  await world.stop();
  await world.opened();
  const { states, problems } = world.kubernetes.takeRestoredRecords();
  assert.deepEqual([...states.keys()], ["west"]);
  assert.deepEqual(
    states.get(WEST)?.find(({ record }) => record.service === CART),
    state,
  );
  assert.equal(states.get(WEST)?.length, 2);
  assert.deepEqual(problems, []);
  assert.equal(labelOf(world), "causeway");
});

function labelOf(world: World): unknown {
  const labels = (world.import?.metadata as { labels?: Record<string, string> } | undefined)?.labels;
  return labels?.[MANAGED_BY_LABEL];
}
