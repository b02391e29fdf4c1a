import type { TierRule } from "../../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../../model/imported-service.ts";
import { byText } from "../../../model/names.ts";
import { countReadyPods } from "../../table/compact-endpoints.ts";

/** The clusters that a policy chooses wherever its clients are. Names of fields are a public interface. */
export interface PolicyChoice {
  readonly isActivePassive: boolean;
  /** The exporting clusters of each tier, up to the first tier that depends on the client's location. Failures are ignored. */
  readonly order: readonly (readonly string[])[];
  readonly minReady: number;
  /** The first item of `order` that has `minReady` ready endpoints. */
  readonly current: readonly string[];
}

/** @returns undefined without a policy, and for one that prefers the nearest clusters */
export function choiceOf({ failover, clusters }: ImportedService): PolicyChoice | undefined {
  const { tiers = [], mode, minReady = 1 } = failover?.rules ?? {};
  const count = tiers.some(isRelative) ? tiers.findIndex(isRelative) : tiers.length;
  if (count === 0) return undefined;
  const groups = tiers
    .slice(0, count)
    .map((_, index) =>
      clusters.filter(({ policyTier, weight }) => policyTier?.index === index && weight !== 0),
    )
    .filter(({ length }) => length > 0);
  const current = groups.find(
    (group) => group.reduce((sum, each) => sum + countReadyPods(each), 0) >= minReady,
  );
  const idsOf = (group: readonly ImportedCluster[] = []) => group.map(({ cluster }) => cluster).sort(byText);
  return {
    isActivePassive: mode === "activePassive",
    order: groups.map(idsOf),
    minReady,
    current: idsOf(current ?? groups[0]),
  };
}

function isRelative({ kind }: TierRule): boolean {
  return kind === "ownCluster" || kind === "sameZone" || kind === "sameRegion";
}
