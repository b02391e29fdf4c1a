import assert from "node:assert/strict";
import { test } from "node:test";
import { fields, items, text } from "../../../src/text/json.ts";
import { CART, EAST, HTTP, makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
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
import { importing, ipsOf, KEY, NORTH_CART, readiness, WEST_CART, WEST_HEADLESS } from "./importing.ts";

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
