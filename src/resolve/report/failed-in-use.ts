import type { TierCluster, TrafficRoute } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { listText } from "../../text/printable.ts";
import { getsTrafficByDns } from "../outputs/select-headless.ts";
import { isFrozen } from "../selection/cluster-eligibility.ts";
import { hasFailedEndpoints } from "../selection/plan.ts";
import { isUndisturbed } from "./availability.ts";
import { eligibilityText, MAX_NAMED } from "./failover-text.ts";
import { effectiveRoutes } from "./traffic-share.ts";

export const BECAUSE_FROZEN = "because the policy has onIsolation: Freeze";

/** A problem of a service whose clients are sent to endpoints that are known to have failed. */
export interface FailedInUse {
  readonly reason: "FailedEndpointsInUse" | "LastResort";
  readonly message: string;
}

/** Whether all traffic of some port goes to clusters that are unreachable, or to endpoints or nodes that do not respond. */
export function usesOnlyFailedEndpoints(imported: ImportedService): boolean {
  return effectiveRoutes(imported).some((route) => {
    const used = usedIn(route);
    return used.length > 0 && used.every(hasFailedEndpoints);
  });
}

/**
 * Finds failed endpoints that receive traffic beside working ones. That is critical, unless the user has asked for it with
 * `onIsolation: Freeze`.
 */
export function findFailedInUse(imported: ImportedService): FailedInUse | undefined {
  if (isUndisturbed(imported)) return undefined;
  const routes = effectiveRoutes(imported);
  const used = routes.flatMap(usedIn);
  const failing = routes
    .flatMap((route) => usedIn(route).map((part) => countInUse(imported, route, part)))
    .flatMap(({ cluster, ready, failedInUse = 0 }) =>
      failedInUse === 0 ? [] : `${failedInUse} of ${ready} endpoints in use in ${cluster}`,
    );
  if (failing.length > 0) {
    const message = `Some connections fail: ${listText([...new Set(failing)], MAX_NAMED)} do not respond. They keep their traffic because only a part of a cluster's endpoints may be left out; repair or delete these pods`;
    return { reason: "FailedEndpointsInUse", message };
  }
  const frozen = imported.clusters.flatMap(({ cluster, eligibility }) =>
    isFrozen(eligibility) && used.some((each) => each.cluster === cluster)
      ? `${cluster} ${eligibilityText(eligibility)}`
      : [],
  );
  if (frozen.length === 0) return undefined;
  const message = `Connections may fail, ${BECAUSE_FROZEN}: ${listText(frozen, MAX_NAMED)}`;
  return { reason: "LastResort", message };
}

/** Clients of a headless service get only what DNS answers, and weights can make that a part of a cluster's endpoints. */
function countInUse(
  { type, clusters }: ImportedService,
  { family }: TrafficRoute,
  part: TierCluster,
): Pick<TierCluster, "cluster" | "ready" | "failedInUse"> {
  if (type !== "Headless" || part.failedInUse === undefined) return part;
  const { cluster, endpoints } = clusters.find((each) => each.cluster === part.cluster)!;
  const answered = endpoints.filter((each) => each.endpoint.family === family && getsTrafficByDns(each));
  const failed = answered.filter(({ failure }) => failure !== undefined && failure !== "recovering");
  return { cluster, ready: answered.length, failedInUse: failed.length };
}

/** The clusters that get traffic from any kind of client. */
function usedIn({ tiers }: TrafficRoute): readonly TierCluster[] {
  return tiers
    .flatMap(({ clusters }) => clusters)
    .filter(({ reachedRatio, meantRatio = 0 }) => reachedRatio > 0 || meantRatio > 0);
}
