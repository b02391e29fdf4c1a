import type { TrafficRestriction } from "./member.ts";
import { byText, type ClusterId, type ServiceName } from "./names.ts";
import type { Address } from "./network/address.ts";
import type { Promotion, TermClaim } from "./term.ts";

export type ServiceType = "ClusterSetIP" | "Headless";
export type IpFamily = "IPv4" | "IPv6";
export type Protocol = "TCP" | "UDP" | "SCTP";

/** A port of a ServiceImport, without targetPort and nodePort (KEP-1645, Service Port). */
export interface Port {
  /** Can be empty if the Service has a single port. */
  readonly name: string;
  readonly protocol: Protocol;
  readonly port: number;
  readonly appProtocol?: string;
}

/** A port on which an endpoint listens. Name and protocol identify the {@link Port} that it belongs to. */
export type EndpointPort = Port;

/** An endpoint of an EndpointSlice. Several endpoints can have the same address and different ports. */
export interface Endpoint {
  readonly family: IpFamily;
  /** In canonical form (RFC 5952 for IPv6). */
  readonly address: string;
  readonly hostname?: string;
  readonly zone?: string;
  /** Name of a node in the cluster that exports the service. */
  readonly node?: string;
  readonly ready: boolean;
  readonly serving: boolean;
  readonly terminating: boolean;
  /** Kubernetes reports the endpoint as ready, but its node has stopped responding to the exporting daemon: see `NodeCheck`. */
  readonly isNodeDown?: true;
  /** Usually the same array for all endpoints of an EndpointSlice. Equal lists can still be different arrays. */
  readonly ports: readonly EndpointPort[];
}

export type Conditions = Pick<Endpoint, "ready" | "serving" | "terminating">;

/** Whether an endpoint terminates and still serves. kube-proxy uses such endpoints if none is ready (KEP-1669). */
export function isDraining({ ready, serving, terminating }: Conditions): boolean {
  return !ready && serving && terminating;
}

/** Addresses of a Service for clients in other networks, which cannot reach its pods. */
export interface ExternalAddresses {
  readonly kind: "LoadBalancer" | "NodePort";
  /** One or more, sorted, without duplicates. */
  readonly addresses: readonly Address[];
  /** The ports of the Service, with the port numbers at these addresses. */
  readonly ports: readonly EndpointPort[];
}

/** Placeholder for an `exportedAtMs` that could not be restored from the Kubernetes API. It is later than all real times. */
export const UNKNOWN_AGE_MS = Number.MAX_SAFE_INTEGER;

/** An exported service without its endpoints. */
export interface ServiceRecord {
  readonly service: ServiceName;
  readonly type: ServiceType;
  /** creationTimestamp of the ServiceExport, as the exporting cluster reports it. */
  readonly exportedAtMs: number;
  /** In the order of the Service. Can be empty for a headless Service. */
  readonly ports: readonly Port[];
  readonly sessionAffinity: "None" | "ClientIP";
  /** Only with `ClientIP`: 1 to 86400. */
  readonly sessionAffinityTimeoutSeconds?: number;
  readonly internalTrafficPolicy: "Cluster" | "Local";
  /** The value in the Service. `PreferClose` is not replaced by its new name `PreferSameZone`. */
  readonly trafficDistribution?: string;
  /** In the order of the Service. */
  readonly ipFamilies: readonly IpFamily[];
  /** `spec.exportedLabels` and `spec.exportedAnnotations` of the ServiceExport without `causeway.dev/` keys, sorted by key. */
  readonly labels: readonly (readonly [string, string])[];
  readonly annotations: readonly (readonly [string, string])[];
  /** Absent: only clients in the same network can reach the service. */
  readonly externalAddresses?: ExternalAddresses;
  /** Some endpoints are VMs, managed databases or pods with `hostNetwork`. They are no evidence about the pod network. */
  readonly isOutsidePodNetwork?: true;
  /** The Service has `publishNotReadyAddresses`, so no check may leave out its endpoints. */
  readonly publishesNotReady?: true;
  /** The owner of the export has turned the handshakes of the health check off. `publishesNotReady` is then absent. */
  readonly forbidsHandshakes?: true;
  /** The drain annotation of the ServiceExport, until it expires by the clock of the exporting cluster. */
  readonly drain?: TrafficRestriction;
  /** The term annotation of the ServiceExport. */
  readonly claim?: TermClaim;
  /** The promotion that the exporting cluster follows. If it names another primary, this export is superseded. */
  readonly followed?: Promotion;
  /** The export was a standby, and its cluster has forgotten the terms. Clients must not use it. */
  readonly hasForgottenTerms?: true;
  /** Present if the primary's namespace was created again, so that it exports no endpoints: the number of its ready ones. */
  readonly withheldEndpoints?: number;
}

