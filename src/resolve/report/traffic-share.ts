import type { TierCluster, TierState, TrafficRoute } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { type IpFamily, isDraining } from "../../model/record.ts";
import { defaultRoutes, hasDefaultRoutes } from "../outputs/default-routes.ts";
import { type PlannedEndpoint, planSlices, type SlicePlan } from "../outputs/plan-slices.ts";
import { isNodeLocal } from "../selection/node-local.ts";
import { hasFailedEndpoints } from "../selection/plan.ts";

/** Title of {@link ActiveTier} while only terminating endpoints serve. */
export const TERMINATING = "terminating endpoints";

/** A {@link SliceContext} that produces no topology hints. Shares ignore hints, because their effect differs for each client. */
const NO_HINTS = { region: "", nodeZones: [], existing: new Set<string>() };

/** Part of new connections that each cluster receives, 0 to 1. Clusters without traffic are absent. */
export type Reach = ReadonlyMap<ClusterId, number>;

/** Calculates each cluster's share as the average over all ports and IP families, because the real traffic is not known. */
export function reachOf(imported: ImportedService): Reach {
  const targets = listTargets(imported).filter((clusters) => clusters.length > 0);
  const reach = new Map<ClusterId, number>();
  for (const clusters of targets) {
    for (const cluster of clusters)
      reach.set(cluster, (reach.get(cluster) ?? 0) + 1 / (clusters.length * targets.length));
  }
  return reach;
}

/** Counts the endpoints that receive new connections. If the count differs by port or IP family, returns the lowest above 0. */
export function countReached(imported: ImportedService): number {
  const counts = listTargets(imported).flatMap((clusters) => clusters.length || []);
  return counts.length === 0 ? 0 : Math.min(...counts);
}

/** Returns a list for each port and IP family. A list contains a cluster id once for each endpoint that receives traffic. */
function listTargets(imported: ImportedService): readonly (readonly ClusterId[])[] {
  const { type, clusters, ipFamilies, ports } = imported;
  if (type === "Headless")
    return [
      clusters.flatMap(({ cluster, endpoints }) =>
        endpoints.flatMap(({ listed }) => (listed ? cluster : [])),
      ),
    ];
  const plans = planReachable(imported);
  return ipFamilies.flatMap((family) => ports.map(({ name }) => findTargets(plans, family, name)));
}

function planReachable(imported: ImportedService): readonly SlicePlan[] {
  const clusters = imported.clusters.filter(({ own }) => own || !isNodeLocal(imported));
  return planSlices({ ...imported, clusters }, NO_HINTS);
}

/** Finds the endpoints that kube-proxy uses for a port, and returns the cluster id of each. */
function findTargets(plans: readonly SlicePlan[], family: IpFamily, name: string): readonly ClusterId[] {
  const withPort = plans.filter(
    ({ addressType, ports }) => addressType === family && ports.some((port) => port.name === name),
  );
  const clustersOf = (isUsed: (planned: PlannedEndpoint) => boolean) =>
    withPort.flatMap(({ cluster, endpoints }) => endpoints.filter(isUsed).map(() => cluster));
  const ready = clustersOf((planned) => planned.ready);
  return ready.length > 0 ? ready : clustersOf(isDraining);
}

/** Returns the routes that the traffic of a service really takes. Also works for a service without a failover policy. */
export function effectiveRoutes(imported: ImportedService): readonly TrafficRoute[] {
  return listRoutes(imported).map((route) => {
    const title = failedTitle(route);
    return title === undefined ? route : { ...route, active: { kind: "lastResort", title } };
  });
}

/** @returns undefined unless all endpoints with traffic in a tier have failed */
function failedTitle({ active, tiers }: TrafficRoute): string | undefined {
  const used = tiers.flatMap(({ clusters }) => clusters).filter(({ chosen }) => chosen > 0);
  if (active.kind !== "tier" || used.length === 0 || !used.every(hasFailedEndpoints)) return undefined;
  return used.every(({ because }) => because === "nodesDown")
    ? "nodes do not respond"
    : "endpoints have failed";
}

function listRoutes(imported: ImportedService): readonly TrafficRoute[] {
  const { type, failover, clusters } = imported;
  const routes = hasDefaultRoutes(imported) ? defaultRoutes(imported) : failover!.routes;
  if (type !== "Headless") return withTerminating(routes, imported);
  const listsAll = failover === undefined || failover.rules.dns.headless === "all";
  const named = routes.map((route) =>
    listsAll && route.active.kind !== "lastResort" ? joinTiers(route, clusters) : route,
  );
  // The name of a headless service needs addresses of only one IP family.
  const used = named.filter(({ active }) => active.kind !== "none");
  return used.length > 0 ? used : named;
}

function withTerminating(
  routes: readonly TrafficRoute[],
  imported: ImportedService,
): readonly TrafficRoute[] {
  const hasDraining = ({ endpoints }: ImportedCluster) =>
    endpoints.some(({ endpoint }) => isDraining(endpoint));
  if (!routes.some(({ active }) => active.kind === "none") || !imported.clusters.some(hasDraining))
    return routes;
  const plans = planReachable(imported);
  return routes.map((route) => {
    const targets = route.active.kind === "none" ? findTargets(plans, route.family, route.ports[0]!) : [];
    return targets.length === 0 ? route : routeToTerminating(route, targets);
  });
}

/** @param targets the cluster of each terminating endpoint that is used */
function routeToTerminating(route: TrafficRoute, targets: readonly ClusterId[]): TrafficRoute {
  const addShare = (each: TierCluster): TierCluster => {
    const chosen = targets.filter((cluster) => cluster === each.cluster).length;
    return { ...each, chosen, reachedRatio: chosen / targets.length };
  };
  const tiers = route.tiers.map((tier) => withClusters(tier, tier.clusters.map(addShare)));
  return { ...route, active: { kind: "lastResort", title: TERMINATING }, tiers };
}

function withClusters(
  tier: Omit<TierState, "clusters" | "reachedRatio">,
  clusters: readonly TierCluster[],
): TierState {
  return { ...tier, clusters, reachedRatio: clusters.reduce((sum, each) => sum + each.reachedRatio, 0) };
}

/** Joins all tiers of a headless service into one, because by default DNS returns the endpoints of all tiers. */
function joinTiers(route: TrafficRoute, exporters: readonly ImportedCluster[]): TrafficRoute {
  const countListed = (cluster: ClusterId) =>
    exporters
      .filter((exporter) => exporter.cluster === cluster)
      .flatMap(({ endpoints }) => endpoints)
      .filter(({ listed, endpoint }) => listed && endpoint.family === route.family).length;
  const joined = route.tiers
    .flatMap((tier) => tier.clusters)
    .map((each) => ({ ...each, chosen: countListed(each.cluster), reserve: 0 }));
  const total = joined.reduce((sum, { chosen }) => sum + chosen, 0);
  if (total === 0) return route;
  const clusters = joined.map((each) => ({ ...each, reachedRatio: each.chosen / total }));
  const tier = { index: 0, title: route.tiers.length === 1 ? route.tiers[0]!.title : "all tiers" };
  return {
    ...route,
    active: { kind: "tier", ...tier },
    tiers: [{ ...tier, clusters, loadRatio: 1, reachedRatio: 1, panic: false }],
  };
}
