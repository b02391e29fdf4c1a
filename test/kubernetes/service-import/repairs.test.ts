import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, HTTP, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { invalid, type Json, status } from "../memory-api.ts";
import {
  addressesOf,
  annotationsOf,
  conditionOf,
  DERIVED,
  IMPORTS,
  labelsOf,
  SLICES,
  World,
} from "../world.ts";
import { importing, ipsOf, KEY, meta, put, sliceKey, snapshot, WEST_CART } from "./importing.ts";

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
  { name: "the type of the Service, which releases its addresses", edit: changeToExternalName },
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

function editing(resource: string, keyOf: (world: World) => string, edit: (object: Json) => void) {
  return (world: World) => world.api.edit(resource, keyOf(world), edit);
}

function changeToExternalName({ api }: World): void {
  api.edit("services", DERIVED, (o) =>
    put(o, "spec", { type: "ExternalName", externalName: "example.org", ports: [{ port: 80 }] }),
  );
}

function failServiceWrites({ api }: World, code: number): void {
  api.fault = ({ resource }) => (resource === "services" ? status(code, "Refused", "not now") : undefined);
}

function spec(object: Json, changed: Json): void {
  object.spec = { ...fields(object.spec), ...changed };
}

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

  test(`ServiceImportController keeps the address if it can write the Service only later: ${name}`, async () => {
    await using world = await importing();
    const before = snapshot(world);
    failServiceWrites(world, 503);
    edit(world);
    await world.settle(3_000);
    world.api.fault = () => undefined;
    await world.settle(10_000);
    assert.deepEqual(snapshot(world), before);
  });
}

test("ServiceImportController reports a Service that has lost its address and cannot be repaired", async () => {
  await using world = await importing();
  const ips = ipsOf(world);
  failServiceWrites(world, 403);
  changeToExternalName(world);
  await world.settle(3_000);
  assert.equal(conditionOf(world.import, "Ready").status, "False");
  assert.match(text(conditionOf(world.import, "Ready").message), /not now/);
  assert.deepEqual(ipsOf(world), ips);
});

test("ServiceImportController gives up the address that an edit has released once another Service has it", async () => {
  await using world = await importing();
  const clusterIPs = world.kubernetes.clusterIpsOf(CART);
  failServiceWrites(world, 503);
  changeToExternalName(world);
  await world.settle(1_000);
  world.api.put("services", { metadata: { namespace: "shop", name: "other" }, spec: { clusterIPs } });
  await world.settle(1_000);
  assert.deepEqual(world.kubernetes.clusterIpsOf(CART), []);
  world.api.fault = () => undefined;
  await world.settle(10_000);
  assert.equal(conditionOf(world.import, "Ready").status, "True");
  assert.notDeepEqual(ipsOf(world), clusterIPs);
});

test("ServiceImportController waits until the API server has released the second address of an edited Service", async () => {
  await using world = await World.begun((api) => {
    api.families = ["IPv4", "IPv6"];
  });
  world.setExport(makeState(WEST, { ipFamilies: ["IPv4", "IPv6"] }, WEST_CART.endpoints));
  await world.settle();
  const [first = "", second = ""] = world.kubernetes.clusterIpsOf(CART);
  world.api.fault = ({ body }) =>
    items(fields(body.spec).clusterIPs).includes(second)
      ? invalid("spec.clusterIPs", "already allocated")
      : undefined;
  world.api.edit("services", DERIVED, (o) =>
    spec(o, { ipFamilyPolicy: "SingleStack", ipFamilies: ["IPv4"], clusterIPs: [first] }),
  );
  await world.settle(1_000);
  world.api.fault = () => undefined;
  await world.settle(5_000);
  assert.deepEqual(fields(world.derived?.spec).clusterIPs, [first, second]);
});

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
