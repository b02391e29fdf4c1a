import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, omit, text } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { type Json, type MemoryApi, status } from "../memory-api.ts";
import {
  addressesOf,
  annotationsOf,
  CRDS,
  conditionOf,
  DERIVED,
  eventsOf,
  IMPORTS,
  labelsOf,
  SLICES,
  World,
} from "../world.ts";

const WEST_CART = makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.2")]);
const NORTH_CART = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);
const WEST_HEADLESS = makeState(WEST, { type: "Headless" }, [
  makeEndpoint("10.2.0.1", { hostname: "cart-0" }),
]);
const KEY = "shop/cart";

async function importing(prepare?: (api: MemoryApi) => void): Promise<World> {
  const world = await World.begun(prepare);
  world.setExport(WEST_CART);
  await world.settle();
  return world;
}

function ipsOf(world: World): unknown {
  return fields(world.import?.spec).ips;
}

test("ServiceImportController creates the derived Service, its slices and the ServiceImport", async () => {
  await using world = await importing();
  assert.deepEqual(
    world.api.writes.map(({ verb, resource, subresource }) => [verb, resource, subresource].join(" ").trim()),
    ["create services", `create ${SLICES}`, `create ${IMPORTS}`, `update ${IMPORTS} status`],
  );
  const { clusterIP, selector, ipFamilyPolicy } = fields(world.derived?.spec);
  assert.equal(selector, undefined);
  assert.equal(ipFamilyPolicy, "PreferDualStack");
  assert.deepEqual(fields(world.derived?.metadata).ownerReferences, undefined);
  assert.equal(annotationsOf(world.derived)["causeway.dev/import"], KEY);
  assert.deepEqual(fields(world.import?.spec), {
    type: "ClusterSetIP",
    ports: [{ name: "http", protocol: "TCP", port: 80 }],
    ips: [clusterIP],
    ipFamilies: ["IPv4"],
    sessionAffinity: "None",
    internalTrafficPolicy: "Cluster",
  });
  assert.deepEqual(fields(world.import?.status).clusters, [{ cluster: "west" }]);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.equal(annotationsOf(world.import)["multicluster.kubernetes.io/derived-service"], DERIVED.slice(5));
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1", "10.2.0.2"]);
});

test("derivedObject hides derived Services from Istio, unless an administrator changes that", async () => {
  await using world = await importing();
  const exportTo = "networking.istio.io/exportTo";
  assert.equal(annotationsOf(world.derived)[exportTo], "~");
  world.api.edit("services", DERIVED, (o) => meta(o, { annotations: { "causeway.dev/import": KEY } }));
  await world.restart();
  assert.equal(annotationsOf(world.derived)[exportTo], "~");
  world.api.edit("services", DERIVED, (o) =>
    meta(o, { annotations: { ...annotationsOf(o), [exportTo]: "shop" } }),
  );
  await world.restart();
  assert.equal(annotationsOf(world.derived)[exportTo], "shop");
});

test("derivedObject has the name of the import as a label", async () => {
  await using world = await importing();
  assert.equal(labelsOf(world.derived)["multicluster.kubernetes.io/service-name"], "cart");
});

test("ServiceImportController writes separate slices for each cluster, including this one", async () => {
  await using world = await importing();
  world.setExport(makeState(EAST, {}, [makeEndpoint("10.1.0.1")]));
  world.setExport(makeState(NORTH, {}, []));
  await world.settle();
  assert.deepEqual(addressesOf(world.slicesFrom(EAST)), ["10.1.0.1"]);
  assert.deepEqual(addressesOf(world.slicesFrom(WEST)), ["10.2.0.1", "10.2.0.2"]);
  assert.equal(world.slicesFrom(NORTH).length, 1, "an empty slice shows that north exports the service");
  for (const slice of world.slices()) {
    assert.equal(labelsOf(slice)["endpointslice.kubernetes.io/managed-by"], "causeway.dev");
    assert.equal(labelsOf(slice)["kubernetes.io/service-name"], DERIVED.slice(5));
    const [owner] = items(fields(slice.metadata).ownerReferences).map(fields);
    assert.equal(owner?.uid, fields(world.derived?.metadata).uid);
  }
  world.removeExport(NORTH, CART);
  await world.settle();
  assert.deepEqual(world.slicesFrom(NORTH), []);
  assert.deepEqual(fields(world.import?.status).clusters, [{ cluster: "east" }, { cluster: "west" }]);
});

test("ServiceImportController creates a headless import without addresses, whose slices kube-proxy ignores", async () => {
  await using world = await World.begun();
  world.setExport(WEST_HEADLESS);
  await world.settle();
  const { type, ips, ipFamilies } = fields(world.import?.spec);
  assert.deepEqual({ type, ips, ipFamilies }, { type: "Headless", ips: [], ipFamilies: ["IPv4"] });
  assert.equal(world.derived, undefined);
  const [slice] = world.slices();
  assert.equal(labelsOf(slice)["service.kubernetes.io/headless"], "");
  assert.equal(labelsOf(slice)["kubernetes.io/service-name"], "imported.causeway");
  assert.deepEqual(items(fields(slice?.metadata).ownerReferences), [
    {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceImport",
      name: "cart",
      uid: fields(world.import?.metadata).uid,
      controller: false, // KEP-1645, "Using EndpointSlice objects to track endpoints"
      blockOwnerDeletion: false,
    },
  ]);
});

test("ServiceImportController adds the Service label to a stored headless slice, and does not replace the slice", async () => {
  await using world = await World.begun();
  world.setExport(WEST_HEADLESS);
  await world.settle();
  await world.stop();
  const slice = world.slices()[0]!;
  const labels = omit(labelsOf(slice), ["kubernetes.io/service-name"]);
  world.api.put(SLICES, { ...slice, metadata: { ...fields(slice.metadata), labels } });
  await world.restart();
  assert.deepEqual(
    world.slices().map((each) => [fields(each.metadata).uid, labelsOf(each)]),
    [[fields(slice.metadata).uid, labelsOf(slice)]],
  );
});

