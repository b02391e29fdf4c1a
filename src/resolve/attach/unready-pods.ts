/**
 * An export with `publishNotReadyAddresses` lists every pod as ready, and an attached Service inherits that. This is only reported:
 * leaving such pods out would take the last endpoint from the alias of a starting member.
 */
import { hasFailure, type ImportedCluster, type ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { listText } from "../../text/printable.ts";
import { hasFailed, isExcluded } from "../selection/cluster-eligibility.ts";
import { listUsedEndpoints } from "../traffic/used-endpoints.ts";
import type { Offer } from "./offer.ts";

/**
 * Finds the added pods that get traffic although they fail their readiness probe, while a usable pod passes it. It reads the
 * conditions, because an export without handshakes lacks `publishesNotReady`.
 * @returns the cluster of each, by address
 */
export function findUnreadyInUse(
  { attached, others }: Offer,
  view: ImportedService,
): ReadonlyMap<string, ClusterId> | undefined {
  if (attached.publishesNotReady) return undefined;
  const unready = new Set(
    others.flatMap(({ endpoints }) =>
      endpoints
        .filter(({ endpoint }) => endpoint.ready && !endpoint.serving)
        .map(({ endpoint }) => endpoint.address),
    ),
  );
  if (unready.size === 0 || !view.clusters.some(hasServingPod)) return undefined;
  const used = [...listUsedEndpoints(view).values()].filter(({ address }) => unready.has(address));
  return new Map(used.map(({ address, cluster }) => [address, cluster]));
}

function hasServingPod({ eligibility = { kind: "serving" }, endpoints }: ImportedCluster): boolean {
  if (hasFailed(eligibility) || isExcluded(eligibility)) return false;
  return endpoints.some((each) => each.endpoint.ready && each.endpoint.serving && !hasFailure(each));
}

export function unreadyInUseText(clusters: readonly ClusterId[]): string {
  return `Pods of ${listText([...new Set(clusters)].sort())} that are not ready receive traffic, because the exported Service has publishNotReadyAddresses: export a second Service without that field, and attach to that`;
}
