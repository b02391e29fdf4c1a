import type { ImportedService } from "../../model/imported-service.ts";
import { type ClusterId, nameOf } from "../../model/names.ts";
import { listText } from "../../text/printable.ts";
import { isNodeLocal } from "../selection/node-local.ts";
import { type ClusterPlan, countReady, hasFailedEndpoints, type Plan } from "../selection/plan.ts";
import { plansOf } from "../selection/plans-of.ts";
import { whyUnused } from "./availability.ts";
import { MAX_NAMED } from "./failover-text.ts";

/** Whether another cluster could take over, whichever cluster fails. In each port and IP family, two usable clusters must work. */
export function hasStandby(imported: ImportedService): boolean {
  if (imported.clusters.length < 2 || isNodeLocal(imported)) return false;
  const plans = plansOf(imported);
  return plans.length > 0 && plans.every(({ clusters }) => clusters.filter(canTakeOver).length > 1);
}

/** A cluster with weight 0 is a standby on purpose. */
function canTakeOver(cluster: ClusterPlan): boolean {
  const isAllowed = cluster.isUsable || cluster.because === "weightless";
  return isAllowed && countReady(cluster) > 0 && !hasFailedEndpoints(cluster);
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
  const plans = plansOf(imported);
  // The name of a headless service needs only one IP family.
  if (imported.type === "Headless" && !plans.every(dependsOnOneCluster)) return undefined;
  for (const plan of plans.filter(dependsOnOneCluster)) {
    const causes = [...listUnusable(imported, plan), ...absent];
    const ports =
      plan.ports.length > 0 && plan.ports.length < imported.ports.length
        ? `Port ${listText(plan.ports, MAX_NAMED)} of `
        : "";
    if (causes.length > 0)
      return `${ports}${nameOf(service)} has no standby, so it fails with ${plan.clusters.find(canTakeOver)!.cluster}: ${listText(causes, MAX_NAMED)}`;
  }
  return undefined;
}

function dependsOnOneCluster({ active, clusters }: Plan): boolean {
  return active.kind === "tier" && clusters.filter(canTakeOver).length === 1;
}

/** Nearer clusters are left out: traffic has left them, and the policy's status names that cause. */
function listUnusable(imported: ImportedService, { active, clusters, ports }: Plan): readonly string[] {
  return clusters.flatMap((each, at) => {
    const exporter = imported.clusters[at]!;
    const isBehind = active.kind === "tier" && (exporter.policyTier?.index ?? -1) >= active.index;
    const isEmpty = each.because === "noEndpoints" || each.because === "noneReady";
    return isBehind && isEmpty ? whyUnused(imported, exporter, ports[0]) : [];
  });
}
