import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEPLOYMENTS, NAMESPACES, SERVICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { eventually } from "../support/eventually.ts";
import {
  type DemoClusters,
  dig,
  exportService,
  openDemoClusters,
  status,
  unexportService,
  verdictOf,
} from "./demo-clusters.ts";
import { CRDS, EVENTS, EXPORTS, IMPORTS, type ServiceImport, SLICES } from "./kinds.ts";

const CART = "cart.shop.svc.clusterset.local";
const ORDERS = "orders.shop.svc.clusterset.local";
const DB = "db.shop.svc.clusterset.local";
const NXDOMAIN = "rcode 3";
const NODATA = "rcode 0";

describe("three daemons", () => {
  let clusters: DemoClusters;
  let east: RunningCluster;
  let west: RunningCluster;
  let north: RunningCluster;

  before(async () => {
    clusters = await openDemoClusters();
    [east, west, north] = ["east", "west", "north"].map((id) => clusters.of(id)) as [
      RunningCluster,
      RunningCluster,
      RunningCluster,
    ];
    await eventually(
      "cart of east and west is imported in north",
      () => exportersOf("cart", north) === "east west",
    );
  });
  after(() => clusters[Symbol.asyncDispose]());

  function importOf(name: string, { api }: RunningCluster): ServiceImport | undefined {
    return api.storage.get(IMPORTS, { namespace: "shop", name });
  }
  function exportersOf(name: string, cluster: RunningCluster): string {
    return (importOf(name, cluster)?.status?.clusters ?? []).map((each) => each.cluster).join(" ");
  }
  function ipsOf(name: string, cluster: RunningCluster): readonly string[] {
    return importOf(name, cluster)?.spec?.ips ?? [];
  }
  function conditionOf(name: string, type: string, { api }: RunningCluster): string {
    const found = api.storage.get(EXPORTS, { namespace: "shop", name })?.status?.conditions;
    const condition = found?.find((each) => each.type === type);
    return `${condition?.status} ${condition?.reason}`;
  }
  /** `address ready` of each endpoint in a cluster's EndpointSlices for a service. */
  function endpointsOf(name: string, source: string, { api }: RunningCluster): readonly string[] {
    const labels = `multicluster.kubernetes.io/service-name=${name},multicluster.kubernetes.io/source-cluster=${source}`;
    const slices = api.storage.list(SLICES, { namespace: "shop", labelSelector: labels });
    return slices
      .flatMap(({ endpoints }) =>
        (endpoints ?? []).map((each) => `${each.addresses[0]} ${each.conditions?.ready}`),
      )
      .sort();
  }

  test("an export in one cluster can be resolved in the others until it is deleted", async () => {
    assert.equal(await dig(north, ORDERS), NXDOMAIN);
    exportService(east, "orders");
    await eventually(
      "orders answers in north",
      async () => (await dig(north, ORDERS)) === ipsOf("orders", north)[0],
    );
    const [v4 = "", v6 = ""] = ipsOf("orders", north);
    assert.match(v4, /^10\.103\./);
    assert.equal(await dig(north, ORDERS, "AAAA", "tcp"), v6);
    assert.equal(await dig(north, `_http._tcp.${ORDERS}`, "SRV"), `80 ${ORDERS}`);
    assert.equal(await dig(north, ORDERS, "TXT"), NODATA);
    await eventually("the export is Valid", () => conditionOf("orders", "Valid", east) === "True Valid");
    await eventually("the export is Ready", () => conditionOf("orders", "Ready", east) === "True Exported");
    await eventually("orders has addresses in east", () => ipsOf("orders", east).length > 0);
    assert.notDeepEqual(
      ipsOf("orders", east),
      ipsOf("orders", north),
      "each cluster has addresses of its own",
    );

    unexportService(east, "orders");
    await eventually("orders answers NXDOMAIN in north", async () => (await dig(north, ORDERS)) === NXDOMAIN);
    await eventually("the import is gone in all", () =>
      [east, west, north].every((cluster) => importOf("orders", cluster) === undefined),
    );
  });

  test("a service of two clusters has the ready endpoints of both", async () => {
    const address = await dig(north, CART);
    assert.equal(endpointsOf("cart", "east", north).length, 4);
    east.api.storage.patch(DEPLOYMENTS, { namespace: "shop", name: "cart" }, { spec: { replicas: 0 } });
    await eventually(
      "east's endpoints are gone in north",
      () => endpointsOf("cart", "east", north).length === 0,
    );
    assert.equal(endpointsOf("cart", "west", north).length, 4);
    assert.equal(await dig(north, CART), address);
    assert.equal(exportersOf("cart", north), "east west", "a cluster without endpoints still exports");
    east.api.storage.patch(DEPLOYMENTS, { namespace: "shop", name: "cart" }, { spec: { replicas: 2 } });
    await eventually("east's endpoints are back", () => endpointsOf("cart", "east", north).length === 4);
  });

  test("a headless service of two clusters answers with the pods of both, also by cluster and pod name", async () => {
    exportService(east, "db");
    exportService(west, "db");
    await eventually("four pods answer in east", async () => (await dig(east, DB)).split(" ").length === 4);
    await eventually("the ServiceImport is headless", () => importOf("db", east)?.spec?.type === "Headless");
    const own = await dig(east, `db-0.east.${DB}`);
    const others = await dig(east, `db-0.west.${DB}`);
    assert.match(own, /^10\.10\./);
    assert.match(others, /^10\.20\./);
    assert.equal(
      await dig(east, `west.${DB}`),
      NODATA,
      "the name of a cluster has no addresses, although names below it exist",
    );
    assert.equal((await dig(east, `_redis._tcp.${DB}`, "SRV")).split("6379").length, 5);
    await eventually(
      "west resolves the name of its own pod",
      async () => (await dig(west, `db-0.west.${DB}`)) === others,
    );
    // The cluster north has no db pods of its own.
    await eventually(
      "north answers with the pods of both clusters",
      async () => (await dig(north, DB)).split(" ").length === 4,
    );
    unexportService(east, "db");
    unexportService(west, "db");
    await eventually("db answers NXDOMAIN", async () => (await dig(north, DB)) === NXDOMAIN);
  });

  test("derived objects are restored after a manual change or deletion, with the same address", async () => {
    const ips = ipsOf("cart", north);
    const { storage } = north.api;
    const isWhole = () =>
      String(ipsOf("cart", north)) === String(ips) &&
      importOf("cart", north)?.spec?.ports[0]?.port === 80 &&
      endpointsOf("cart", "west", north).length === 4;
    const derived = storage
      .list(SERVICES, { namespace: "shop", labelSelector: "causeway.dev/managed-by=causeway" })
      .map(({ metadata }) => metadata)[0];
    assert(derived !== undefined);
    storage.patch(
      IMPORTS,
      { namespace: "shop", name: "cart" },
      { spec: { ports: [{ port: 81 }], ips: ["10.9.9.9"] } },
    );
    await eventually("the import's spec is right again", isWhole);
    storage.delete(IMPORTS, { namespace: "shop", name: "cart" });
    await eventually("the import is back", isWhole);
    storage.delete(SERVICES, derived);
    await eventually("the derived Service is back", () => {
      const service = storage.get(SERVICES, derived) as {
        readonly spec?: { readonly clusterIPs?: readonly string[] };
      };
      return String(service?.spec?.clusterIPs) === String(ips) && isWhole();
    });
    const slice = storage.list(SLICES, {
      namespace: "shop",
      labelSelector: "multicluster.kubernetes.io/source-cluster=west",
    })[0];
    assert(slice !== undefined);
    storage.delete(SLICES, slice.metadata);
    await eventually("the slice is back", isWhole);
    assert.equal(await dig(north, CART), ips[0]);
  });

  test("addresses stay when a CRD is deleted and created again", async () => {
    await eventually("cart has addresses in west", () => ipsOf("cart", west).length > 0);
    const ips = ipsOf("cart", west);
    const { storage } = west.api;
    for (const name of ["serviceimports.multicluster.x-k8s.io", "serviceexports.multicluster.x-k8s.io"]) {
      const { metadata, ...crd } = storage.get(CRDS, { name }) ?? assert.fail(name);
      storage.delete(CRDS, { name });
      await eventually(`${name} is gone`, () => storage.get(CRDS, { name }) === undefined);
      assert.equal(await dig(west, CART), ips[0]);
      storage.create(CRDS, { ...crd, metadata: { name, annotations: metadata.annotations ?? {} } });
    }
    await eventually("the import has the same addresses", () => String(ipsOf("cart", west)) === String(ips));
    // Services stay exported after the CRD is deleted, so that there is time to apply their ServiceExports again.
    assert.equal(exportersOf("cart", north), "east west");
    exportService(west, "cart");
    await eventually(
      "the ServiceExport is Ready again",
      () => conditionOf("cart", "Ready", west) === "True Exported",
    );
    assert.equal(await dig(west, CART), ips[0]);
  });

  test("invalid objects are reported in their status and affect nothing else", async () => {
    const { storage } = east.api;
    const before = await dig(north, CART);
    storage.create(SERVICES, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace: "shop", name: "outside" },
      spec: { type: "ExternalName", externalName: "example.com" },
    } as Parameters<typeof storage.create>[1]);
    exportService(east, "outside");
    exportService(east, "nobody");
    await eventually(
      "an ExternalName is refused",
      () => conditionOf("outside", "Valid", east) === "False InvalidServiceType",
    );
    await eventually(
      "the missing Service is reported",
      () => conditionOf("nobody", "Valid", east) === "False NoService",
    );

    storage.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "lonely" } });
    storage.create(SERVICES, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace: "lonely", name: "web" },
      spec: { ports: [{ port: 80 }], selector: { app: "web" } },
    } as Parameters<typeof storage.create>[1]);
    exportService(east, "web", "lonely");
    await eventually("a missing namespace is a problem of north", async () =>
      (await status(north)).problems.some(
        ({ code, object }) => code === "NamespaceMissing" && object === "lonely/web",
      ),
    );
    assert.equal(await dig(north, "web.lonely.svc.clusterset.local"), NXDOMAIN);
    north.api.storage.create(NAMESPACES, {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: "lonely" },
    });
    await eventually("once it exists the service is imported", async () =>
      (await dig(north, "web.lonely.svc.clusterset.local")).startsWith("10.103."),
    );
    for (const name of ["outside", "nobody"]) unexportService(east, name);
    unexportService(east, "web", "lonely");
    assert.equal(await dig(north, CART), before);
  });

  test("a ServiceImport of another controller stays unchanged and is reported", async () => {
    const { storage } = north.api;
    const theirs = storage.create(IMPORTS, {
      apiVersion: "multicluster.x-k8s.io/v1beta1",
      kind: "ServiceImport",
      metadata: { namespace: "shop", name: "orders" },
      spec: { type: "ClusterSetIP", ports: [{ port: 1 }], ips: ["192.0.2.1"] },
    });
    exportService(east, "orders");
    await eventually("an Event reports the conflict", () =>
      storage
        .list(EVENTS, { namespace: "shop" })
        .some(({ reason, involvedObject }) => reason === "NameConflict" && involvedObject?.name === "orders"),
    );
    assert.deepEqual(importOf("orders", north)?.spec, theirs.spec);
    storage.delete(IMPORTS, { namespace: "shop", name: "orders" });
    await eventually(
      "Causeway creates its ServiceImport after the other one is deleted",
      () => ipsOf("orders", north).length === 2,
    );
    unexportService(east, "orders");
    await eventually("orders is gone", () => importOf("orders", north) === undefined);
  });

  test("additions and removals are written after a failure of the API server", async () => {
    exportService(east, "orders");
    await eventually("orders is imported in north", () => ipsOf("orders", north).length === 2);
    await north.api.faults.down();
    unexportService(east, "orders");
    exportService(east, "db");
    east.api.storage.patch(DEPLOYMENTS, { namespace: "shop", name: "cart" }, { spec: { replicas: 3 } });
    await eventually(
      "north answers DNS with the records of its peers during the failure",
      async () => (await dig(north, DB)) !== NXDOMAIN && (await dig(north, ORDERS)) === NXDOMAIN,
    );
    await eventually("it reports the problem", async () =>
      (await status(north)).problems.some(({ code }) => code === "ApiUnavailable"),
    );
    assert.equal(await verdictOf(east, "north"), "connected", "an API's outage is not its cluster's death");
    await north.api.faults.up();
    await eventually(
      "the objects are right",
      () =>
        importOf("orders", north) === undefined &&
        importOf("db", north)?.spec?.type === "Headless" &&
        endpointsOf("cart", "east", north).length === 6,
    );
    unexportService(east, "db");
    east.api.storage.patch(DEPLOYMENTS, { namespace: "shop", name: "cart" }, { spec: { replicas: 2 } });
    await eventually(
      "later changes are written, too",
      () => importOf("db", north) === undefined && endpointsOf("cart", "east", north).length === 4,
    );
  });
});
