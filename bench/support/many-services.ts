import { setTimeout as sleep } from "node:timers/promises";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { ENDPOINT_SLICES } from "../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { Draft, ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";

/** The functions of this file create and export many Services without pods. */

export const SLICES: ResourceName = "endpointslices.discovery.k8s.io";
export const IMPORTS: ResourceName = "serviceimports.multicluster.x-k8s.io";
const SERVICES: ResourceName = "services";
const EXPORTS: ResourceName = "serviceexports.multicluster.x-k8s.io";
const NAMESPACE = "shop";
const IMPORTED_WITHIN_MS = 3_600_000;

export function create(cluster: RunningCluster, resource: ResourceName, object: object): void {
  cluster.api.storage.create(resource, object as Draft);
}

export function createNamespace(cluster: RunningCluster, name: string): void {
  create(cluster, "namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name } });
}

/** Number of services whose endpoints are in the same /16 network. The next services use the next network. */
const PER_NETWORK = 2_000;

/**
 * Creates a Service without a selector, its EndpointSlice and its ServiceExport.
 * @param at index of the service, below 20,000
 */
export function exportOne(
  cluster: RunningCluster,
  at: number,
  endpoints: number,
  namespace = NAMESPACE,
): void {
  createService(cluster, at, endpoints, namespace);
  createExport(cluster, at, namespace);
}

export function createService(
  cluster: RunningCluster,
  at: number,
  endpoints: number,
  namespace = NAMESPACE,
): void {
  const name = nameOf(at);
  const metadata = { namespace, name };
  const network = Number(cluster.podCidrs[0]?.split(".")[1]) + Math.floor(at / PER_NETWORK);
  const place = at % PER_NETWORK;
  create(cluster, SERVICES, {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: { ports: [{ name: "http", port: 80 }] },
  });
  create(cluster, SLICES, {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
    endpoints: Array.from({ length: endpoints }, (_, endpoint) => ({
      addresses: [`10.${network}.${1 + (place >> 3)}.${1 + (place & 7) * 31 + endpoint}`],
      conditions: { ready: true },
      zone: "eu-a",
    })),
  });
}

export function createExport(cluster: RunningCluster, at: number, namespace = NAMESPACE): void {
  const metadata = { namespace, name: nameOf(at) };
  create(cluster, EXPORTS, { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceExport", metadata });
}

/** Makes the first endpoint of a service ready or unready. */
export function toggleOneEndpoint({ api }: RunningCluster, name: string, namespace = NAMESPACE): void {
  const slice = api.storage.get(ENDPOINT_SLICES, { namespace, name })!;
  const [first, ...others] = slice.endpoints!;
  const toggled = { ...first!, conditions: { ready: first!.conditions?.ready !== true } };
  api.storage.update(ENDPOINT_SLICES, { ...slice, endpoints: [toggled, ...others] });
}

/** Deletes the objects that {@link exportOne} created. */
export function unexportOne({ api }: RunningCluster, at: number, namespace = NAMESPACE): void {
  const key = { namespace, name: nameOf(at) };
  for (const resource of [EXPORTS, SLICES, SERVICES]) api.storage.delete(resource, key);
}

/** Number of imports that have an address. */
export function readyImports({ api }: RunningCluster): number {
  return api.storage
    .list(IMPORTS)
    .filter((each) => (each as { spec?: { ips?: readonly string[] } }).spec?.ips?.length === 1).length;
}

/**
 * Waits until this many imports have an address.
 * @param sinceMs start of the measurement, from `performance.now()`
 * @returns the time until half of them, and until all of them, had one
 */
export async function untilImported(
  cluster: RunningCluster,
  count: number,
  sinceMs: number,
): Promise<{ readonly halfMs: number; readonly allMs: number }> {
  const until = async (wanted: number) => {
    for (let ready = readyImports(cluster); ready < wanted; ready = readyImports(cluster)) {
      if (performance.now() - sinceMs > IMPORTED_WITHIN_MS)
        throw new Error(`only ${ready} of ${count} services are imported`);
      // Counting takes CPU time from the API servers in this process, so count less often if there are many imports.
      await sleep(Math.max(20, count / 20));
    }
    return performance.now() - sinceMs;
  };
  return { halfMs: await until(count / 2), allMs: await until(count) };
}

export function nameOf(at: number): string {
  return `many-${at}`;
}
