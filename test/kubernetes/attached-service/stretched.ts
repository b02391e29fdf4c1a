/** A StatefulSet whose pods run in three clusters, and its attached Services in east. */
import type { ClusterId } from "../../../src/model/names.ts";
import type { Endpoint, ServiceRecord } from "../../../src/model/record.ts";
import type { JsonObject } from "../../../src/text/json.ts";
import { makeEndpoint, makeState, NORTH, WEST } from "../../resolve/builders.ts";
import { readDnsRecords } from "../cluster-dns.ts";
import { CRDS, crd, EXPORTS, MEMBERS, POLICIES, SLICES, selectedPods, World } from "../world.ts";

export const ATTACH = { "causeway.dev/attach": "cart" };
export const LOCAL_FIRST = { ...ATTACH, "causeway.dev/attach-mode": "local-first" };
export const ALL_PODS = { ...ATTACH, "causeway.dev/attach-mode": "all-pods" };
export const [OWN, IN_WEST, IN_NORTH] = ["10.1.0.1", "10.2.0.1", "10.3.0.1"];
export const NOT_READY = { ready: false, serving: false };
/** Long enough for the check of slices, and for the report of a contested name. */
const REPORTED_MS = 20_000;

export function pod(hostname: string, address: string, more: Partial<Endpoint> = {}): Endpoint {
  return makeEndpoint(address, { hostname, ...more });
}

/** West has the oldest export. */
export function exportFrom(
  world: World,
  cluster: ClusterId,
  pods: readonly Endpoint[],
  record: Partial<ServiceRecord> = {},
): void {
  world.setExport(
    makeState(cluster, { type: "Headless", exportedAtMs: cluster === WEST ? 1 : 2, ...record }, pods),
  );
}

export function setOwnPods(world: World, ...pods: readonly Endpoint[]): void {
  const endpoints = pods.map(({ address, hostname, ready, serving, terminating }) => ({
    addresses: [address],
    conditions: { ready, serving, terminating },
    ...(hostname && { hostname }),
  }));
  world.api.put(SLICES, { ...selectedPods("cart", []), endpoints });
}

export function putService(
  world: World,
  annotations: JsonObject,
  spec: JsonObject = {},
  name = "cart",
): void {
  const ports = [{ name: "http", protocol: "TCP", port: 80, targetPort: 8080 }];
  world.api.put("services", {
    metadata: { namespace: "shop", name, annotations },
    spec: { clusterIP: "None", ipFamilies: ["IPv4"], selector: { app: name }, ports, ...spec },
  });
}

/** East exports a headless Service with the pod db-0. West has db-1, and north db-2. */
export async function stretched(annotations: JsonObject, spec: JsonObject = {}): Promise<World> {
  const world = await World.begun((api) => {
    api.put(CRDS, crd(POLICIES));
    for (const name of [WEST, NORTH]) api.put(MEMBERS, { metadata: { name } });
  });
  exportFrom(world, WEST, [pod("db-1", IN_WEST)]);
  exportFrom(world, NORTH, [pod("db-2", IN_NORTH)]);
  putService(world, annotations, spec);
  setOwnPods(world, pod("db-0", OWN));
  world.api.put(EXPORTS, { metadata: { namespace: "shop", name: "cart" }, spec: {} });
  await world.settle();
  return world;
}

export const ALL_NAMES = [`db-0 ${OWN}`, `db-1 ${IN_WEST}`, `db-2 ${IN_NORTH}`];

/** Waits for the writes, and returns each answered address with its host name. */
export async function recordsOf(world: World, name = "cart"): Promise<readonly string[]> {
  await world.settle();
  return readDnsRecords(world.api, name).map(({ hostname, address }) => `${hostname} ${address}`.trim());
}

export async function problemsOf(world: World): Promise<string> {
  await world.settle(REPORTED_MS);
  return world.kubernetes.reports
    .warnings()
    .map(({ reason, message }) => `${reason}: ${message}`)
    .join("\n");
}

export const WITH_CLUSTER_IP = { clusterIP: "" };