test("ServiceImportController changes the type of an import, and keeps its address for a minute", async () => {
  await using world = await importing();
  const ips = ipsOf(world);
  world.setExport(WEST_HEADLESS);
  await world.settle();
  assert.deepEqual([fields(world.import?.spec).type, ipsOf(world)], ["Headless", []]);
  assert.equal(annotationsOf(world.import)["multicluster.kubernetes.io/derived-service"], undefined);
  assert.equal(labelsOf(world.slices()[0])["kubernetes.io/service-name"], "imported.causeway");
  assert.notEqual(world.derived, undefined);
  world.setExport(WEST_CART);
  await world.settle(30_000);
  assert.deepEqual([fields(world.import?.spec).type, ipsOf(world)], ["ClusterSetIP", ips]);
  assert.equal(labelsOf(world.slices()[0])["service.kubernetes.io/headless"], undefined);
  assert.equal(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
  world.setExport(WEST_HEADLESS);
  await world.settle(62_000);
  assert.equal(world.derived, undefined);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), []);
});

test("ServiceImportController removes an import with its last export, and the address a minute later", async () => {
  await using world = await importing();
  world.setExport(NORTH_CART);
  await world.settle();
  world.removeExport(WEST, CART);
  await world.settle();
  assert.notEqual(world.import, undefined);
  world.removeExport(NORTH, CART);
  await world.settle();
  assert.equal(world.import, undefined);
  assert.deepEqual(world.slices(), []);
  assert.match(text(annotationsOf(world.derived)["causeway.dev/unused-since"]), /^2026-01-01T/);
  await world.settle(55_000);
  assert.notEqual(world.derived, undefined);
  await world.settle(5_000);
  assert.equal(world.derived, undefined);
});

test("ServiceImportController keeps the address of an exported service whose grant was removed", async () => {
  await using world = await importing();
  const ips = ipsOf(world);
  const grant = async (isGranted: boolean) => {
    if (isGranted) world.ungranted.delete(WEST);
    else world.ungranted.add(WEST);
    world.setExport(WEST_CART);
    await world.settle(600_000);
  };
  await grant(false);
  assert.deepEqual([world.import, world.slices()], [undefined, []]);
  assert.notEqual(world.derived, undefined);
  await grant(true);
  assert.deepEqual(ipsOf(world), ips);
  assert.equal(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
  await grant(false);
  world.removeExport(WEST, CART);
  await world.settle(62_000);
  assert.equal(world.derived, undefined);
});

test("DerivedServices deletes an unused Service in time after the clock was set back", async () => {
  await using world = await importing();
  world.removeExport(WEST, CART);
  await world.settle();
  world.api.edit("services", DERIVED, (object) => {
    const annotations = { ...annotationsOf(object), "causeway.dev/unused-since": "2099-01-01T00:00:00Z" };
    object.metadata = { ...fields(object.metadata), annotations };
  });
  await world.restart();
  world.syncCluster(WEST, []);
  world.complete.add(NORTH);
  world.complete.add(EAST);
  world.controllers.imports.enqueueAll();
  await world.settle(63_000);
  assert.equal(world.derived, undefined);
});

const EDITS: readonly { readonly name: string; readonly edit: (world: World) => void }[] = [
  {
    name: "ports of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => spec(o, { ports: [] }),
    ),
  },
  {
    name: "addresses of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => spec(o, { ips: ["10.96.0.99"] }),
    ),
  },
  {
    name: "type of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => spec(o, { type: "Headless" }),
    ),
  },
  {
    name: "an added field of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => spec(o, { sessionAffinityConfig: { clientIP: { timeoutSeconds: 5 } } }),
    ),
  },
  {
    name: "clusters of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => put(o, "status", { ...fields(o.status), clusters: [] }),
    ),
  },
  {
    name: "conditions of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => put(o, "status", { ...fields(o.status), conditions: [] }),
    ),
  },
  {
    name: "the label of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => meta(o, { labels: {} }),
    ),
  },
  {
    name: "annotations of the import",
    edit: editing(
      IMPORTS,
      () => KEY,
      (o) => meta(o, { annotations: {} }),
    ),
  },
  {
    name: "ports of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => spec(o, { ports: [{ port: 1 }] }),
    ),
  },
  {
    name: "a selector on the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => spec(o, { selector: { app: "x" } }),
    ),
  },
  {
    name: "the type of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => spec(o, { type: "NodePort" }),
    ),
  },
  {
    name: "the type of the Service, which releases its addresses",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => put(o, "spec", { type: "ExternalName", externalName: "example.org", ports: [{ port: 80 }] }),
    ),
  },
  {
    name: "external addresses of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => spec(o, { externalIPs: ["1.1.1.1"], externalTrafficPolicy: "Cluster" }),
    ),
  },
  {
    name: "the label of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => meta(o, { labels: {} }),
    ),
  },
  {
    name: "annotations of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => meta(o, { annotations: {} }),
    ),
  },
  {
    name: "an owner of the Service",
    edit: editing(
      "services",
      () => DERIVED,
      (o) => meta(o, { ownerReferences: [{ kind: "X", name: "x", uid: "x" }] }),
    ),
  },
  { name: "endpoints of a slice", edit: editing(SLICES, sliceKey, (o) => put(o, "endpoints", [])) },
  { name: "ports of a slice", edit: editing(SLICES, sliceKey, (o) => put(o, "ports", [])) },
  { name: "labels of a slice", edit: editing(SLICES, sliceKey, (o) => meta(o, { labels: {} })) },
  {
    name: "the source of a slice",
    edit: editing(SLICES, sliceKey, (o) =>
      meta(o, { labels: { ...labelsOf(o), "multicluster.kubernetes.io/source-cluster": "north" } }),
    ),
  },
  {
    name: "the label that names the import of a slice",
    edit: editing(SLICES, sliceKey, (o) =>
      meta(o, { labels: { ...labelsOf(o), "multicluster.kubernetes.io/service-name": "other" } }),
    ),
  },
  { name: "the owner of a slice", edit: editing(SLICES, sliceKey, (o) => meta(o, { ownerReferences: [] })) },
  { name: "annotations of a slice", edit: editing(SLICES, sliceKey, (o) => meta(o, { annotations: {} })) },
  { name: "the import is deleted", edit: ({ api }) => api.remove(IMPORTS, KEY) },
  { name: "the Service is deleted", edit: ({ api }) => api.remove("services", DERIVED) },
  { name: "a slice is deleted", edit: (world) => world.api.remove(SLICES, sliceKey(world)) },
];

