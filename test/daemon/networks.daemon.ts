import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { ENDPOINT_SLICES, NODES, SERVICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import { eventually } from "../support/eventually.ts";
import { type DemoClusters, dig, exportService, openDemoClusters, patchMember } from "./demo-clusters.ts";
import { EXPORTS, IMPORTS } from "./kinds.ts";

const ORDERS = { namespace: "shop", name: "orders" };
const ORDERS_NAME = "orders.shop.svc.clusterset.local";

let clusters: DemoClusters;
let east: RunningCluster;
let north: RunningCluster;

before(async () => {
  clusters = await openDemoClusters([], {
    networks: { east: "lan", west: "lan", north: "elsewhere" },
    externalAddresses: { allowedRanges: ["192.0.2.128/25"], nodes: "InternalIP" },
  });
  [east, north] = [clusters.of("east"), clusters.of("north")];
});
after(() => clusters[Symbol.asyncDispose]());

/** Returns `address:port` of each ready endpoint of the service `orders` in a cluster's EndpointSlices. */
function reached({ api }: RunningCluster): string {
  const labelSelector = "multicluster.kubernetes.io/service-name=orders";
  const slices = api.storage.list(ENDPOINT_SLICES, { namespace: "shop", labelSelector });
  const found = slices.flatMap(({ endpoints, ports }) =>
    (endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready)
      .map(({ addresses }) => `${addresses[0]}:${ports?.[0]?.port}`),
  );
  return found.sort().join(" ");
}

test("a Service of another network is reached through its load balancer or node ports, or reports that both are missing", async () => {
  exportService(east, "orders");
  await eventually("west reaches the pods", () => reached(clusters.of("west")).startsWith("10.10."));
  await eventually("north reports what is missing", () => {
    const conditions = north.api.storage.get(IMPORTS, ORDERS)?.status?.conditions ?? [];
    return conditions.some(
      ({ status, message }) => status === "False" && /load balancer or node ports/.test(message ?? ""),
    );
  });
  assert.match(await dig(north, ORDERS_NAME), /^10\.103\./, "the name still has its address");

  for (const { metadata, status } of east.api.storage.list(NODES)) {
    const addresses = [{ type: "ExternalIP", address: "203.0.113.1" }, ...(status?.addresses ?? [])];
    east.api.storage.patchStatus(NODES, metadata, { status: { addresses } });
  }
  east.api.storage.patch(SERVICES, ORDERS, { spec: { type: "LoadBalancer" } });
  const nodePort = east.api.storage.get(SERVICES, ORDERS)?.spec.ports?.[0]?.nodePort;
  await eventually(
    "north uses the node ports, at the internal addresses as configured",
    () => reached(north) === `172.18.1.1:${nodePort} 172.18.1.2:${nodePort}`,
  );

  const loadBalancer = { ingress: [{ ip: "192.0.2.1", ipMode: "VIP" }] };
  east.api.storage.patchStatus(SERVICES, ORDERS, { status: { loadBalancer } });
  await eventually("north uses the load balancer", () => reached(north) === "192.0.2.1:80");
  const explained = await fetch(`http://${DEMO_HOST}:${north.ports.http}/explain/shop/orders`, {
    headers: { accept: "text/plain" },
  });
  assert.match(await explained.text(), /through the load balancer of its Service/);
  assert.match(reached(clusters.of("west")), /^10\.10\./, "in the same network nothing changed");

  const grant = (range: string) => patchMember(north, "east", { grants: { addresses: [range] } });
  await grant("198.51.100.0/24");
  await eventually("a load balancer that was not granted is not used", () => reached(north) === "");
  await grant("192.0.2.0/24");
  await eventually(
    "grants apply to the external addresses, not to the pods behind them",
    () => reached(north) === "192.0.2.1:80",
  );
});

test("an annotation replaces the load balancer, within the ranges of the exporter and the grants of the importer", async () => {
  const annotate = (addresses: string | null) =>
    east.api.storage.patch(EXPORTS, ORDERS, {
      metadata: {
        annotations: {
          "causeway.dev/external-addresses": addresses,
          "causeway.dev/external-ports": addresses && "80=8443",
        },
      },
    });
  annotate("192.0.2.200");
  await eventually("north uses the address and its port", () => reached(north) === "192.0.2.200:8443");
  assert.match(reached(clusters.of("west")), /^10\.10\./, "in the same network nothing changed");

  annotate("192.0.2.2");
  await eventually("the export reports an address outside the allowed ranges", () => {
    const conditions = east.api.storage.get(EXPORTS, ORDERS)?.status?.conditions ?? [];
    return conditions.some(({ message = "" }) => /is ignored: .* 192\.0\.2\.2 .*allowedRanges/.test(message));
  });
  await eventually("north uses the load balancer again", () => reached(north) === "192.0.2.1:80");

  await patchMember(north, "east", { grants: { addresses: ["192.0.2.0/25"] } });
  annotate("192.0.2.200");
  await eventually("an address that was not granted is not used", () => reached(north) === "");
  annotate(null);
  await eventually("the load balancer returns", () => reached(north) === "192.0.2.1:80");
});
