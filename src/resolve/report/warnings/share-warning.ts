import { hasPolicy, type TierCluster, type TierState, type TrafficRoute } from "../../../model/failover.ts";
import type { ImportedService } from "../../../model/imported-service.ts";
import { listText } from "../../../text/printable.ts";
import { isNodeLocal } from "../../selection/node-local.ts";
import { percentText } from "../../traffic/failover-text.ts";
import { followsHints, routesOf } from "../../traffic/routes.ts";

/** A share that differs by more than this part of all traffic is far off. */
const MAX_DIFFERENCE_RATIO = 0.1;
/** A share that a weight sets is also far off if it differs by more than this factor: 20 % or 0 % is not nearly 10 %. */
const MAX_WEIGHT_FACTOR = 1.5;
/** Without a policy or weights, only a share above this multiple of the cluster's share of the pods is reported. */
const MAX_LOAD_FACTOR = 2;

/** A cluster or a tier with its part of all traffic. */
interface NamedShare {
  readonly name: string;
  readonly meantRatio: number;
  readonly reachedRatio: number;
  readonly isWeighted: boolean;
}

/** Describes the shares of the traffic that are far from those that weights and tiers ask for; undefined if there are none. */
export function shareWarning(imported: ImportedService): string | undefined {
  const { failover, type, isRollingOut } = imported;
  if (isRollingOut || type === "Headless" || isNodeLocal(imported) || followsHints(imported))
    return undefined;
  // Without a policy or weights, only clusters behind external addresses are reported. That each cluster's own pods get more
  // of its own traffic evens out among the clusters.
  const external = new Set<string>(
    imported.clusters.flatMap(({ cluster, backingPods }) => (backingPods ? cluster : [])),
  );
  const isReported = (share: NamedShare) =>
    hasPolicy(failover) || share.isWeighted
      ? isFarOff(share)
      : isOverloaded(share) && external.has(share.name);
  for (const route of routesOf(imported)) {
    // A return has its own report, and the number of pods in use matters more than exact shares.
    if (route.tiers.some(({ returning }) => returning?.keptPods)) continue;
    const farOff = listShares(route).filter(isReported);
    if (farOff.length === 0) continue;
    const texts = farOff.map(
      ({ name, meantRatio, reachedRatio }) =>
        `${name} receives ${percentText(reachedRatio)} of the traffic instead of ${percentText(meantRatio)}`,
    );
    return `${listText(texts)}. Each address in use receives the same traffic; ${adviceFor(imported)}`;
  }
  return undefined;
}

/** Lists the clusters of the first tier with a share, and each later tier as a whole: it gets a sample of its clusters' endpoints. */
function listShares({ tiers }: TrafficRoute): readonly NamedShare[] {
  const [first, ...later] = tiers.filter(({ loadRatio }) => loadRatio > 0);
  if (first === undefined) return [];
  const clusters = meantIn(first);
  const isWeighted = clusters.some(({ weight }) => weight !== clusters[0]?.weight);
  return [
    ...clusters.map(({ cluster: name, meantRatio = 0, reachedRatio }) => {
      return { name, meantRatio, reachedRatio, isWeighted };
    }),
    ...later.map((tier) => {
      const names = meantIn(tier).map(({ cluster }) => cluster);
      const name = names.length === 1 ? names[0]! : `the tier "${tier.title}"`;
      return { name, meantRatio: tier.loadRatio, reachedRatio: tier.reachedRatio, isWeighted: false };
    }),
  ];
}

function meantIn({ clusters }: TierState): readonly TierCluster[] {
  return clusters.filter(({ meantRatio }) => meantRatio !== undefined);
}

function isFarOff({ meantRatio, reachedRatio, isWeighted }: NamedShare): boolean {
  // Rounding must not decide about a factor that is exactly at the limit.
  const factor = Math.max(meantRatio, reachedRatio) / Math.min(meantRatio, reachedRatio) - 1e-9;
  return (
    Math.abs(reachedRatio - meantRatio) > MAX_DIFFERENCE_RATIO || (isWeighted && factor > MAX_WEIGHT_FACTOR)
  );
}

function isOverloaded({ meantRatio, reachedRatio }: NamedShare): boolean {
  return reachedRatio > MAX_LOAD_FACTOR * meantRatio && reachedRatio - meantRatio > MAX_DIFFERENCE_RATIO;
}

function adviceFor({ clusters }: ImportedService): string {
  const remote = clusters.find(({ backingPods }) => backingPods !== undefined);
  return remote === undefined
    ? "run more pods for finer shares, or use a gateway or xDS for exact ones (deploy/manual/reference/rules.md)"
    : `${remote.cluster} is in another network, so only its load balancer or nodes count, and not its pods`;
}