test("removeBuiltInSlices deletes only what Kubernetes wrote for the selector", async () => {
  await using world = await importing();
  const slice = (name: string, manager: string) => ({
    metadata: {
      namespace: "shop",
      name,
      labels: {
        "kubernetes.io/service-name": DERIVED.slice(5),
        "endpointslice.kubernetes.io/managed-by": manager,
      },
    },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.1.0.9"] }],
  });
  world.api.put("endpoints", { metadata: { namespace: "shop", name: DERIVED.slice(5) } });
  world.api.put(SLICES, slice("selected", "endpointslice-controller.k8s.io"));
  world.api.put(SLICES, slice("mirrored", "endpointslicemirroring-controller.k8s.io"));
  world.api.put(SLICES, slice("made-by-hand", "somebody"));
  await world.settle(5_000);
  assert.deepEqual(world.api.keys("endpoints"), []);
  assert.deepEqual(
    world.api.keys(SLICES).filter((key) => !key.startsWith("shop/causeway-")),
    ["shop/made-by-hand"],
  );
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

for (const { name, edit } of EDITS) {
  test(`ServiceImportController repairs edited objects within 5 s, and keeps the address: ${name}`, async () => {
    await using world = await importing();
    const before = snapshot(world);
    edit(world);
    await world.settle(5_000);
    assert.deepEqual(snapshot(world), before);
    assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ipsOf(world));
    const writes = world.api.writes.length;
    await world.settle(60_000);
    assert.equal(world.api.writes.length, writes, "nothing is left to repair");
  });
}

test("ServiceImportController keeps labels and annotations of other controllers", async () => {
  await using world = await importing();
  for (const [resource, key] of [
    [IMPORTS, KEY],
    ["services", DERIVED],
    [SLICES, sliceKey(world)],
  ] as const) {
    world.api.edit(resource, key, (o) => {
      meta(o, { labels: { ...labelsOf(o), team: "a" }, annotations: { ...annotationsOf(o), note: "b" } });
    });
  }
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }, [makeEndpoint("10.2.0.9")]));
  await world.settle();
  assert.deepEqual(
    items(fields(world.import?.spec).ports).map((port) => fields(port).port),
    [81],
  );
  for (const object of [world.import, world.derived, world.slices()[0]]) {
    assert.equal(labelsOf(object).team, "a");
    assert.equal(annotationsOf(object).note, "b");
  }
});

test("importObject adds exported labels and annotations, and removes them again", async () => {
  await using world = await World.begun();
  world.setExport(
    makeState(WEST, {
      labels: [
        ["tier", "web"],
        ["old", "1"],
      ],
      annotations: [["doc", "x"]],
    }),
  );
  await world.settle();
  assert.deepEqual([labelsOf(world.import).tier, labelsOf(world.import).old], ["web", "1"]);
  assert.equal(annotationsOf(world.import).doc, "x");
  world.setExport(makeState(WEST, { labels: [["tier", "api"]] }));
  await world.settle();
  assert.deepEqual(labelsOf(world.import), { "causeway.dev/managed-by": "causeway", tier: "api" });
  assert.equal(annotationsOf(world.import).doc, undefined);
});

test("ServiceImportController updates affinity, policies and ports", async () => {
  await using world = await importing();
  const ips = ipsOf(world);
  const record = {
    sessionAffinity: "ClientIP",
    sessionAffinityTimeoutSeconds: 10,
    internalTrafficPolicy: "Local",
    trafficDistribution: "PreferClose",
    ports: [HTTP, { name: "dns", protocol: "UDP", port: 53 }],
  } as const;
  world.setExport(makeState(WEST, record));
  await world.settle();
  for (const object of [world.import, world.derived]) {
    const { sessionAffinity, sessionAffinityConfig, internalTrafficPolicy, trafficDistribution, ports } =
      fields(object?.spec);
    assert.equal(sessionAffinity, "ClientIP");
    assert.deepEqual(sessionAffinityConfig, { clientIP: { timeoutSeconds: 10 } });
    assert.equal(internalTrafficPolicy, "Local");
    assert.equal(trafficDistribution, "PreferClose");
    assert.deepEqual(
      items(ports).map((port) => fields(port).name),
      ["http", "dns"],
    );
  }
  assert.deepEqual(ipsOf(world), ips);
});

test("importObject has the addresses and IP families in the order of the Service", async () => {
  await using world = await World.begun((api) => {
    api.families = ["IPv6", "IPv4"];
  });
  world.setExport(makeState(WEST, { ipFamilies: ["IPv4", "IPv6"] }));
  await world.settle();
  assert.deepEqual(ipsOf(world), ["fd00:96::2", "10.96.0.3"]);
  assert.deepEqual(fields(world.import?.spec).ipFamilies, ["IPv6", "IPv4"]);
  const first = world.api.writes.find(({ resource, verb }) => resource === IMPORTS && verb === "create");
  assert.deepEqual(fields(first?.body.spec).ips, ["fd00:96::2", "10.96.0.3"]);
});

test("importObject has only the IP families of the exporters", async () => {
  await using world = await World.begun((api) => {
    api.families = ["IPv4", "IPv6"];
  });
  world.setExport(makeState(WEST, { ipFamilies: ["IPv6"] }));
  await world.settle();
  assert.deepEqual([ipsOf(world), fields(world.import?.spec).ipFamilies], [["fd00:96::3"], ["IPv6"]]);
  assert.deepEqual(fields(world.derived?.spec).clusterIPs, ["10.96.0.2", "fd00:96::3"]);
});

test("ServiceImportController reports IPFamilyNotSupported if this cluster lacks the IP family of the exporters", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, { ipFamilies: ["IPv6"] }));
  await world.settle();
  const { status: ready, reason } = conditionOf(world.import, "Ready");
  assert.deepEqual([ready, reason], ["False", "IPFamilyNotSupported"]);
  assert.deepEqual(ipsOf(world), []);
});

