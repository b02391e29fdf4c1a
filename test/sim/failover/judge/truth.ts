import type { DataPlane } from "../../../../src/model/data-plane.ts";
import type { FailoverRules } from "../../../../src/model/failover.ts";
import type { ClusterId, ServiceName } from "../../../../src/model/names.ts";
import type { EndpointPort, Port } from "../../../../src/model/record.ts";

/**
 * Why a pod does not work. The daemon has had the time to notice each kind except `unnoticed`.
 * - `clusterDown`: its whole cluster has failed.
 * - `pathBroken`: pods of this cluster cannot reach it. Outside clients can.
 * - `nodeDown`: its node or the route to that node has failed.
 * - `serviceFailed`: all pods of the service in its cluster fail their checks.
 * - `endpointFailed`: it fails its checks while others do not. Only a part of such pods is left out.
 * - `stale`: its cluster is unreachable, and its own record does not show that the address is still that of the pod.
 * - `unnoticed`: the daemon need not know. Traffic may go there, and need not.
 */
export type FaultKind =
  "clusterDown" | "pathBroken" | "nodeDown" | "serviceFailed" | "endpointFailed" | "stale" | "unnoticed";

export interface Fault {
  readonly kind: FaultKind;
  /** Name of the only port that fails. Absent: all ports. */
  readonly port?: string;
}

/** One address of a pod or machine. A dual-stack pod has two. */
export interface Pod {
  readonly address: string;
  readonly ports: readonly EndpointPort[];
  /** `terminating` pods still serve. */
  readonly state: "ready" | "unready" | "terminating";
  readonly faults: readonly Fault[];
}

export interface Place {
  readonly cluster: ClusterId;
  readonly region: string;
  readonly zone: string;
  readonly network: string;
}

/** The exported Service of one cluster. */
export interface Export extends Place {
  readonly ports: readonly Port[];
  readonly pods: readonly Pod[];
  /** The faults that all its pods have. */
  readonly faults?: readonly Fault[];
  /** Addresses of its load balancer. */
  readonly loadBalancer?: readonly string[];
  /** Value of the annotation that publishes it in the outside zone. */
  readonly outside?: string | undefined;
  readonly publishesNotReady?: boolean;
  /** Weight of its ClusterSetMember. */
  readonly weight?: number | undefined;
  /** Whether the cluster is draining or in maintenance. */
  readonly isDrained?: boolean;
  /** Whether it may have failed so recently that the policy's `hold` still applies. */
  readonly mayBeHeld?: boolean;
  /** The most ready pods that the daemon may remember for it. Later tiers may keep traffic while it has too few for that. */
  readonly mostPods?: number;
  /** The least size that the daemon must remember for it, after it has lost all traffic. It must be alone in its tier. */
  readonly rememberedPods?: number;
  /** The name of each port that, at some time, all pods of this export had. */
  readonly commonPorts?: ReadonlySet<string>;
  /** Since when its daemon is silent, ms. */
  readonly silentSinceMs?: number | undefined;
  /** Whether its pods may have changed since the importing daemon last received them. */
  readonly isOutdated?: boolean;
}

/** What really is the case for one service, whatever the daemon believes. */
export interface Truth {
  readonly service: ServiceName;
  readonly isHeadless: boolean;
  /** The cluster of the clients. */
  readonly self: Place;
  /** The data plane of that cluster. Default: kube-proxy. */
  readonly dataPlane?: DataPlane;
  /** Whether some clients are in Istio's ambient mode. */
  readonly hasZtunnel?: boolean;
  /** Rules of the FailoverPolicy, if there is one. */
  readonly rules?: FailoverRules | undefined;
  /** Whether the checks of this cluster are paused. */
  readonly isPaused?: boolean;
  /** Whether all other members are silent. */
  readonly isAlone?: boolean;
  readonly exports: readonly Export[];
  /** Addresses of this cluster's pods, if it does not export them. Its attached Service still has them. */
  readonly unexportedPods?: readonly string[];
  /**
   * The primary of the highest term that has reached this cluster. While later terms are on their way, also their primaries.
   * Absent if the service has no primary.
   */
  readonly primaries?: readonly ClusterId[] | undefined;
}
