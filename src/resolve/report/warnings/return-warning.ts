import { hasPolicy, type TierState } from "../../../model/failover.ts";
import type { ImportedService } from "../../../model/imported-service.ts";
import type { ClusterId } from "../../../model/names.ts";
import { OWN_FIRST } from "../../attach/local-first.ts";
import { returningClusters, returnText } from "../../traffic/return-text.ts";
import { routesOf } from "../../traffic/routes.ts";

const IF_INTENDED = "If you intend to run fewer pods, set hold.returnSeconds to 0 in a FailoverPolicy";

/** Warns if under half of a tier's former pods carry its traffic, or will at the end of its return, while a standby works. */
export function returnWarning(imported: ImportedService): string | undefined {
  if (!hasPolicy(imported.failover)) return undefined;
  const found = findFewPods(imported, ({ index }) => index !== OWN_FIRST.index) ?? findRelapse(imported);
  if (found === undefined) return undefined;
  const returning = imported.clusters.find(({ cluster }) => cluster === found.cluster);
  if (returning === undefined) return `${found.text}, add pods. ${IF_INTENDED}`;
  // The view of an attached Service has that Service's name, but a drain needs that of the export.
  const drain = `causeway drain ${returning.cluster} --service ${returning.record.service}`;
  const advice = `raise minReady in the policy, or run${returning.own ? "" : ` in ${returning.cluster}`}: ${drain}`;
  return returning.own
    ? `${found.text}, add pods. Unless they belong to an attached Service, you can also ${advice}. ${IF_INTENDED}`
    : `${found.text}, ${advice}. ${IF_INTENDED}`;
}

/**
 * The same for the own pods of an attached Service, which neither a drain nor `minReady` can take out of use.
 * @param view its first cluster has these pods
 */
export function ownPodsReturnWarning(view: ImportedService): string | undefined {
  const ownIndex = view.clusters[0]?.policyTier?.index;
  const found = findFewPods(view, ({ index, clusters }) => index === ownIndex && clusters.length === 1);
  return (
    found && `${found.text}, add pods, or scale to zero so that other clusters take over. ${IF_INTENDED}`
  );
}

interface FewPods {
  readonly cluster: ClusterId | undefined;
  /** It ends with a condition, which the advice continues. */
  readonly text: string;
}

/** The warning must not end while the overloaded pods are down, because they get all traffic again when they recover. */
function findRelapse(imported: ImportedService): FewPods | undefined {
  const relapsed = imported.clusters.find(
    ({ size, eligibility, weight }) =>
      size?.phase === "relapsed" && weight !== 0 && !(eligibility && "by" in eligibility),
  );
  const hasStandby = routesOf(imported).some(({ active }) => active.kind === "tier");
  if (relapsed?.size?.former === undefined || !hasStandby) return undefined;
  const { cluster, size } = relapsed;
  const text = `${cluster} has failed again after traffic returned to under half of its former ${size.former!.pods} pods. If these cannot carry the load`;
  return { cluster, text };
}

function findFewPods(imported: ImportedService, isWanted: (tier: TierState) => boolean): FewPods | undefined {
  for (const tier of routesOf(imported).flatMap(({ tiers }) => tiers.filter(isWanted))) {
    const { returning } = tier;
    if (returning === undefined || returning.standbyPods === 0) continue;
    // While pods are present and not ready, later tiers replace them, however long that takes.
    const pods = returning.keptPods > 0 ? returning.present : returning.ready;
    if (2 * pods >= returning.former) continue;
    const text = `${returnText(imported, tier, returning)}. If ${pods} ${pods === 1 ? "pod" : "pods"} cannot carry the load`;
    return { cluster: returningClusters(tier)[0], text };
  }
  return undefined;
}
