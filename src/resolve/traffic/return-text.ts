import type { TierReturn, TierState } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { byText, type ClusterId } from "../../model/names.ts";
import { timeText } from "../../runtime/format-time.ts";
import { listText } from "../../text/printable.ts";
import { routesOf } from "./routes.ts";

/** Describes the first tier for which later tiers keep pods in use; undefined if there is none. */
export function describeReturn(imported: ImportedService): string | undefined {
  const tier = routesOf(imported)
    .flatMap(({ tiers }) => tiers)
    .find(({ returning }) => returning?.keptPods);
  return tier?.returning && returnText(imported, tier, tier.returning);
}

/** For example `east is returning: 1 of 6 pods, and gets all its traffic when 5 are ready`. */
export function returnText({ failover }: ImportedService, tier: TierState, returning: TierReturn): string {
  const { ready, present, former, keptPods, endsAtMs } = returning;
  const names = returningClusters(tier);
  const subject = names.length === 1 ? names[0] : `the tier of ${listText(names)}`;
  if (keptPods === 0)
    return `traffic has returned to ${subject}, which has ${ready} of its former ${former} pods ready`;
  const enoughFor = (pods: number) => Math.ceil(pods / failover!.rules.overprovisioning - 1e-9);
  const waits = tier.reachedRatio === 0 ? ", waits in reserve" : "";
  const time =
    endsAtMs !== undefined && ready >= enoughFor(present) ? `, or at ${timeText(Math.ceil(endsAtMs))}` : "";
  return `${subject} is in failback: ${ready} of ${former} pods${waits}, and gets all its traffic when ${enoughFor(former)} are ready${time}`;
}

export function returningClusters({ clusters }: TierState): readonly ClusterId[] {
  return clusters.flatMap(({ cluster, meantRatio }) => (meantRatio ? cluster : [])).sort(byText);
}