test("ServiceImportController writes nothing after a restart without changes", async () => {
  await using world = await importing();
  world.setExport(makeState(NORTH, { type: "ClusterSetIP" }, [makeEndpoint("10.3.0.1")]));
  await world.settle();
  const before = snapshot(world);
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [{ ...WEST_CART, version: { epoch: 7n, seq: 9n } }]);
  world.syncCluster(NORTH, [NORTH_CART]);
  await world.settle(60_000);
  assert.deepEqual(world.api.writes, []);
  assert.deepEqual(snapshot(world), before);
});

test("ServiceImportController deletes nothing after a restart until the exporters have synced", async () => {
  await using world = await importing();
  world.setExport(WEST_HEADLESS_DB);
  await world.settle();
  const before = snapshot(world);
  await world.restart();
  await world.settle(3_600_000);
  assert.deepEqual(snapshot(world), before);
  assert.deepEqual(
    world.api.writes.filter(({ verb }) => verb === "delete"),
    [],
  );
  world.syncCluster(WEST, []);
  await world.settle();
  assert.equal(world.import, undefined, "the exporter has withdrawn it");
  assert.equal(world.api.get(IMPORTS, "shop/db"), undefined);
});

test("ServiceImportController keeps objects of a cluster whose records cannot be restored", async () => {
  await using world = await importing();
  world.setExport(NORTH_CART);
  await world.settle();
  await world.stop();
  world.api.remove(IMPORTS, KEY);
  for (const key of world.api.keys(SLICES)) world.api.edit(SLICES, key, (o) => meta(o, { annotations: {} }));
  await world.restart();
  assert.equal(world.table.size, 0);
  world.syncCluster(WEST, []);
  await world.settle();
  assert.deepEqual([world.slicesFrom(WEST), addressesOf(world.slicesFrom(NORTH))], [[], ["10.3.0.1"]]);
  assert.equal(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
  world.syncCluster(NORTH, []);
  await world.settle();
  assert.deepEqual(world.slices(), []);
  assert.notEqual(annotationsOf(world.derived)["causeway.dev/unused-since"], undefined);
});

test("ServiceImportController keeps a ServiceImport without clusters until all members have synced", async () => {
  await using world = await World.start((api) => {
    api.put(IMPORTS, {
      metadata: { namespace: "shop", name: "cart", labels: { "causeway.dev/managed-by": "causeway" } },
    });
    api.put("clustersetmembers.causeway.dev", { metadata: { name: "west" } });
    api.put("clustersetmembers.causeway.dev", { metadata: { name: "north" } });
  });
  world.complete.clear();
  world.begin();
  world.syncCluster(WEST, []);
  await world.settle();
  assert.notEqual(world.import, undefined);
  world.syncCluster(NORTH, []);
  await world.settle();
  assert.equal(world.import, undefined);
});

test("ServiceImportController writes all changes within 5 s after an outage of the API server", async () => {
  await using world = await importing();
  world.setExport(WEST_HEADLESS_DB);
  await world.settle();
  world.api.goAway();
  world.removeExport(WEST, WEST_HEADLESS_DB.record.service);
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.7")]));
  world.setExport(makeState(NORTH, { service: ORDERS }, [makeEndpoint("10.3.0.5")]));
  await world.settle(60_000);
  world.api.comeBack();
  await world.settle(5_000);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.7"]);
  assert.deepEqual(addressesOf(world.slices(ORDERS)), ["10.3.0.5"]);
  assert.equal(conditionOf(world.api.get(IMPORTS, ORDERS), "Ready").status, "True");
  assert.equal(world.api.get(IMPORTS, "shop/db"), undefined);
  assert.deepEqual(world.slices(WEST_HEADLESS_DB.record.service), []);
});

test("ServiceImportController demotes the endpoints of an unreachable cluster, and restores them", async () => {
  await using world = await importing();
  world.setExport(NORTH_CART);
  await world.settle();
  world.setPeerState(WEST, "unreachable");
  await world.settle(600);
  assert.deepEqual(readiness(world.slicesFrom(WEST)), [false, false]);
  assert.deepEqual(readiness(world.slicesFrom(NORTH)), [true]);
  world.setPeerState(WEST, "connected");
  await world.settle();
  assert.deepEqual(readiness(world.slicesFrom(WEST)), [true, true]);
});

for (const [code, reason] of [
  [503, "Busy"],
  [409, "Conflict"],
  [404, "NotFound"],
] as const) {
  test(`writeSlices demotes endpoints only after their successors are written, while the API server answers ${reason}`, async () => {
    await using world = await importing();
    const asleep = { ready: false, serving: false };
    world.setExport(makeState(NORTH, {}, [makeEndpoint("10.3.0.1", asleep)]));
    await world.settle(1_000);
    const ofNorth = text(fields(world.slicesFrom(NORTH)[0]?.metadata).name);
    world.api.fault = ({ verb, name }) =>
      verb === "update" && name === ofNorth ? status(code, reason, "not now") : undefined;
    world.setExport(NORTH_CART);
    world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1", asleep)]));
    await world.settle(3_000);
    assert.deepEqual(readiness(world.slicesFrom(WEST)), [true, true]);
    world.api.fault = () => undefined;
    await world.settle(10_000);
    assert.deepEqual(readiness(world.slicesFrom(WEST)), [false]);
    assert.deepEqual(readiness(world.slicesFrom(NORTH)), [true]);
  });
}

for (const code of [503, 403])
  test(`writeSlices removes a port only after its successors are written, while the API server answers ${code}`, async () => {
    await using world = await importing();
    const dns = { name: "dns", protocol: "UDP", port: 53 } as const;
    const both = [{ ...HTTP, port: 8080 }, dns];
    const portsOf = (slices: readonly Json[]) =>
      slices.flatMap(({ ports }) => items(ports).map((port) => text(fields(port).name))).toSorted();
    world.setExport(makeState(WEST, { ports: [HTTP, dns] }, [makeEndpoint("10.2.0.1", { ports: both })]));
    await world.settle();
    world.api.fault = ({ verb, resource }) =>
      verb === "create" && resource === SLICES ? status(code, "Refused", "not now") : undefined;
    // North's export is older and has another port number for "http". It wins the conflict, so the port leads only to north.
    world.setExport(
      makeState(NORTH, { ports: [{ ...HTTP, port: 81 }], exportedAtMs: 1 }, NORTH_CART.endpoints),
    );
    await world.settle(3_000);
    assert.deepEqual(portsOf(world.slicesFrom(WEST)), ["dns", "http"]);
    world.api.fault = () => undefined;
    await world.settle(70_000);
    assert.deepEqual(portsOf(world.slicesFrom(WEST)), ["dns"]);
    assert.deepEqual(portsOf(world.slicesFrom(NORTH)), ["http"]);
  });

test("ServiceImportController writes the first change at once, and repeated changes every 500 ms", async () => {
  await using world = await importing();
  world.api.writes.length = 0;
  for (let at = 1; at <= 50; at += 1) {
    world.setExport(makeState(WEST, {}, [makeEndpoint(`10.2.1.${at}`)]));
    await world.settle(20);
    if (at === 1) assert.equal(world.api.writes.length, 1);
  }
  await world.settle(1_000);
  assert.ok(world.api.writes.length <= 4, `${world.api.writes.length} writes for 50 changes in a second`);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.1.50"]);
});

test("ServiceImportController creates objects without waiting for the interval between rewrites", async () => {
  await using world = await importing();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.3")]));
  await world.settle(20);
  world.setExport(NORTH_CART);
  await world.settle(20);
  assert.deepEqual(addressesOf(world.slicesFrom(NORTH)), ["10.3.0.1"]);
});

test("ServiceImportController imports into a namespace as soon as it exists", async () => {
  await using world = await World.begun((api) => api.remove("namespaces", "shop"));
  world.setExport(WEST_CART);
  await world.settle(10_000);
  assert.deepEqual(world.api.writes, []);
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1", "10.2.0.2"]);
});

test("ServiceImportController creates all objects again in a namespace that was deleted and created again", async () => {
  await using world = await importing();
  world.api.remove("namespaces", "shop");
  await world.settle(10_000);
  assert.equal(world.import, undefined);
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  world.api.remove("namespaces", "shop");
  world.api.put("namespaces", { metadata: { name: "shop" } });
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("ServiceImportController writes nothing into a terminating namespace", async () => {
  await using world = await importing();
  world.api.markDeleting("namespaces", "shop");
  world.api.remove(IMPORTS, KEY);
  world.api.remove("services", DERIVED);
  world.api.writes.length = 0;
  await world.settle(60_000);
  assert.deepEqual(world.api.writes, []);
});

test("ServiceImportController does not repeat writes that fail with NamespaceTerminating", async () => {
  await using world = await World.begun();
  world.api.fault = ({ verb, namespace }) => {
    if (verb !== "create" || namespace !== "shop") return undefined;
    const details = { causes: [{ reason: "NamespaceTerminating", field: "metadata.namespace" }] };
    return { status: 403, body: { reason: "Forbidden", message: "being terminated", details } };
  };
  world.setExport(WEST_CART);
  await world.settle(600_000);
  assert.equal(world.api.writes.length, 2, "one attempt for the Service and one for the import");
});

test("ServiceImportController reports a foreign ServiceImport, and replaces it once it is deleted", async () => {
  const foreign = {
    metadata: { namespace: "shop", name: "cart", labels: { made: "by hand" } },
    spec: { type: "Headless", ports: [] },
  };
  await using world = await World.begun((api) => api.put(IMPORTS, foreign));
  const before = world.import;
  world.setExport(WEST_CART);
  await world.settle();
  assert.equal(world.import, before);
  assert.match(
    world.controllers.imports.errors.messageOf(CART) ?? "",
    /^ServiceImport shop\/cart belongs to another controller/,
  );
  assert.deepEqual(
    [...world.controllers.imports.errors.messages()],
    [[CART, world.controllers.imports.errors.messageOf(CART)]],
  );
  assert.deepEqual(eventsOf(world), ["Warning NameConflict ServiceImport/cart"]);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.2"], "DNS answers the name nevertheless");
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.9")]));
  await world.settle();
  const [event] = world.api.keys("events");
  assert.equal(world.api.get("events", event ?? "")?.count, 1, "one Event");
  world.removeExport(WEST, CART);
  await world.settle();
  assert.equal(world.controllers.imports.errors.messageOf(CART), undefined);
  assert.deepEqual([...world.controllers.imports.errors.messages()], []);
  world.setExport(WEST_CART);
  await world.settle();
  world.api.remove(IMPORTS, KEY);
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.equal(world.controllers.imports.errors.messageOf(CART), undefined);
});

test("ServiceImportController reports a foreign Service with the name of the derived one", async () => {
  const foreign = { metadata: { namespace: "shop", name: DERIVED.slice(5) }, spec: { ports: [{ port: 9 }] } };
  await using world = await World.begun((api) => api.put("services", foreign));
  const before = world.derived;
  world.setExport(WEST_CART);
  await world.settle();
  assert.equal(world.derived, before);
  const { status: ready, reason, message } = conditionOf(world.import, "Ready");
  assert.deepEqual([ready, reason], ["False", "NameConflict"]);
  assert.match(text(message), /^Service derived-\w+ belongs to another controller/);
  assert.deepEqual([ipsOf(world), world.kubernetes.clusterIpsOf(CART), world.slices()], [[], [], []]);
  world.api.remove("services", DERIVED);
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.equal(addressesOf(world.slices()).length, 2);
});

test("ServiceImportController does not adopt objects of the mcs-api controllers", async () => {
  const ips = ["10.96.0.50"];
  await using world = await World.begun((api) => {
    api.put("services", {
      metadata: { namespace: "shop", name: DERIVED.slice(5) },
      spec: { ports: [{ port: 80 }], clusterIPs: ips },
    });
    api.put(IMPORTS, {
      metadata: { namespace: "shop", name: "cart" },
      spec: { type: "ClusterSetIP", ports: [{ port: 80 }], ips },
    });
  });
  const before = [world.derived, world.import];
  world.setExport(WEST_CART);
  await world.settle(60_000);
  assert.deepEqual([world.derived, world.import], before);
  assert.match(
    world.controllers.imports.errors.messageOf(CART) ?? "",
    /^ServiceImport shop\/cart belongs to another controller/,
  );
  world.removeExport(WEST, CART);
  await world.settle(70_000);
  assert.deepEqual([world.derived, world.import], before);
});

test("ServiceImportController keeps the Endpoints of a foreign Service with the name of the derived one", async () => {
  const metadata = { namespace: "shop", name: DERIVED.slice(5) };
  const labels = {
    "kubernetes.io/service-name": metadata.name,
    "endpointslice.kubernetes.io/managed-by": "endpointslicemirroring-controller.k8s.io",
  };
  await using world = await World.begun((api) => {
    api.put("services", { metadata, spec: { ports: [{ port: 9 }] } });
    api.put("endpoints", { metadata });
    api.put(SLICES, { metadata: { namespace: "shop", name: "mirrored", labels }, addressType: "IPv4" });
  });
  world.setExport(WEST_CART);
  await world.settle();
  world.setExport(WEST_HEADLESS);
  await world.settle();
  world.removeExport(WEST, CART);
  await world.settle(70_000);
  assert.deepEqual(world.api.keys("endpoints"), [DERIVED]);
  assert.ok(world.api.get(SLICES, "shop/mirrored"));
});

test("ServiceImportController reports a foreign EndpointSlice with the name of a planned one", async () => {
  await using world = await importing();
  const name = sliceKey(world).slice(5);
  await world.stop();
  world.api.remove(SLICES, `shop/${name}`);
  world.api.put(SLICES, {
    metadata: { namespace: "shop", name },
    addressType: "IPv4",
    endpoints: [],
    ports: [],
  });
  const before = world.api.get(SLICES, `shop/${name}`);
  await world.restart();
  world.syncCluster(WEST, [WEST_CART]);
  await world.settle();
  assert.equal(world.api.get(SLICES, `shop/${name}`), before);
  assert.equal(conditionOf(world.import, "Ready").reason, "NameConflict");
  world.api.remove(SLICES, `shop/${name}`);
  await world.settle();
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("ServiceImportController reports the message of a refused write, and retries", async () => {
  await using world = await World.begun();
  let attempts = 0;
  world.api.fault = ({ verb, resource }) => {
    if (verb !== "create" || resource !== "services") return undefined;
    attempts += 1;
    return status(403, "Forbidden", `exceeded quota: services=${attempts}`);
  };
  world.setExport(WEST_CART);
  await world.settle(20_000);
  const { status: ready, reason, message } = conditionOf(world.import, "Ready");
  assert.deepEqual([ready, reason], ["False", "Pending"]);
  assert.equal(message, `Service ${DERIVED}: exceeded quota: services=1`);
  assert.ok(attempts <= 3, `${attempts} attempts in 20 s`);
  await world.settle(600_000);
  assert.ok(attempts <= 16, `${attempts} attempts in ten minutes`);
  assert.notEqual(
    conditionOf(world.import, "Ready").message,
    message,
    "a new message is written after a while",
  );
  assert.deepEqual(eventsOf(world), ["Warning Pending ServiceImport/cart"]);
  world.api.fault = () => undefined;
  await world.settle(1_200_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
});

test("ServiceImportController keeps a ready import while a webhook refuses changes", async () => {
  await using world = await importing();
  world.api.fault = ({ verb, resource }) =>
    verb === "update" && resource === "services" ? status(422, "Invalid", "denied by policy") : undefined;
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }, [makeEndpoint("10.2.0.8")]));
  await world.settle();
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.8"]);
  assert.match(text(conditionOf(world.import, "Ready").message), /denied by policy/);
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
});

test("ServiceImportController recovers within two minutes after an outage of a webhook", async () => {
  await using world = await importing();
  world.api.fault = ({ verb }) =>
    verb === "update"
      ? status(500, "InternalError", "failed calling webhook: connection refused")
      : undefined;
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.8")]));
  await world.settle(1_800_000);
  world.api.fault = () => undefined;
  await world.settle(120_000);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.8"]);
});

test("DerivedServices leaves out a trafficDistribution that the API server refuses", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ resource, body }) =>
      resource === "services" && fields(body.spec).trafficDistribution === "PreferMoon"
        ? {
            status: 422,
            body: {
              reason: "Invalid",
              message: "unsupported",
              details: { causes: [{ field: "spec.trafficDistribution" }] },
            },
          }
        : undefined;
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferMoon" }));
  await world.settle();
  assert.equal(fields(world.import?.spec).trafficDistribution, "PreferMoon");
  assert.equal(fields(world.derived?.spec).trafficDistribution, undefined);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [makeState(WEST, { trafficDistribution: "PreferMoon" })]);
  await world.settle();
  assert.deepEqual(world.api.writes, []);
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.equal(fields(world.derived?.spec).trafficDistribution, "PreferClose");
});

