import type { ClusterId } from "./names.ts";
import type { ServiceRecord } from "./record.ts";
import { OUTSIDE_ANNOTATION } from "./well-known-labels.ts";

/** Values of {@link OUTSIDE_ANNOTATION}: which addresses an export offers to clients outside the clusters. */
export const OUTSIDE_TARGETS = ["LoadBalancer", "Pods"] as const;
export type OutsideTarget = (typeof OUTSIDE_TARGETS)[number];

/** Maximum number of addresses of a name: as many records as a DNS message holds. Each reply has a few of them. */
export const MAX_OUTSIDE_ADDRESSES = { IPv4: 4_077, IPv6: 2_330 } as const;

/** The name of a service in the zone for clients outside the clusters. The fields appear in /status and /explain. */
export interface OutsideName {
  readonly name: string;
  /** False if the namespace is not in the setting `outside.namespaces`. The name then does not exist. */
  readonly exists: boolean;
  /** Whether all addresses are a last resort, because their clusters are unreachable, do not respond, or have the pods on dead nodes. */
  readonly stale: boolean;
  /** One entry for each cluster that exports the service. */
  readonly clusters: readonly OutsideCluster[];
}

export interface OutsideCluster {
  readonly cluster: ClusterId;
  /** The cluster's addresses to which the name resolves. */
  readonly addresses: readonly string[];
  /** Why the name has these addresses, or none. */
  readonly because: string;
  /** Why addresses that the cluster offers cannot be published. */
  readonly refused?: string;
  /** The cluster failed recently, and is only a last resort until this time (ISO 8601). */
  readonly heldUntil?: string;
  /** The cluster is unreachable, and the name has its addresses because the policy has `onIsolation: Freeze`. */
  readonly frozen?: true;
}

export function isOutsideTarget(value: string | undefined): value is OutsideTarget {
  return OUTSIDE_TARGETS.some((target) => target === value);
}

/** @returns undefined if the export has not opted in, or has a value that this version does not know */
export function outsideTargetOf({ annotations }: ServiceRecord): OutsideTarget | undefined {
  const value = annotations.find(([key]) => key === OUTSIDE_ANNOTATION)?.[1];
  return isOutsideTarget(value) ? value : undefined;
}

/** Accepts any case. Records have the exact value, because importers accept no other spelling. */
export function parseOutsideTarget(text: string): OutsideTarget | undefined {
  return OUTSIDE_TARGETS.find((target) => target.toLowerCase() === text.trim().toLowerCase());
}