/** Number of pods behind a load balancer or node ports. */
export interface PodCount {
  readonly ready: number;
  /** Without terminating pods. */
  readonly total: number;
}

/** The ports of a load balancer or of node ports, by the pods behind them. */
export interface BackingPorts {
  /** The ports that a pod has, without terminating pods. */
  readonly present: readonly EndpointPort[];
  /** The ports that a pod serves. */
  readonly serving: readonly EndpointPort[];
}

/** Version of a cluster's log of exports. Versions are compared by `epoch` (generation), then by `seq` (sequence number). */
export interface Version {
  readonly epoch: bigint;
  readonly seq: bigint;
}

/** Exclusive upper limit of `epoch` and `seq`. It leaves room to increase any valid value without overflowing 64 bits. */
export const VERSION_END = 2n ** 63n;

/** An exported service with its endpoints, as one cluster has published it. */
export interface ServiceExportState {
  readonly cluster: ClusterId;
  readonly record: ServiceRecord;
  /** Sorted by family, then address bytes, then ports. */
  readonly endpoints: readonly Endpoint[];
  /** Version of the last change. Absent: the export was restored from the API without its version. */
  readonly version?: Version;
  /** Replaces `record.exportedAtMs` if that is not plausible: see `store/export-age.ts`. */
  readonly countsFromMs?: number;
  /** Endpoints that were removed: their addresses are invalid, not allowed for their cluster, or in an unreachable network. */
  readonly refused?: RefusedEndpoints;
  /** The pods behind the endpoints. Present only if the endpoints are load balancers or nodes of another network. */
  readonly backingPods?: PodCount;
  /** Present if these pods differ in their ports, or lack one. Only reports use it. */
  readonly backingPorts?: BackingPorts;
}

export interface RefusedEndpoints {
  readonly count: number;
  /** One of the addresses, with the reason. */
  readonly example: string;
}

export function compareVersions(a: Version, b: Version): number {
  if (a.epoch !== b.epoch) return a.epoch < b.epoch ? -1 : 1;
  if (a.seq !== b.seq) return a.seq < b.seq ? -1 : 1;
  return 0;
}

export function byPort(a: EndpointPort, b: EndpointPort): number {
  return byText(a.name, b.name) || byText(a.protocol, b.protocol) || a.port - b.port;
}

/** Compares port lists without regard to the order of their ports. */
export function comparePortLists(a: readonly EndpointPort[], b: readonly EndpointPort[]): number {
  if (a === b) return 0;
  const [one, other] = [a.toSorted(byPort), b.toSorted(byPort)];
  for (const [at, port] of one.entries()) {
    const order = other[at] === undefined ? 1 : byPort(port, other[at]);
    if (order !== 0) return order;
  }
  return one.length - other.length;
}

/** Whether other clusters may send handshakes to the endpoints of an export, and leave out those that fail. */
export function allowsHandshakes({ publishesNotReady, forbidsHandshakes }: ServiceRecord): boolean {
  return !publishesNotReady && !forbidsHandshakes;
}
