/**
 * Tests the manifests in deploy/with/kubefed, karmada and istio on one demo. The tests in test/cluster/with run the commands of
 * their pages on real clusters.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { seedExample } from "../../../src/demo/seed.ts";
import { dig, exportService, openDemoClusters, status, unexportService } from "../../daemon/demo-clusters.ts";
import { IMPORTS, MEMBERS } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { type Manifest, parseManifests, readManifests, schemalessCrd } from "../../support/manifests.ts";
import { causeway } from "../../support/run-command.ts";

const ORDERS = "orders.shop.svc.clusterset.local";

const clusters = await openDemoClusters();
after(() => clusters[Symbol.asyncDispose]());
const [east, west, north] = [clusters.of("east"), clusters.of("west"), clusters.of("north")];
for (const { api } of [west, north]) seedExample(api.storage, "orders");

function read(file: string): Manifest[] {
  return readManifests(new URL(`../../../deploy/with/${file}.yaml`, import.meta.url));
}

/** Creates objects. They are deleted when the result is disposed of. */
function create({ api: { storage } }: RunningCluster, ...objects: readonly Manifest[]): Disposable {
  const created = new DisposableStack();
  for (const object of objects) {
    const { resource } = storage.resourceOf(object.apiVersion, object.kind)!;
    storage.create(resource, object);
    created.defer(() => void storage.delete(resource, object.metadata));
  }
  return created;
}

const exporters = new Set<RunningCluster>();

function exportOnlyFrom(...wanted: readonly RunningCluster[]): void {
  for (const cluster of [east, west, north]) {
    if (!wanted.includes(cluster)) {
      if (exporters.delete(cluster)) unexportService(cluster, "orders");
    } else if (!exporters.has(cluster)) {
      exporters.add(cluster);
      exportService(cluster, "orders");
    }
  }
}

/** Waits until east knows the pods of all exporters, and sends these percentages of its traffic to them. */
function expectTraffic(expected: Readonly<Record<string, number>>): Promise<void> {
  return eventually("the traffic has the expected shares", async () => {
    const orders = (await status(east)).imports.find(({ service }) => service === "shop/orders");
    const shares = orders?.traffic?.shares.map(({ cluster, percent }) => [cluster, Math.round(percent)]);
    assert.deepEqual(Object.fromEntries(shares ?? []), expected);
    return orders?.clusters.filter(({ ready }) => ready > 0).length === exporters.size;
  });
}

function expectProblem(cluster: RunningCluster, code: string, message: RegExp): Promise<void> {
  return eventually(`${cluster.id} reports ${code}`, async () =>
    (await status(cluster)).problems.some((each) => each.code === code && message.test(each.message)),
  );
}

test("kubefed/weights.yaml divides the traffic 2 to 1", async () => {
  exportOnlyFrom(east, west, north);
  using _policy = create(east, ...read("kubefed/weights"));
  await expectTraffic({ east: 67, west: 33 });
});

test("kubefed/zone-name.yaml uses the zone, then the region, then all clusters", async () => {
  using _policy = create(east, ...read("kubefed/zone-name"));
  for (const left of [[east, west, north], [west, north], [north]]) {
    exportOnlyFrom(...left);
    await expectTraffic({ [left[0]!.id]: 100 });
  }
});

test("kubefed/region-name.yaml uses the region, then all clusters", async () => {
  using _policy = create(east, ...read("kubefed/region-name"));
  exportOnlyFrom(east, west, north);
  await expectTraffic({ north: 100 });
  exportOnlyFrom(east, west);
  await expectTraffic({ east: 50, west: 50 });
});

test("kubefed/placement.yaml uses only the named and the labelled clusters", async () => {
  using _policy = create(east, ...read("kubefed/placement"));
  exportOnlyFrom(east, west, north);
  await expectTraffic({ west: 100 });
  exportOnlyFrom(east, north);
  await expectTraffic({});
  const member = east.api.storage.get(MEMBERS, { name: "north" })!;
  east.api.storage.update(MEMBERS, {
    ...member,
    metadata: { ...member.metadata, labels: { environment: "production" } },
  });
  await expectTraffic({ north: 100 });
});

