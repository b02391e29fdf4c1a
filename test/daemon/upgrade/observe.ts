import assert from "node:assert/strict";
import { isIPv4 } from "node:net";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import type { KubeObject, ResourceName } from "../../../src/embedded-kubernetes/api/objects.ts";
import { eventually } from "../../support/eventually.ts";
import { type DemoClusters, verdictOf } from "../demo-clusters.ts";
import { IMPORTS, type ServiceImport, SLICES } from "../kinds.ts";

export interface Service extends KubeObject {
  readonly spec: { readonly clusterIPs?: readonly string[] };
}
export const SERVICES: ResourceName<Service> = "services";
export const CLUSTERS = ["east", "west", "north"];
const DERIVED = { labelSelector: "causeway.dev/managed-by=causeway" };
export const CART = { namespace: "shop", name: "cart" };

/** Name, uid and addresses of each ServiceImport and derived Service. */
export function addressesOf(
  imports: readonly ServiceImport[],
  services: readonly Service[],
): readonly string[] {
  const line = ({ kind, metadata }: KubeObject, ips: readonly string[] = []) =>
    [kind, metadata.namespace, metadata.name, metadata.uid, ...ips].join(" ");
  return [
    ...imports.map((each) => line(each, each.spec?.ips)),
    ...services.map((each) => line(each, each.spec.clusterIPs)),
  ].sort();
}

export function addressesIn({ api }: RunningCluster): readonly string[] {
  return addressesOf(api.storage.list(IMPORTS), api.storage.list(SERVICES, DERIVED));
}

/** The IPv4 addresses in the EndpointSlices that have some labels. */
export function endpointsIn({ api }: RunningCluster, labelSelector: string): readonly string[] {
  return api.storage
    .list(SLICES, { labelSelector })
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap(({ addresses }) => addresses)
    .filter((address) => isIPv4(address))
    .sort();
}

export async function allConnected(clusters: DemoClusters): Promise<void> {
  for (const id of CLUSTERS)
    for (const peer of CLUSTERS)
      if (peer !== id)
        await eventually(
          `${id} is connected to ${peer}`,
          async () => (await verdictOf(clusters.of(id), peer)) === "connected",
        );
}

/** The ready addresses of an import in east and in west, such as `1 + 5`. */
function inUse({ api }: RunningCluster, name: string): string {
  const slices = api.storage.list(SLICES, { namespace: "shop" });
  const imported = slices.find(
    ({ metadata }) =>
      metadata.labels?.["multicluster.kubernetes.io/service-name"] === name &&
      metadata.labels["kubernetes.io/service-name"]?.startsWith("derived-"),
  );
  const derived = imported?.metadata.labels?.["kubernetes.io/service-name"];
  const addresses = slices
    .filter(({ metadata }) => metadata.labels?.["kubernetes.io/service-name"] === derived)
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap(({ addresses, conditions }) => (conditions?.ready && isIPv4(addresses[0]!) ? addresses : []));
  return ["10.10.", "10.20."]
    .map((prefix) => addresses.filter((each) => each.startsWith(prefix)).length)
    .join(" + ");
}

export function expectInUse(cluster: RunningCluster, name: string, expected: string): Promise<void> {
  return eventually(async () => assert.equal(inUse(cluster, name), expected, name));
}
