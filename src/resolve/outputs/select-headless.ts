import type { FailoverRules, TierState } from "../../model/failover.ts";
import type {
  Demotion,
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
} from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { IpFamily } from "../../model/record.ts";
import type { ClusterPlan } from "../selection/plan.ts";
import type { RoleAssignment } from "./endpoint-roles.ts";
import { asksForZones } from "./topology-hints.ts";

/** The sum of the SRV weights of priority 0, if several tiers share it. */
const SHARED_WEIGHT = 10_000;

/**
 * Selects the endpoints of one cluster that DNS returns. In the EndpointSlices, they keep the reported conditions until their
 * cluster has been unreachable for too long, or another cluster is promoted. Then they become unready, but stay: a daemon that
 * restarts needs their names.
 * @param at index of the cluster in the plans
 */
export function selectHeadless(
  imported: ImportedCluster,
  at: number,
  groups: readonly RoleAssignment[],
  dns: FailoverRules["dns"],
): ImportedCluster {
  const demotions: Demotion[] = [];
  const selected = new Map<ImportedEndpoint, ImportedEndpoint>();
  for (const group of groups) {
    const { plan, roles } = group;
    const { family } = plan;
    const { pool, isUsable, because } = plan.clusters[at]!;
    if (pool === undefined) continue;
    const { chosen, unchosenRole } = roles[at]!;
    if (unchosenRole === "removed" || because === "notPrimary") demotions.push({ role: "idle", family });
    const isAllListed = dns.headless === "all" && isUsable;
    const hasPriority = dns.srv === "tiered" && pool.ready.length > 0 && (isUsable || chosen !== "none");
    const srv = hasPriority ? rankInSrv(plan.clusters[at]!, group) : undefined;
    for (const endpoint of pool.ready) {
      const listed = isAllListed || (typeof chosen === "string" ? chosen === "all" : chosen.has(endpoint));
      if (!listed || srv !== undefined) selected.set(endpoint, { ...endpoint, listed, ...(srv && { srv }) });
    }
    for (const endpoint of pool.leftOut) selected.set(endpoint, { ...endpoint, listed: false });
  }
  return {
    ...imported,
    ...(selected.size > 0 && { endpoints: imported.endpoints.map((each) => selected.get(each) ?? each) }),
    ...(demotions.length > 0 && { demotions }),
  };
}

/**
 * Whether clients of a headless service connect to an endpoint: by its address record, or by an SRV record of priority 0. Only
 * named ports have SRV records.
 */
export function getsTrafficByDns({ listed, srv, ports }: ImportedEndpoint): boolean {
  return listed || (srv?.priority === 0 && ports.some(({ name }) => name !== ""));
}

/** The position of a cluster's endpoints in DNS answers, which is also their priority in tiered SRV records. */
export function priorityOf(
  { failover }: ImportedService,
  { cluster }: ImportedCluster,
  family: IpFamily,
): number {
  const route = failover?.routes.find((each) => each.family === family);
  return route === undefined ? 0 : priorityIn(route.tiers, cluster);
}

/** Whether a headless service has a name for each availability zone. */
export function hasZoneNames({ type, trafficDistribution, failover }: ImportedService): boolean {
  return (
    type === "Headless" && (asksForZones(trafficDistribution) || failover?.rules.dns.topology === "zone")
  );
}

/** The tiers that receive traffic share priority 0. The others follow in the order of the policy, skipped ones included. */
function priorityIn(tiers: readonly TierState[], cluster: ClusterId): number {
  const unused = tiers.filter(({ reachedRatio }) => reachedRatio === 0);
  return 1 + unused.findIndex((tier) => hasCluster(tier, cluster));
}

/** Within a tier, the weights are those of the clusters. Tiers that share priority 0 are scaled to their shares of the traffic. */
function rankInSrv(
  { cluster, weight }: ClusterPlan,
  { plan, route: { tiers } }: RoleAssignment,
): NonNullable<ImportedEndpoint["srv"]> {
  const priority = priorityIn(tiers, cluster);
  const tier = tiers.find((each) => hasCluster(each, cluster))!;
  // The weight is at least 1: a target with weight 0 receives almost no traffic if others have a higher weight (RFC 2782).
  const own = Math.max(1, weight);
  if (priority > 0 || tier.reachedRatio > 1 - 1e-9) return { priority, weight: own };
  const usable = new Set(plan.clusters.flatMap((each) => (each.isUsable ? each.cluster : [])));
  const total = tier.clusters
    .filter((each) => each.chosen > 0 || usable.has(each.cluster))
    .reduce((sum, each) => sum + Math.max(1, each.weight) * each.ready, 0);
  return { priority, weight: Math.max(1, Math.round((SHARED_WEIGHT * tier.reachedRatio * own) / total)) };
}

function hasCluster({ clusters }: TierState, cluster: ClusterId): boolean {
  return clusters.some((each) => each.cluster === cluster);
}
