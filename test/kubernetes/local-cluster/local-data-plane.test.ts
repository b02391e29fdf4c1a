import assert from "node:assert/strict";
import { test } from "node:test";
import type { DataPlane } from "../../../src/model/data-plane.ts";
import { fields, items, type JsonObject, text } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { CRDS, crd, MEMBERS, POLICIES, SLICES, selectedPods, World } from "../world.ts";

const OVN = { "k8s.ovn.org/l3-gateway-config": "{}" };
const CILIUM = { metadata: { name: "ciliumnodes.cilium.io" } };
const DNS = { name: "dns", protocol: "UDP", port: 53 } as const;
const [OWN, SAME_PORT, OTHER_PORT] = ["10.1.0.1", "10.2.0.1", "10.3.0.1"];

/** East prefers its own pod, for the import and for an attached Service. West and north are the reserve. */
async function withReserve(dataPlane: DataPlane | "auto" = "auto", spec: JsonObject = {}): Promise<World> {
  const world = World.create();
  const { api } = world;
  const metadata = { namespace: "shop", name: "cart" };
  world.options = { dataPlane };
  api.put(CRDS, crd(POLICIES));
  api.put(POLICIES, { metadata, spec: { targetRef: { name: "cart" } } });
  api.put("services", {
    metadata: { ...metadata, annotations: { "causeway.dev/attach": "cart" } },
    spec: { selector: { app: "cart" }, ports: [{ ...HTTP, targetPort: 8080 }], ...spec },
  });
  api.put(SLICES, selectedPods("cart", [OWN]));
  await world.opened();
  world.begin();
  await world.settle();
  world.setExport(makeState(EAST, {}, [makeEndpoint(OWN)]));
  world.setExport(makeState(WEST, {}, [makeEndpoint(SAME_PORT)]));
  world.setExport(makeState(NORTH, {}, [makeEndpoint(OTHER_PORT, { ports: [{ ...HTTP, port: 30_080 }] })]));
  await world.settle();
  return world;
}

async function annotateNode(world: World, annotations: JsonObject): Promise<void> {
  world.api.put("nodes", { metadata: { name: "east-1", annotations } });
  await world.settle();
}

/** The addresses that serve in any slice. */
function listServing({ api }: World): readonly string[] {
  const endpoints = api.keys(SLICES).flatMap((key) => items(api.get(SLICES, key)?.endpoints).map(fields));
  const serving = endpoints.filter(({ conditions }) => fields(conditions).serving === true);
  return [...new Set(serving.map(({ addresses }) => text(items(addresses)[0])))].sort();
}

function describe({ kubernetes }: World, isProxyPortOpen?: boolean): string {
  const { dataPlane } = kubernetes.local;
  return [
    dataPlane.status.name,
    dataPlane.status.basis,
    ...dataPlane.warnings(isProxyPortOpen).map(({ reason }) => reason),
  ].join(" ");
}

test("LocalDataPlane recognises only certain signs, and warns of the others", async () => {
  await using world = await World.begun();
  const unsure = "kube-proxy assumed DataPlaneUnknown";
  for (const [annotations, isProxyPortOpen, expected] of [
    [{}, undefined, "kube-proxy assumed"],
    [{}, false, unsure],
    [{ "kube-router.io/node.asn": "64512" }, undefined, unsure],
    [{ "kube-router.io/node.asn": "64512" }, true, "kube-proxy assumed"],
    [{ "k3s.io/node-args": '["server"]' }, false, "kube-proxy recognised"],
    [{ "rke2.io/node-args": '["server","--disable-kube-proxy","false"]' }, false, "kube-proxy recognised"],
    [{ "rke2.io/node-args": '["server","--disable-kube-proxy","true"]' }, undefined, unsure],
    [OVN, true, "ovn-kubernetes recognised"],
  ] as const) {
    await annotateNode(world, annotations);
    assert.equal(describe(world, isProxyPortOpen), expected, JSON.stringify(annotations));
  }
  world.api.put(CRDS, CILIUM);
  await world.settle();
  assert.equal(describe(world, true), unsure);
  await annotateNode(world, {});
  assert.equal(describe(world, false), "cilium recognised");
});

test("LocalDataPlane ignores the objects of a namespace", async () => {
  const annotations = { ...OVN, "kube-router.io/service.scheduler": "lc" };
  await using world = await World.begun((api) => {
    api.put("namespaces", { metadata: { name: "ovn-kubernetes", annotations } });
    api.put("services", { metadata: { namespace: "shop", name: "kube-router", annotations }, spec: {} });
  });
  assert.equal(describe(world), "kube-proxy assumed");
});

test("a reserve is idle until it is needed with dataPlane: kube-router, whatever the Nodes show", async () => {
  await using world = await withReserve("kube-router");
  await annotateNode(world, OVN);
  assert.equal(describe(world, false), "kube-router configured");
  assert.deepEqual(listServing(world), [OWN]);
  world.setExport(makeState(EAST, {}, []));
  await world.settle();
  assert.deepEqual(listServing(world), [SAME_PORT, OTHER_PORT]);
});