/** Makes the API server remove a field from written objects, as a server does that does not know the field. */
function removing(resource: string, remove: (body: Json) => void): MemoryApi["fault"] {
  return ({ verb, resource: written, body }) => {
    if (written === resource && (verb === "create" || verb === "update")) remove(body);
    return undefined;
  };
}

test("DerivedServices writes a Service at most twice if the API server removes its trafficDistribution (Kubernetes 1.30)", async () => {
  await using world = await World.begun((api) => {
    api.fault = removing("services", (body) => delete (body.spec as Json).trafficDistribution);
  });
  const state = makeState(WEST, { trafficDistribution: "PreferClose" });
  world.setExport(state);
  await world.settle(30_000);
  assert.equal(world.api.writes.filter(({ resource }) => resource === "services").length, 2);
  world.api.writes.length = 0;
  await world.restart();
  world.syncCluster(WEST, [state]);
  await world.settle(30_000);
  assert.deepEqual(world.api.writes, []);
});

test("writeSlices compares slices with what the API server has stored (Kubernetes before 1.34 removes node hints)", async () => {
  await using world = await World.begun((api) => {
    api.fault = removing(SLICES, (body) => {
      for (const endpoint of items(body.endpoints))
        delete (fields(endpoint).hints as Json | undefined)?.forNodes;
    });
  });
  const own = makeEndpoint("10.1.0.1", { node: "node-1" });
  world.setExport(makeState(EAST, { trafficDistribution: "PreferSameNode" }, [own]));
  await world.settle(60_000);
  assert.equal(world.api.writes.filter(({ resource }) => resource === SLICES).length, 1);
  assert.deepEqual(
    eventsOf(world).filter((event) => event.includes("Contested")),
    [],
  );
});

