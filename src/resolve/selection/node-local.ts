import { DEFAULT_WEIGHT, type TierState, type TrafficRoute } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterPlan } from "./plan.ts";

/** The setting as a user writes it in the Service. */
export const NODE_LOCAL = "internalTrafficPolicy: Local";

export const OWN_NODE = "each pod's own node";

/** Whether kube-proxy sends the traffic of a pod only to endpoints on the same node, so that no other cluster can take over. */
export function isNodeLocal({
  type,
  internalTrafficPolicy,
}: Pick<ImportedService, "type" | "internalTrafficPolicy">): boolean {
  return type === "ClusterSetIP" && internalTrafficPolicy === "Local";
}

/** Changes a route so that all traffic goes to this cluster. A node-local service ignores the tiers of its failover policy. */
export function routeWithinNode(route: TrafficRoute, own: ClusterPlan | undefined): TrafficRoute {
  const pool = own?.pool;
  if (own === undefined || own.because === "notPrimary" || pool === undefined || pool.ready.length === 0)
    return { ...route, tiers: route.tiers.map(withoutTraffic), active: { kind: "none" } };
  const tier = { index: 0, title: OWN_NODE };
  const ready = pool.ready.length;
  const counts = { total: pool.total, ready, leftOut: 0, chosen: ready, reserve: 0 };
  const clusters = [
    {
      cluster: own.cluster,
      because: "preferred" as const,
      weight: DEFAULT_WEIGHT,
      ...counts,
      reachedRatio: 1,
    },
  ];
  const active = { kind: "tier", ...tier } as const;
  return { ...route, active, tiers: [{ ...tier, clusters, loadRatio: 1, reachedRatio: 1, panic: false }] };
}

function withoutTraffic(tier: TierState): TierState {
  const clusters = tier.clusters.map((each) => ({ ...each, reachedRatio: 0, reserve: 0 }));
  return { ...tier, clusters, loadRatio: 0, reachedRatio: 0 };
}
