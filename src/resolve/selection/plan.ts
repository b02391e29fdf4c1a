import {
  type ActiveTier,
  type FailoverRules,
  hasFailedEndpoints,
  type Reason,
  type TierReturn,
} from "../../model/failover.ts";
import type { Eligibility, EndpointRole, ImportedCluster, PolicyTier } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { IpFamily } from "../../model/record.ts";
import type { EndpointPool } from "./port-groups.ts";

/** A cluster that exports the service, with everything that decides whether its endpoints are used. */
export interface Candidate {
  readonly imported: ImportedCluster;
  readonly eligibility: Eligibility;
  /** The tier (preference level) of the cluster in the failover policy. Undefined if no tier matches the cluster. */
  readonly policyTier: PolicyTier | undefined;
  /** A cluster with weight 0 is used only if no other is left. */
  readonly weight: number;
  /** Whether all its endpoints fail the probes of the policy. */
  readonly failsProbes?: boolean;
}

/**
 * What the policy intends for one IP family and group of ports, and why. EndpointSlices, weights and DNS answers are
 * derived from it. Reports read `routesOf`, which describes its result.
 */
export interface Plan {
  readonly family: IpFamily;
  /** Port names as in the ServiceImport. Empty for a headless service. */
  readonly ports: readonly string[];
  readonly active: ActiveTier;
  /** The tiers that have endpoints, the most preferred first. */
  readonly tiers: readonly TierPlan[];
  /** One item for each exporting cluster, in the order of the candidates. */
  readonly clusters: readonly ClusterPlan[];
  /** Which endpoints without traffic are offered to the data plane. */
  readonly reserveFrom: FailoverRules["reserve"]["from"];
  /** The factor by which the load on a pod may exceed its usual load. */
  readonly overprovisioning: number;
}

export interface TierPlan extends PolicyTier {
  readonly clusters: readonly ClusterPlan[];
  /** Intended part of all traffic, 0 to 1. */
  readonly share: number;
  readonly panic: boolean;
  readonly returning: TierReturn | undefined;
}

export interface ClusterPlan {
  readonly cluster: ClusterId;
  /** Its ready endpoints, and those that are left out because they have failed. Undefined if it has none for these ports. */
  readonly pool: EndpointPool | undefined;
  readonly hasTraffic: boolean;
  /** Intended part of all traffic, by weight and ready pods, 0 to 1. */
  readonly share: number;
  readonly weight: number;
  /** Its weight times its ready pods. */
  readonly size: number;
  /** The ready pods behind its addresses, if these are load balancers or nodes. */
  readonly podsBehind: number | undefined;
  readonly because: Reason;
  readonly isFrozen: boolean;
  /** Whether the cluster may receive traffic in normal operation, now or when nearer clusters fail. */
  readonly isUsable: boolean;
  /** The role of its endpoints that have no traffic, if they are next in line: see {@link standbyRoles}. */
  readonly standbyRole: EndpointRole;
  /** Its place in that line; the lowest is next. Undefined if it does not take over without the daemon. */
  readonly standbyRank: number | undefined;
}

export interface StandbyRoles {
  /** For each cluster of the plan: the role of its ready endpoints that have no traffic. */
  readonly roles: readonly EndpointRole[];
  /** Whether any ready endpoint takes over when those with traffic fail. */
  readonly hasStandby: boolean;
}

/**
 * Decides which endpoints take over when those with traffic fail.
 * @param hasSpare whether a cluster has ready endpoints without traffic. An output that uses only a sample has more of them.
 * @param hasPriorities whether the client prefers a reserve to a last resort. kube-proxy cannot tell them apart.
 */
export function standbyRoles(
  { clusters, reserveFrom }: Plan,
  hasSpare: (cluster: ClusterPlan) => boolean,
  hasPriorities = false,
): StandbyRoles {
  const ranks = clusters.map((each) => (hasSpare(each) ? each.standbyRank : undefined));
  const next = Math.min(...ranks.filter((rank) => rank !== undefined));
  // Failed endpoints are not offered if the client would use them together with working ones.
  const hasWorking = clusters.some(
    (each, at) =>
      ranks[at] !== undefined &&
      !hasFailedEndpoints(each) &&
      !(hasPriorities && each.standbyRole === "reserve"),
  );
  const roles = clusters.map((each, at) => {
    const isOffered =
      reserveFrom === "nextTier"
        ? ranks[at] === next
        : !hasFailedEndpoints(each) || (!hasWorking && ranks[at] !== undefined);
    return isOffered || each.standbyRole === "removed" ? each.standbyRole : "idle";
  });
  return { roles, hasStandby: Number.isFinite(next) };
}

export function countReady({ pool }: ClusterPlan): number {
  return pool?.ready.length ?? 0;
}