test("DerivedServices allocates a new address if another Service has the former one", async () => {
  await using world = await importing();
  await world.stop();
  world.api.remove("services", DERIVED);
  world.api.put("services", {
    metadata: { namespace: "shop", name: "thief" },
    spec: { clusterIPs: ["10.96.0.2"] },
  });
  await world.restart();
  assert.deepEqual(ipsOf(world), ["10.96.0.3"]);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.3"]);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("DerivedServices waits until the API server has released the former address", async () => {
  await using world = await importing();
  let isFreed = false;
  world.api.fault = ({ verb, resource }) =>
    verb === "create" && resource === "services" && !isFreed
      ? {
          status: 422,
          body: {
            reason: "Invalid",
            message: "provided IP is already allocated",
            details: { causes: [{ field: "spec.clusterIPs" }] },
          },
        }
      : undefined;
  world.api.remove("services", DERIVED);
  await world.settle(1_500);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), ["10.96.0.2"]);
  isFreed = true;
  await world.settle(3_000);
  assert.equal(fields(world.derived?.spec).clusterIP, "10.96.0.2");
});

test("DerivedServices waits at most 5 s for the former address", async () => {
  await using world = await importing();
  const details = { causes: [{ field: "spec.clusterIPs" }] };
  world.api.fault = ({ verb, resource, body }) =>
    verb === "create" && resource === "services" && fields(body.spec).clusterIPs !== undefined
      ? { status: 422, body: { reason: "Invalid", message: "not in the range any more", details } }
      : undefined;
  world.api.remove("services", DERIVED);
  await world.settle(4_500);
  assert.equal(world.derived, undefined);
  await world.settle(2_000);
  assert.deepEqual(ipsOf(world), ["10.96.0.3"]);
});