test("karmada/propagation.yaml has a selector for every object of an installation", async () => {
  const { stdout } = await causeway(
    "manifests",
    "--admission-policy",
    "--image",
    "registry.example/causeway:1",
  );
  const selectors = read("karmada/propagation")
    .filter(({ kind }) => kind === "ClusterPropagationPolicy")
    .flatMap(({ spec }) => (spec as { resourceSelectors: Record<string, string>[] }).resourceSelectors);
  const unselected = parseManifests(stdout).filter(({ apiVersion, kind, metadata }) => {
    const fields: Record<string, unknown> = { apiVersion, kind, ...metadata };
    return !selectors.some((selector) =>
      Object.entries(selector).every(([key, value]) => fields[key] === value),
    );
  });
  assert.deepEqual(
    unselected.map(({ kind }) => kind),
    ["Namespace"],
  );
});

test("a service keeps its name and ClusterSet IP if its export ends before it starts in another cluster", async () => {
  exportOnlyFrom(north);
  await expectTraffic({ north: 100 });
  await eventually("the name resolves", async () => (await dig(east, ORDERS)).startsWith("10."));
  const address = await dig(east, ORDERS);
  const serviceUids = () => east.api.storage.list("services").map(({ metadata }) => metadata.uid);
  const first = serviceUids();
  exportOnlyFrom();
  await eventually(
    "the import is deleted",
    () => east.api.storage.get(IMPORTS, { namespace: "shop", name: "orders" }) === undefined,
  );
  exportOnlyFrom(west);
  await expectTraffic({ west: 100 });
  await eventually(`the name resolves to ${address}`, async () => (await dig(east, ORDERS)) === address);
  assert.deepEqual(new Set(first).difference(new Set(serviceUids())), new Set(), "no Service was replaced");
});

test("/status reports an EndpointSlice that Karmada has imported", async () => {
  const labels = { "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.karmada.io" };
  using _slice = create(east, {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { namespace: "shop", name: "imported-west-orders", labels },
    addressType: "IPv4",
  });
  await expectProblem(east, "OtherController", /shop\/imported-west-orders.*Karmada/);
});

test("a daemon with other settings", async (t) => {
  const property = (value: string) => ({ ...read("karmada/cluster-id")[0]!, spec: { value } });
  const id = create(north, property("north"));
  create(
    north,
    schemalessCrd("networking.istio.io/v1", "ServiceEntry", "serviceentries"),
    ...read("istio/rbac"),
  );
  const config = readFileSync(north.configFile, "utf8");
  writeFileSync(north.configFile, config.replace("clusterId: north", "istio: {serviceEntries: write}"));
  process.kill(north.daemon.pid!, "SIGTERM");

  await t.test("writes a ServiceEntry with the identity from istio/orders-export.yaml", async () => {
    exportOnlyFrom();
    using _export = create(east, ...read("istio/orders-export"));
    await eventually("north has the ServiceEntry", () => {
      const entry = north.api.storage.get("serviceentries.networking.istio.io", {
        namespace: "shop",
        name: "orders.clusterset",
      });
      return [ORDERS, '"locality":"eu/eu-a"', '"serviceAccount":"default"'].every((part) =>
        JSON.stringify(entry).includes(part),
      );
    });
  });

  await t.test("reports a change of the ClusterProperty that contains its id", async () => {
    assert.ok((await status(north)).problems.every(({ code }) => code !== "ClusterIdChanged"));
    id[Symbol.dispose]();
    await expectProblem(north, "ClusterIdChanged", /is missing/);
    create(north, property("south"));
    await expectProblem(north, "ClusterIdChanged", /"south".*restore the value "north"/);
  });
});
