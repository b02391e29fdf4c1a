import type { TrafficRoute } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService, PolicyTier } from "../../model/imported-service.ts";
import { ONE_TIER } from "../selection/effective-policy.ts";
import { isNodeLocal, routeWithinNode } from "../selection/node-local.ts";
import { plansOf } from "../selection/plans-of.ts";
import { assignRoles } from "./endpoint-roles.ts";

/**
 * Whether a service uses {@link defaultRoutes}. That is true without a FailoverPolicy. If a ClusterSetMember drains or weights a
 * cluster (source `members`), it is true only for a service with topology hints.
 */
export function hasDefaultRoutes({ type, failover, trafficDistribution }: ImportedService): boolean {
  if (failover === undefined) return true;
  return failover.source.kind === "members" && type !== "Headless" && asksForZones(trafficDistribution);
}

/** Calculates the routes of a service without a policy. They are not stored, because most services have no policy. */
export function defaultRoutes(imported: ImportedService): readonly TrafficRoute[] {
  const { clusters, service } = imported;
  const ownAt = clusters.findIndex(({ own }) => own);
  return plansOf(imported, (cluster) => defaultTier(cluster, imported)).map((plan) => {
    const { route } = assignRoles(plan, { importer: clusters[0]!.cluster, service });
    return isNodeLocal(imported) ? routeWithinNode(route, plan.clusters[ownAt]) : route;
  });
}

/** Returns the lowest tier index among the exporting clusters. A tier is a group of clusters; a lower index is preferred. */
export function nearestTier(imported: ImportedService): number {
  const isDefault = hasDefaultRoutes(imported);
  const tiers = imported.clusters.map((cluster) =>
    isDefault ? defaultTier(cluster, imported) : cluster.policyTier,
  );
  return Math.min(...tiers.flatMap((tier) => tier?.index ?? []));
}

/**
 * Approximates how kube-proxy follows the topology hints of `trafficDistribution`: first this cluster, then clusters in the same
 * region, then all others.
 */
function defaultTier(
  { own, nearness }: ImportedCluster,
  { type, trafficDistribution }: ImportedService,
): PolicyTier {
  if (type === "Headless" || !asksForZones(trafficDistribution)) return ONE_TIER;
  if (own) return { index: 0, title: "own cluster" };
  return nearness <= 2 ? { index: 1, title: "same region" } : { index: 2, title: "other clusters" };
}

/** Whether `trafficDistribution` requests topology hints. */
export function asksForZones(trafficDistribution: string | undefined): boolean {
  return (
    trafficDistribution === "PreferClose" ||
    trafficDistribution === "PreferSameZone" ||
    trafficDistribution === "PreferSameNode"
  );
}
