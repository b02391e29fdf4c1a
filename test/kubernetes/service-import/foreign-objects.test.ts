import assert from "node:assert/strict";
import { test } from "node:test";
import { text } from "../../../src/text/json.ts";
import { CART, makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { addressesOf, conditionOf, DERIVED, eventsOf, IMPORTS, SLICES, World } from "../world.ts";
import { importing, ipsOf, KEY, sliceKey, WEST_CART, WEST_HEADLESS } from "./importing.ts";

test("ServiceImportController reports a foreign ServiceImport, and replaces it once it is deleted", async () => {
  const foreign = {
    metadata: { namespace: "shop", name: "cart", labels: { made: "by hand" } },
    spec: { type: "Headless", ports: [] },
    status: { clusters: [{ cluster: "other" }] },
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

test("ServiceImportController forgets its errors when the replica is no longer the leader", async () => {
  const foreign = {
    metadata: { namespace: "shop", name: "cart" },
    spec: { type: "ClusterSetIP", ports: [], ips: ["192.0.2.1"] },
  };
  await using world = await World.begun((api) => api.put(IMPORTS, foreign));
  world.setExport(WEST_CART);
  await world.settle();
  assert.notEqual(world.controllers.imports.errors.messageOf(CART), undefined);
  world.isLeader = false;
  world.controllers.leaderChanged();
  await world.settle();
  assert.equal(world.controllers.imports.errors.messageOf(CART), undefined);
});
