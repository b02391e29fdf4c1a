import { withoutDuplicates } from "../../model/duplicate-endpoints.ts";
import { Translations } from "../../model/network/translation.ts";
import { countPods, isPresent, isWorking } from "../../model/pods.ts";
import {
  type BackingPorts,
  type Conditions,
  type Endpoint,
  type ExternalAddresses,
  isDraining,
  type PodCount,
  type ServiceExportState,
  type ServiceRecord,
} from "../../model/record.ts";
import type { ClusterFacts } from "./cluster-facts.ts";

type Location = Pick<ClusterFacts, "network">;

/** Pod addresses are reachable only within their network. A cluster without a network name counts as reachable. */
export function isOtherNetwork(self: Location, { network }: Location): boolean {
  return self.network !== "" && network !== "" && self.network !== network;
}

/**
 * For a cluster in another network, replaces the pod endpoints by the external addresses of the Service. These addresses are
 * ready while at least one pod is ready. If `state.backingPods` is set, the endpoints were replaced already.
 *
 * A cluster with translated ranges is reached at its pods. Only an export that the ranges do not cover, such as pods with
 * `hostNetwork`, uses its external addresses. Without these it stays as it is, because the tunnel may have a route for it.
 */
export function withReachableEndpoints(
  state: ServiceExportState,
  self: Location,
  exporter: Location,
  translations: Translations = Translations.none,
): ServiceExportState {
  const { cluster, endpoints: pods, record, backingPods } = state;
  if (!isOtherNetwork(self, exporter) || backingPods !== undefined) return state;
  const { externalAddresses } = record;
  if (externalAddresses === undefined)
    return pods.length === 0 || translations.has(cluster) ? state : refuseAll(state, self, exporter);
  return translations.covers(cluster, pods) ? state : withExternalEndpoints(state, externalAddresses);
}

/** Replaces the pod endpoints by the external addresses, unless they were replaced already. */
export function withExternalEndpoints(
  state: ServiceExportState,
  externalAddresses: ExternalAddresses,
): ServiceExportState {
  const { endpoints: pods, record, backingPods } = state;
  if (backingPods !== undefined) return state;
  const reachable = { ...state, record: withFamiliesOf(externalAddresses, record) };
  if (pods.length === 0) return reachable;
  const { ports } = externalAddresses;
  const conditions = { ...joinConditions(pods), ...(areAllDown(pods) && { isNodeDown: true as const }) };
  const endpoints = externalAddresses.addresses.map(
    (address): Endpoint => ({ ...address, ...conditions, ports }),
  );
  const backingPorts = findBackingPorts(pods, externalAddresses);
  return {
    ...reachable,
    endpoints,
    backingPods: countBackingPods(pods),
    ...(backingPorts && { backingPorts }),
  };
}

/** @returns undefined if all pods have all ports */
function findBackingPorts(pods: readonly Endpoint[], { ports }: ExternalAddresses): BackingPorts | undefined {
  if (pods.every((pod) => pod.ports.length >= ports.length)) return undefined;
  const portsOf = (some: readonly Endpoint[]) => {
    const lists = new Set(some.map((pod) => pod.ports));
    const names = new Set([...lists].flat().map(({ name }) => name));
    return ports.filter(({ name }) => names.has(name));
  };
  return {
    present: portsOf(pods.filter(isPresent)),
    serving: portsOf(pods.filter((pod) => pod.ready || isDraining(pod))),
  };
}

/** Removes the IP families that have no external address. A ClusterSet IP of such a family would have no endpoints. */
function withFamiliesOf({ addresses }: ExternalAddresses, record: ServiceRecord): ServiceRecord {
  const ipFamilies = record.ipFamilies.filter((each) => addresses.some(({ family }) => family === each));
  return ipFamilies.length === record.ipFamilies.length ? record : { ...record, ipFamilies };
}

function refuseAll(state: ServiceExportState, self: Location, { network }: Location): ServiceExportState {
  const { endpoints, record } = state;
  const missing =
    record.type === "Headless"
      ? "a headless Service has no other addresses than its pods'"
      : "its Service has neither a load balancer nor node ports";
  const example = `${endpoints[0]?.address}: it is in network "${network}" and this cluster in "${self.network}", and ${missing}`;
  return { ...state, endpoints: [], refused: { count: endpoints.length, example } };
}

function joinConditions(pods: readonly Endpoint[]): Conditions {
  const ready = pods.some((pod) => pod.ready);
  return {
    ready,
    serving: pods.some(({ serving }) => serving),
    terminating: !ready && pods.some(isDraining),
  };
}

function areAllDown(pods: readonly Endpoint[]): boolean {
  return pods.some(({ isNodeDown }) => isNodeDown) && !pods.some(isWorking);
}

/** Pods on down nodes count as ready only if no other is. */
function countBackingPods(endpoints: readonly Endpoint[]): PodCount {
  const pods = withoutDuplicates(endpoints);
  return {
    ready: countPods(pods.filter(isWorking)) || countPods(pods.filter(({ ready }) => ready)),
    total: countPods(pods.filter(isPresent)),
  };
}
