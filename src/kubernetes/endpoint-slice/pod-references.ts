/**
 * Linkerd identifies an endpoint by the Pod in its `targetRef`, or by its address if it has no `targetRef`. But when an endpoint is
 * removed, Linkerd sends only the address to its proxies. So if two slices list one address with different `targetRef`s and one slice
 * drops it, running clients lose the address permanently (linkerd2, controller/api/destination/watcher/port_publisher.go).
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
 * Delay between a change of an exported Service's pods and a fallback reconcile. Usually the export changes too, which triggers a
 * reconcile sooner. The fallback is needed if a new pod reuses the address of an old pod, because the export then stays the same.
 */
export const CHANGED_PODS_DELAY_MS = 1_000;

/** Returns the Service that owns a slice, if an update has changed which ready Pods the slice lists. */
export function serviceWithChangedPods(
  next: EndpointSliceObject | undefined,
  previous: EndpointSliceObject | undefined,
): ServiceName | undefined {
  if (next?.readyPods === undefined || next.readyPods === previous?.readyPods) return undefined;
  const owner = ownerOf(next);
  return owner.kind === "service" && isServiceName(owner.key) ? owner.key : undefined;
}

/** The Service whose slices Causeway is writing: one that it created for an import (derived), or a user's own (attached). */
interface LocalService {
  readonly cluster: ClusterId;
  readonly namespace: string;
  /** The existing slices that list this Service's local endpoints. */
  readonly written: readonly EndpointSliceObject[];
}

/**
 * Adds a Pod reference to each local endpoint, as Kubernetes does in its own slices. Linkerd also needs the reference for mutual TLS.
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
 * Returns a map from address and port ({@link socketOf}) to Pod name. Names come from `exported`. A plan can still list an endpoint that
 * `exported` has already dropped, so `written` is the fallback.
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

/** Returns the key that identifies a Pod. The key includes the port, because `hostNetwork` Pods on one node share an address. */
function socketOf(address: string, { protocol, port }: EndpointPort): string {
  return `${address} ${protocol}/${port}`;
}

/**
 * Temporarily hides a changed endpoint from Linkerd, because Linkerd cannot apply these two changes in a single write:
 * - An address now belongs to another Pod. Linkerd would lose the address.
 * - A Pod now has another address or port. Linkerd would keep using the old one.
 * The endpoint stays hidden until no slice has the old entry. To hide it, its `targetRef` names a Pod that does not exist. This does not
 * affect kube-proxy, which ignores `targetRef`.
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

/** Whether Causeway's slices list a Pod with an outdated address or port, compared with the slices of the exported Service. */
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
  /** Linkerd's key for the entry: the port name, the IP family and the Pod name. Equal to `backend` if the endpoint names no Pod. */
  readonly id: string;
  /** The destination of the traffic: the port name, the address and the port number. */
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