test("ServiceImportController creates an object again that is deleted right after it was written", async () => {
  await using world = await World.begun();
  world.setExport(WEST_CART);
  await world.settle(50);
  world.api.remove(IMPORTS, KEY);
  world.api.remove(SLICES, sliceKey(world));
  await world.settle(700);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1", "10.2.0.2"]);
  assert.notEqual(world.import, undefined);
});

test("ServiceImportController creates deleted objects again without waiting for the interval between rewrites", async () => {
  await using world = await importing();
  for (const deleted of [SLICES, "services", IMPORTS]) {
    for (const last of [3, 4, 5]) {
      world.setExport(makeState(WEST, {}, [makeEndpoint(`10.2.0.${last}`)]));
      await world.settle(110);
    }
    for (const key of world.api.keys(deleted)) world.api.remove(deleted, key);
    await world.settle(20);
    if (deleted === "services") {
      assert.deepEqual(world.api.keys(deleted), [], "its addresses are released later");
      await world.settle(250);
    }
    assert.deepEqual([addressesOf(world.slices()), ipsOf(world)], [["10.2.0.5"], ["10.96.0.2"]], deleted);
    await world.settle();
  }
});

test("ServiceImportController does not write objects that wait for finalizers", async () => {
  await using world = await importing();
  world.api.markDeleting(SLICES, sliceKey(world));
  world.api.writes.length = 0;
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.8")]));
  await world.settle(30_000);
  assert.deepEqual(world.api.writes, []);
  world.api.markDeleting(IMPORTS, KEY);
  world.api.markDeleting("services", DERIVED);
  world.api.writes.length = 0;
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }, [makeEndpoint("10.2.0.9")]));
  await world.settle(30_000);
  assert.deepEqual(world.api.writes, []);
  world.removeExport(WEST, CART);
  await world.settle(90_000);
  assert.deepEqual(
    world.api.writes.filter(({ verb }) => verb === "delete"),
    [],
  );
});

test("ServiceImportWriter keeps conditions of other controllers", async () => {
  await using world = await importing();
  world.api.edit(IMPORTS, KEY, (o) => {
    const conditions = [
      ...items(fields(o.status).conditions).map(fields),
      { type: "Audited", status: "True" },
    ];
    put(o, "status", { ...fields(o.status), conditions });
  });
  world.setExport(makeState(WEST, { ports: [{ ...HTTP, port: 81 }] }));
  await world.settle();
  assert.equal(conditionOf(world.import, "Audited").status, "True");
  assert.equal(conditionOf(world.import, "Ready").observedGeneration, 2);
});

test("ServiceImportController keeps the addresses while the ServiceImport CRD is deleted and installed again", async () => {
  await using world = await importing();
  const definition = world.api.get(CRDS, IMPORTS) ?? {};
  const service = world.derived;
  world.api.remove(CRDS, IMPORTS);
  await world.settle(30_000);
  assert.equal(world.import, undefined);
  world.api.writes.length = 0;
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.5")]));
  await world.settle();
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.5"], "traffic does not depend on the ServiceImport");
  assert.deepEqual(
    world.api.writes.filter(({ resource }) => resource === IMPORTS),
    [],
    "a kind that is not there is not written",
  );
  world.api.put(CRDS, definition);
  await world.settle();
  assert.deepEqual(ipsOf(world), ["10.96.0.2"]);
  assert.equal(fields(world.derived?.metadata).uid, fields(service?.metadata).uid);
});

test("ServiceImportWriter writes endpointSliceObjects if the CRD has the field", async () => {
  await using world = await World.begun((api) => {
    api.edit(CRDS, IMPORTS, (definition) => {
      const [version] = items(fields(definition.spec).versions).map(fields);
      const properties = fields(fields(fields(version?.schema).openAPIV3Schema).properties);
      const status_ = {
        properties: { ...fields(fields(properties.status).properties), endpointSliceObjects: {} },
      };
      const schema = { openAPIV3Schema: { properties: { ...properties, status: status_ } } };
      put(definition, "spec", { ...fields(definition.spec), versions: [{ name: "v1beta1", schema }] });
    });
  });
  world.setExport(WEST_CART);
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
  world.api.edit(IMPORTS, KEY, (o) => put(o, "status", { ...fields(o.status), endpointSliceObjects: null }));
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
});

test("ServiceImportWriter omits endpointSliceObjects if the CRD cannot be read", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ verb, resource }) =>
      verb === "get" && resource === CRDS ? status(403, "Forbidden", "no") : undefined;
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.equal(fields(world.import?.status).endpointSliceObjects, undefined);
  assert.equal(fields(world.import?.spec).trafficDistribution, "PreferClose");
});

