import type { Reason, TierCluster, TrafficRoute } from "../../../model/failover.ts";
import type { ImportedService } from "../../../model/imported-service.ts";
import { type ClusterId, nameOf } from "../../../model/names.ts";
import { listText } from "../../../text/printable.ts";
import { isNodeLocal } from "../../selection/node-local.ts";
import { partOf, partsOf, routesOf } from "../../traffic/routes.ts";
import { whyUnused } from "../availability.ts";

/** Whether another cluster could take over, whichever cluster fails. In each port and IP family, two usable clusters must work. */
export function hasStandby(imported: ImportedService): boolean {
  if (imported.clusters.length < 2 || isNodeLocal(imported)) return false;
  const routes = routesOf(imported);
  return routes.length > 0 && routes.every((route) => partsOf(route).filter(canTakeOver).length > 1);
}

/** A cluster with weight 0 is a standby on purpose. */
const WORKING: readonly Reason[] = [
  "preferred",
  "othersPreferred",
  "noRoom",
  "belowMinReady",
  "shareTooSmall",
  "returning",
  "weightless",
];

function canTakeOver({ because, ready }: TierCluster): boolean {
  return ready > 0 && WORKING.includes(because);
}

/**
 * Describes a standby that the policy provides for, but that could not take over: it has no endpoint that can be used from here,
 * or does not export the service. A cluster that has failed or is drained does not count, because that is reported already.
 * @param members the known clusters. A name that no member has is reported as `UnknownCluster`.
 */
export function standbyWarning(imported: ImportedService, members: readonly ClusterId[]): string | undefined {
  const { clusters, failover, service } = imported;
  const named = (failover?.rules.tiers ?? []).flatMap((tier) =>
    tier.kind === "clusters" ? tier.clusters : [],
  );
  const absent = members
    .filter((id) => named.includes(id) && !clusters.some(({ cluster }) => cluster === id))
    .map((id) => `${id} does not export it`);
  if (clusters.length < 2 && absent.length === 0) return undefined;
  const routes = routesOf(imported);
  // The name of a headless service needs only one IP family.
  if (routes.some((route) => route.ports.length === 0 && !dependsOnOneCluster(route))) return undefined;
  for (const route of routes.filter(dependsOnOneCluster)) {
    const causes = imported.isRollingOut ? absent : [...listUnusable(imported, route), ...absent];
    const ports =
      route.ports.length > 0 && route.ports.length < imported.ports.length
        ? `Port ${listText(route.ports)} of `
        : "";
    if (causes.length > 0)
      return `${ports}${nameOf(service)} has no standby, so it fails with ${partsOf(route).find(canTakeOver)!.cluster}: ${listText(causes)}`;
  }
  return undefined;
}

function dependsOnOneCluster(route: TrafficRoute): boolean {
  return route.active.kind === "tier" && partsOf(route).filter(canTakeOver).length === 1;
}

/** Nearer clusters are left out: traffic has left them, and the policy's status names that cause. */
function listUnusable(imported: ImportedService, route: TrafficRoute): readonly string[] {
  const { active, ports } = route;
  return imported.clusters.flatMap((exporter) => {
    const { cluster, policyTier, eligibility, weight } = exporter;
    const isBehind = active.kind === "tier" && (policyTier?.index ?? -1) >= active.index;
    // A cluster without endpoints for these ports is no part of the route.
    const because = partOf([route], cluster)?.because ?? (!eligibility && weight !== 0 && "noEndpoints");
    const isEmpty = because === "noEndpoints" || because === "noneReady";
    return isBehind && isEmpty ? whyUnused(imported, exporter, ports[0]) : [];
  });
}
