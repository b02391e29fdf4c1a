/**
 * Linkerd identifies an endpoint by the Pod in its `targetRef`, or by its address if it has none. But it sends its proxies only the
 * address of a removed endpoint. So if two slices identify one address in different ways and one of them drops it, running clients
 * lose the address permanently (linkerd2, controller/api/destination/watcher/port_publisher.go).
 */

import { type ClusterId, isServiceName, type ServiceName } from "../../model/names.ts";
import type { EndpointPort } from "../../model/record.ts";
import type { PlannedEndpoint, SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import { isOfSelectedPods, ownerOf } from "../informer/slice-owner.ts";
import { addressKey, reachedIn } from "../objects/reached-endpoints.ts";
import { readyPodsIn } from "../objects/ready-pods.ts";
import { NO_POD_NAME } from "../objects/slice-content.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { isRead } from "./endpoint-moves.ts";

/**
 * Delay of the reconcile after the pods of an exported Service have changed. The export does not change if a new pod has the address
 * of an old one. Every other change reaches the controllers through the export, before this delay ends.
 */
export const CHANGED_PODS_DELAY_MS = 1_000;

/** Returns the Service of a changed slice, if the slice now names other pods. */
export function serviceWithChangedPods(
  next: EndpointSliceObject | undefined,
  previous: EndpointSliceObject | undefined,
): ServiceName | undefined {
  if (next?.readyPods === undefined || next.readyPods === previous?.readyPods) return undefined;
  const owner = ownerOf(next);
  return owner.kind === "service" && isServiceName(owner.key) ? owner.key : undefined;
}

/** The derived or attached Service whose slices are being written. */
interface LocalService {
  /** The id of this cluster. */
  readonly cluster: ClusterId;
  readonly namespace: string;
  /** The existing slices that list its local endpoints. */
  readonly written: readonly EndpointSliceObject[];
}

/**
 * Adds the Pod to each local endpoint, as Kubernetes does in its own slices. Linkerd also needs the Pod for mutual TLS.
 * @param exported the slices of the exported Service
 */
export function withPodReferences(
  plans: readonly SlicePlan[],
  { cluster, namespace, written }: LocalService,
  exported: readonly EndpointSliceObject[],
): readonly SlicePlan[] {
  const names = findPodNames(written, exported);
  return mapLocalEndpoints(plans, cluster, (planned, { ports }) => {
    const { address } = planned.endpoint;
    const name = ports.map((port) => names.get(socketOf(address, port))).find((each) => each !== undefined);
    return name === undefined ? planned : { ...planned, pod: { namespace, name } };
  });
}

/**
 * Returns the Pod names by {@link socketOf}. An endpoint keeps its written name while the exported Service names no pod for it,
 * because the plans can be older than the slices of that Service.
 */
function findPodNames(
  written: readonly EndpointSliceObject[],
  exported: readonly EndpointSliceObject[],
): ReadonlyMap<string, string> {
  const names = new Map(written.flatMap(listPodNames));
  for (const { endpoints } of exported.filter((slice) => !isOfSelectedPods(slice)))
    for (const { address, ports } of endpoints)
      for (const port of ports) names.delete(socketOf(address, port));
  for (const [socket, name] of exported.filter(isOfSelectedPods).flatMap(listPodNames))
    names.set(socket, name);
  return names;
}

function listPodNames(slice: EndpointSliceObject): readonly (readonly [socket: string, name: string])[] {
  return [...readyPodsIn(slice)]
    .filter(([, name]) => name !== NO_POD_NAME)
    .flatMap(([address, name]) => portsOf(slice).map((port) => [socketOf(address, port), name] as const));
}

/** Pods with `hostNetwork` on one node share an address, and differ only in their ports. */
function socketOf(address: string, { protocol, port }: EndpointPort): string {
  return `${address} ${protocol}/${port}`;
}

/**
 * Hides a ready endpoint from Linkerd while an existing slice has its address with another Pod, or its Pod with another address or
 * port. If both changed in one write, Linkerd would lose the address in the first case, and keep the old one in the second.
 * A hidden endpoint names a Pod that does not exist, which makes no difference to kube-proxy.
 * @returns the same array if no endpoint is hidden
 */
export function withChangedPodsHidden(
  plans: readonly SlicePlan[],
  { cluster, namespace, written }: LocalService,
): readonly SlicePlan[] {
  const local = plans.filter((plan) => isLocal(plan, cluster));
  const hasPods = ({ endpoints }: SlicePlan) => endpoints.some(({ pod }) => pod !== undefined);
  if (written.every(({ readyPods }) => readyPods === undefined) && !local.some(hasPods)) return plans;
  const planned = local.flatMap((plan) => plan.endpoints.flatMap((each) => plannedEntries(each, plan)));
  const staying = new Set(planned.map(keyOf));
  const outdated = new Set(
    written
      .flatMap(writtenEntries)
      .filter((entry) => entry.pod !== NO_POD_NAME && !staying.has(keyOf(entry)))
      .flatMap(({ id, backend }) => [id, backend]),
  );
  const isChanged = ({ id, backend }: Entry) => outdated.has(id) || outdated.has(backend);
  if (!planned.some(isChanged)) return plans;
  return mapLocalEndpoints(plans, cluster, (each, plan) =>
    plannedEntries(each, plan).some(isChanged) ? { ...each, pod: { namespace, name: NO_POD_NAME } } : each,
  );
}

/** Whether Causeway's slices and those of Kubernetes name the same Pod for each endpoint that is ready in both. */
export function haveSamePods(
  imported: readonly EndpointSliceObject[],
  builtIn: readonly EndpointSliceObject[],
): boolean {
  const entries = imported.flatMap(writtenEntries);
  const backends = new Set(entries.map(({ backend }) => backend));
  const named = new Set(entries.filter(({ pod }) => pod !== undefined).map(keyOf));
  return builtIn
    .flatMap(writtenEntries)
    .every((each) => !backends.has(each.backend) || named.has(keyOf(each)));
}

/** Whether Causeway's slices still have an old address or port of a Pod that the slices of the exported Service list. */
export function hasMovedPods(
  imported: readonly EndpointSliceObject[],
  exported: readonly EndpointSliceObject[],
): boolean {
  const backends = new Map(exported.flatMap(writtenEntries).map(({ id, backend }) => [id, backend]));
  return imported
    .flatMap(writtenEntries)
    .some(({ id, backend }) => (backends.get(id) ?? backend) !== backend);
}

/** What Linkerd stores for one port of a ready endpoint. */
interface Entry {
  /** The port's name with the Pod and the IP family. Equal to `backend` if the endpoint names no Pod. */
  readonly id: string;
  /** The port's name with the address and the port's number. */
  readonly backend: string;
  readonly pod: string | undefined;
}

function keyOf({ id, backend }: Entry): string {
  return `${id} ${backend}`;
}

function plannedEntries({ endpoint, ready, pod }: PlannedEndpoint, plan: SlicePlan): readonly Entry[] {
  return ready ? entriesOf(plan.addressType, addressKey(endpoint.address), plan.ports, pod?.name) : [];
}

function writtenEntries(slice: EndpointSliceObject): readonly Entry[] {
  if (!isRead(slice.meta.labels)) return [];
  const pods = new Map(Array.from(readyPodsIn(slice), ([address, name]) => [addressKey(address), name]));
  return [...reachedIn(slice)].flatMap(([address, isReady]) =>
    isReady ? entriesOf(slice.addressType, address, portsOf(slice), pods.get(address)) : [],
  );
}

/** @param address the result of {@link addressKey} */
function entriesOf(
  family: string,
  address: number,
  ports: readonly EndpointPort[],
  pod: string | undefined,
): readonly Entry[] {
  return ports.map(({ name, port }) => {
    const backend = `${name} ${address}:${port}`;
    return { id: pod === undefined ? backend : `${name} ${family} ${pod}`, backend, pod };
  });
}

function portsOf({ reachedPorts, ports }: EndpointSliceObject): readonly EndpointPort[] {
  return reachedPorts ?? ports;
}

function isLocal(plan: SlicePlan, cluster: ClusterId): boolean {
  return plan.cluster === cluster && isRead(plan.labels);
}

function mapLocalEndpoints(
  plans: readonly SlicePlan[],
  cluster: ClusterId,
  change: (endpoint: PlannedEndpoint, plan: SlicePlan) => PlannedEndpoint,
): readonly SlicePlan[] {
  return plans.map((plan) =>
    isLocal(plan, cluster) ? { ...plan, endpoints: plan.endpoints.map((each) => change(each, plan)) } : plan,
  );
}