test("ServiceImportController adds endpointSliceObjects when an overloaded server returns the CRD", async () => {
  await using world = await World.begun((api) => {
    api.fault = ({ verb, resource }) =>
      verb === "get" && resource === CRDS ? status(503, "ServiceUnavailable", "busy") : undefined;
  });
  world.setExport(makeState(WEST));
  await world.settle();
  await world.clock.advance(130_000);
  assert.equal(fields(world.import?.status).endpointSliceObjects, undefined);
  world.api.fault = () => undefined;
  await world.clock.advance(31_000);
  assert.equal(fields(world.import?.status).endpointSliceObjects, "Present");
});

test("ServiceImportController reconciles everything once ServiceImports can be listed", async () => {
  await using world = await importing();
  const definition = world.api.get(CRDS, IMPORTS) ?? {};
  world.api.remove(CRDS, IMPORTS);
  await world.settle();
  let isAllowed = false;
  world.api.fault = ({ verb, resource }) =>
    verb === "list" && resource === IMPORTS && !isAllowed ? status(403, "Forbidden", "not yet") : undefined;
  world.api.put(CRDS, definition);
  await world.settle(5_000);
  isAllowed = true;
  await world.settle(60_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
});

test("ServiceImportWriter reports endpoints that were left out", async () => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("127.0.0.1")]));
  await world.settle();
  const { status: ready, message } = conditionOf(world.import, "Ready");
  assert.equal(ready, "True");
  assert.match(text(message), /^Endpoints of cluster "west" left out: 1, such as 127\.0\.0\.1: /);
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.1"]);
});

test("ServiceEvents.warn records the Event on the ServiceImport and the ServiceExport", async () => {
  await using world = await importing((api) => {
    api.put("serviceexports.multicluster.x-k8s.io", { metadata: { namespace: "shop", name: "cart" } });
  });
  world.kubernetes.events.warn(CART, "TakenOver", "west displaced north");
  await world.settle(10);
  assert.deepEqual(
    eventsOf(world).filter((event) => event.includes("TakenOver")),
    ["Warning TakenOver ServiceExport/cart", "Warning TakenOver ServiceImport/cart"],
  );
});

test("ServiceImportController omits fields that the installed CRD lacks", async () => {
  await using world = await World.begun((api) => {
    api.edit(CRDS, IMPORTS, (definition) => {
      const old = {
        spec: { properties: { ports: {}, ips: {}, type: {} } },
        status: { properties: { clusters: {} } },
      };
      const versions = [{ name: "v1beta1", schema: { openAPIV3Schema: { properties: old } } }];
      put(definition, "spec", { ...fields(definition.spec), versions });
    });
  });
  world.setExport(makeState(WEST, { trafficDistribution: "PreferClose" }));
  await world.settle();
  assert.deepEqual(Object.keys(fields(world.import?.spec)).sort(), ["ips", "ports", "type"]);
});

test("ServiceImportController never writes objects of other controllers", async () => {
  const others = { metadata: { namespace: "shop", name: "cart" }, spec: { selector: { app: "cart" } } };
  const slice = {
    metadata: {
      namespace: "shop",
      name: "cart-abc",
      labels: { "kubernetes.io/service-name": "cart", "multicluster.kubernetes.io/service-name": "cart" },
    },
    addressType: "IPv4",
  };
  await using world = await importing((api) => {
    api.put("services", others);
    api.put(SLICES, slice);
  });
  const before = [world.api.get("services", KEY), world.api.get(SLICES, "shop/cart-abc")];
  world.removeExport(WEST, CART);
  await world.settle(70_000);
  assert.deepEqual([world.api.get("services", KEY), world.api.get(SLICES, "shop/cart-abc")], before);
});

const ORDERS = makeState(NORTH, { service: "shop/orders" as typeof CART }).record.service;
const WEST_HEADLESS_DB = makeState(WEST, { service: "shop/db" as typeof CART, type: "Headless" }, [
  makeEndpoint("10.2.0.3"),
]);

/** The objects of Causeway, without the fields that change with each write. */
function snapshot(world: World): unknown {
  return [IMPORTS, "services", SLICES].map((resource) =>
    world.api
      .keys(resource)
      .toSorted()
      .map((key) => {
        const { metadata, status: reported, ...rest } = world.api.get(resource, key) ?? {};
        const { labels, annotations, ownerReferences } = fields(metadata);
        const owners = items(ownerReferences).map((owner) => [fields(owner).kind, fields(owner).name]);
        const conditions = items(fields(reported).conditions).map((condition) => {
          const { observedGeneration: _generation, lastTransitionTime: _time, ...kept } = fields(condition);
          return kept;
        });
        return { key, labels, annotations, owners, clusters: fields(reported).clusters, conditions, ...rest };
      }),
  );
}

function readiness(slices: readonly Json[]): unknown {
  return slices.flatMap(({ endpoints }) =>
    items(endpoints).map((endpoint) => fields(fields(endpoint).conditions).ready),
  );
}

function sliceKey(world: World): string {
  return `shop/${text(fields(world.slices()[0]?.metadata).name)}`;
}

function editing(resource: string, keyOf: (world: World) => string, edit: (object: Json) => void) {
  return (world: World) => world.api.edit(resource, keyOf(world), edit);
}

function put(object: Json, field: string, value: Json[string]): void {
  object[field] = value;
}

function spec(object: Json, changed: Json): void {
  object.spec = { ...fields(object.spec), ...changed };
}

function meta(object: Json, changed: Json): void {
  object.metadata = { ...fields(object.metadata), ...changed };
}

test("ServiceImportController forgets its errors when the replica is no longer the leader", async () => {
  const foreign = { metadata: { namespace: "shop", name: "cart" }, spec: { type: "Headless", ports: [] } };
  await using world = await World.begun((api) => api.put(IMPORTS, foreign));
  world.setExport(WEST_CART);
  await world.settle();
  assert.notEqual(world.controllers.imports.errors.messageOf(CART), undefined);
  world.isLeader = false;
  world.controllers.leaderChanged();
  await world.settle();
  assert.equal(world.controllers.imports.errors.messageOf(CART), undefined);
});