test("a reserve with another target port becomes idle when OVN-Kubernetes appears", async () => {
  await using world = await withReserve();
  await world.settle(60_000);
  assert.deepEqual(listServing(world), [OWN, SAME_PORT, OTHER_PORT]);
  await annotateNode(world, OVN);
  assert.deepEqual(listServing(world), [OWN, SAME_PORT]);
});

test("a derived Service never has publishNotReadyAddresses on OVN-Kubernetes", async () => {
  await using world = await withReserve("auto", { publishNotReadyAddresses: true });
  assert.equal(fields(world.derived?.spec).publishNotReadyAddresses, true);
  await annotateNode(world, OVN);
  assert.equal(fields(world.derived?.spec).publishNotReadyAddresses, undefined);
});

test("LocalDataPlane reports imports in a primary user-defined network", async () => {
  await using world = await withReserve("ovn-kubernetes");
  assert.equal(describe(world), "ovn-kubernetes configured");
  for (const name of ["shop", "without-imports"])
    world.api.put("namespaces", {
      metadata: { name, labels: { "k8s.ovn.org/primary-user-defined-network": "" } },
    });
  await world.settle();
  assert.equal(describe(world), "ovn-kubernetes configured ImportsIgnored");
});

test("the slice of a last resort has no UDP port on Cilium, and gets it back after a restart", async () => {
  await using world = await World.begun((api) => {
    api.put(CRDS, CILIUM);
    api.put(MEMBERS, { metadata: { name: WEST } });
  });
  const ports = [HTTP, DNS];
  const portsOfWest = () =>
    world.slicesFrom(WEST).flatMap((slice) => items(slice.ports).map((port) => fields(port).name));
  world.setExport(makeState(WEST, { ports }, [makeEndpoint(SAME_PORT, { ports })]));
  world.setExport(makeState(NORTH, { ports }, [makeEndpoint(OTHER_PORT, { ports })]));
  world.setPeerState(WEST, "unreachable");
  await world.settle();
  assert.deepEqual(portsOfWest(), ["http"]);
  await world.restart();
  world.setExport(makeState(NORTH, { ports }, []));
  await world.settle();
  assert.deepEqual(new Set(portsOfWest()), new Set(["http", "dns"]));
});

for (const [dataPlane, basis, expected] of [
  ["auto", "assumed", ["http"]],
  ["kube-proxy", "configured", ["dns", "http"]],
] as const)
  test(`a last resort keeps the ports ${expected.join(" and ")} when Calico appears, with dataPlane: ${dataPlane}`, async () => {
    await using world = await withReserve(dataPlane);
    const ports = [HTTP, DNS];
    const portsOfWest = () =>
      world
        .slicesFrom(WEST)
        .flatMap((slice) => items(slice.ports).map((port) => text(fields(port).name)))
        .sort();
    world.setExport(makeState(WEST, { ports }, [makeEndpoint(SAME_PORT, { ports })]));
    world.setExport(makeState(NORTH, { ports }, [makeEndpoint(OTHER_PORT, { ports })]));
    world.setPeerState(WEST, "unreachable");
    await world.settle(60_000);
    assert.deepEqual(portsOfWest(), ["dns", "http"]);
    world.api.put(CRDS, { metadata: { name: "felixconfigurations.crd.projectcalico.org" } });
    await world.settle();
    assert.deepEqual(portsOfWest(), expected);
    assert.deepEqual(world.kubernetes.local.dataPlane.status, { name: "kube-proxy", basis });
  });

test("a Service without a selector stays attached on OVN-Kubernetes, with a warning of publishNotReadyAddresses", async () => {
  await using world = await withReserve("ovn-kubernetes");
  world.api.put("services", {
    metadata: { namespace: "shop", name: "basket", annotations: { "causeway.dev/attach": "cart" } },
    spec: { ports: [{ ...HTTP }], publishNotReadyAddresses: true },
  });
  await world.settle();
  const warning = world.kubernetes.reports.warnings().find(({ object }) => object === "Service shop/basket");
  assert.equal(warning?.reason, "PartlyAttached");
  assert.match(warning.message, /OVN-Kubernetes also uses reserves/);
});

test("an endpoint with hints always has a zone, which a restart does not take for its own", async () => {
  await using world = await World.begun((api) => {
    api.put("nodes", { metadata: { name: "east-1", labels: { "topology.kubernetes.io/zone": "eu-a" } } });
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }, [makeEndpoint(SAME_PORT)]));
  await world.settle();
  const { zone, hints } = fields(items(world.slicesFrom(WEST)[0]?.endpoints)[0]);
  assert.deepEqual([zone, hints], ["unknown", { forZones: [{ name: "eu-a" }] }]);
  await world.restart();
  assert.equal(world.table.get(CART)!.clusters[0]!.endpoints[0]!.endpoint.zone, undefined);
});
