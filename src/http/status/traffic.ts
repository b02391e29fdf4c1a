import type { TrafficRoute } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { byText } from "../../model/names.ts";
import { nearestTier } from "../../resolve/outputs/default-routes.ts";
import { isUndisturbed, whyNotServed } from "../../resolve/report/availability.ts";
import {
  type ClusterShare,
  eligibilityText,
  leftOutText,
  listCauses,
  percent,
  sharesOf,
} from "../../resolve/report/failover-text.ts";
import { effectiveRoutes } from "../../resolve/report/traffic-share.ts";
import { isSharedAt } from "../../resolve/report/traffic-shift.ts";
import { isEligible, isExcluded } from "../../resolve/selection/cluster-eligibility.ts";

/** Destinations of a service's traffic, the worst first. The help text of `causeway_import_traffic` defines them. */
const DESTINATIONS = ["nothing", "last_resort", "further", "shared", "nearest"] as const;
export type Destination = (typeof DESTINATIONS)[number];

/** Where clients in this cluster send the traffic of a service. */
export interface Traffic {
  readonly to: Destination;
  /** Each cluster's part of new connections, the largest first. Clusters without traffic are absent. */
  readonly shares: readonly { readonly cluster: string; readonly percent: number }[];
  /** Why traffic avoids some endpoints; usually empty. */
  readonly because: string;
}

export function trafficOf(imported: ImportedService): Traffic {
  if (isUndisturbed(imported))
    return { to: "nearest", shares: toPercents(evenShares(imported)), because: "" };
  const routes = effectiveRoutes(imported);
  const shares = toPercents(sharesOf(routes));
  const causes = new Set(routes.flatMap((route) => [...listCauses(imported, route), leftOutText(route)]));
  causes.delete("");
  if (causes.size === 0) for (const cause of listIneligible(imported)) causes.add(cause);
  const because = shares.length === 0 ? whyNotServed(imported) : [...causes].join("; ");
  return { to: worstDestination(imported, routes), shares, because };
}

type Share = Pick<ClusterShare, "cluster" | "reachedRatio">;

/** Fast path for the usual case in which all endpoints get equal traffic: counts endpoints instead of calculating routes. */
function evenShares(imported: ImportedService): readonly Share[] {
  const { clusters, type, ipFamilies } = imported;
  if (clusters.length === 1) return [{ cluster: clusters[0]!.cluster, reachedRatio: 1 }];
  const ratiosByFamily = (type === "Headless" ? ["IPv4", "IPv6"] : ipFamilies).flatMap((family) => {
    const counts = clusters.map(
      (cluster) => cluster.endpoints.filter(({ endpoint }) => endpoint.family === family).length,
    );
    const total = counts.reduce((sum, count) => sum + count);
    return total === 0 ? [] : [counts.map((count) => count / total)];
  });
  return clusters.map(({ cluster }, at) => ({
    cluster,
    reachedRatio: ratiosByFamily.reduce((sum, ratios) => sum + ratios[at]! / ratiosByFamily.length, 0),
  }));
}

function toPercents(shares: readonly Share[]): Traffic["shares"] {
  return shares
    .filter(({ reachedRatio }) => reachedRatio > 0)
    .map(({ cluster, reachedRatio }) => ({ cluster, percent: percent(reachedRatio) }))
    .sort((a, b) => b.percent - a.percent || byText(a.cluster, b.cluster));
}

/** Describes each exporting cluster that is only a last resort, for example `west is draining`. */
export function listIneligible({ clusters }: ImportedService): readonly string[] {
  return clusters.flatMap(({ cluster, eligibility }) =>
    eligibility === undefined || isEligible(eligibility) || isExcluded(eligibility)
      ? []
      : `${cluster} ${eligibilityText(eligibility)}`,
  );
}

/** The same as `trafficOf(imported).to`, but faster. */
export function destinationOf(imported: ImportedService): Destination {
  return isUndisturbed(imported) ? "nearest" : worstDestination(imported, effectiveRoutes(imported));
}

/** Returns the worst destination among the routes. Each IP family and port can have its own route. */
function worstDestination(imported: ImportedService, routes: readonly TrafficRoute[]): Destination {
  const first = nearestTier(imported);
  const destinations = routes.map((route): Destination => {
    const { active } = route;
    if (active.kind === "tier" && active.index > first) return "further";
    if (active.kind === "tier") return isSharedAt(route) ? "shared" : "nearest";
    return active.kind === "lastResort" ? "last_resort" : "nothing";
  });
  return DESTINATIONS.find((each) => destinations.includes(each)) ?? "nothing";
}
