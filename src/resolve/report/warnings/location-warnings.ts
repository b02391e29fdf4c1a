import { isDeepStrictEqual } from "node:util";
import { DEFAULT_RULES, type FailoverRules, type TierRule } from "../../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../../model/imported-service.ts";
import { compareRegions, isGenericZone, regionOf } from "../../../model/location.ts";
import { byText } from "../../../model/names.ts";
import { listText } from "../../../text/printable.ts";
import { hasZoneNames } from "../../outputs/select-headless.ts";
import { type Locality, nearnessOf } from "../../selection/locality.ts";
import { isNodeLocal } from "../../selection/node-local.ts";
import { isMatch, tierText } from "../../selection/tier-order.ts";
import { zonesOf } from "../../table/compact-endpoints.ts";
import { followsHints } from "../../traffic/routes.ts";
import type { PolicyMember } from "../policy/policy-warnings.ts";

export const REGION_REMEDY =
  "label the nodes with topology.kubernetes.io/region (read since version 0.5.0), or set region in each cluster";
export const DEFAULT_REGION_TEXT = "OpenStack's default region name; set region in each cluster";

/** Says why the regions of some clusters cannot be compared, and what to do. */
export function unknownRegionText(clusters: readonly Locality[]): string {
  const without = clusters.filter((each) => regionOf(each) === "");
  if (without.length === 0)
    return `a region from the settings cannot be compared with one from node labels; ${REGION_REMEDY}`;
  const unlabelled = without.filter((each) => !isMixed(each));
  return [
    ...(unlabelled.length > 0 ? [`no region is known for ${namesOf(unlabelled)}; ${REGION_REMEDY}`] : []),
    ...(without.some(isMixed) ? [mixedRegionsText(without.filter(isMixed))] : []),
  ].join("; ");
}

/** Describes clusters whose nodes are in several regions, and says what to do. */
export function mixedRegionsText(clusters: readonly Locality[]): string {
  const facts = clusters.map((each) => {
    const regions = listText(each.mixedRegions ?? []);
    return `${each.cluster} has nodes in several regions (${regions}) and counts as being in ${regionOf(each) || "none"}`;
  });
  return `${listText([...new Set(facts)])}; keep its pods in one region, and set region to that one`;
}

export function isMixed({ mixedRegions }: Locality): boolean {
  return mixedRegions !== undefined;
}

export function namesOf(clusters: readonly Pick<Locality, "cluster">[]): string {
  return listText([...new Set(clusters.map(({ cluster }) => cluster))].sort(byText));
}

/**
 * Names the clusters that might be in an earlier tier if their region were known.
 * @param clusters those among which the policy chooses
 */
export function missingRegionWarnings(
  { tiers, after }: FailoverRules,
  own: Locality,
  clusters: readonly PolicyMember[],
): readonly string[] {
  // Without any regions, the default order still works: by round trip.
  const isDefault = after === "rest" && isDeepStrictEqual(tiers, DEFAULT_RULES.tiers);
  if (isDefault && [own, ...clusters].every((each) => regionOf(each) === "" && !isMixed(each))) return [];
  return tiers.flatMap((tier, at) => {
    const missed = clusters.filter((each) => {
      if (tierIndexOf(tiers, own, each) <= at) return false;
      if (tier.kind === "sameRegion") return compareRegions(own, each) === undefined;
      if (tier.kind !== "regions" || regionOf(each) !== "") return false;
      return each.mixedRegions?.some((region) => tier.regions.includes(region)) ?? true;
    });
    if (missed.length === 0) return [];
    const cause = unknownRegionText(tier.kind === "sameRegion" ? [own, ...missed] : missed);
    return `The tier "${tierText(tier)}" cannot include ${namesOf(missed)}: ${cause}`;
  });
}

/**
 * Names the clusters that count as being in one region, although their nodes in another would lead to other tiers.
 * @param clusters those among which the policy chooses
 */
export function mixedRegionWarnings(
  { tiers }: FailoverRules,
  own: Locality,
  clusters: readonly PolicyMember[],
): readonly string[] {
  const mixed = clusters.flatMap((each) => {
    const index = tierIndexOf(tiers, own, each);
    return [
      ...(inEachRegion(own).some((moved) => tierIndexOf(tiers, moved, each) !== index) ? [own] : []),
      ...(inEachRegion(each).some((moved) => tierIndexOf(tiers, own, moved) !== index) ? [each] : []),
    ];
  });
  return mixed.length === 0
    ? []
    : [`Traffic may go to another region than intended: ${mixedRegionsText(mixed)}`];
}

/** Empty for a cluster that counts as being in no region: {@link missingRegionWarnings} reports it. */
function inEachRegion<T extends Locality>(cluster: T): readonly T[] {
  const { mixedRegions = [] } = cluster;
  return regionOf(cluster) === "" ? [] : mixedRegions.map((nodeRegion) => ({ ...cluster, nodeRegion }));
}

/**
 * Names the clusters that would be in an earlier tier if names were compared without regard to case.
 * @param clusters those among which the policy chooses
 */
export function spellingWarnings(
  { tiers }: FailoverRules,
  own: Locality,
  clusters: readonly PolicyMember[],
): readonly string[] {
  const lowered = tiers.map((tier) =>
    tier.kind === "regions" ? { ...tier, regions: tier.regions.map((name) => name.toLowerCase()) } : tier,
  );
  const missed = Map.groupBy(clusters, (each) => {
    const index = tierIndexOf(lowered, inLowerCase(own), inLowerCase(each));
    return index < tierIndexOf(tiers, own, each) ? tiers[index] : undefined;
  });
  return [...missed].flatMap(([tier, some]) => {
    if (tier === undefined) return [];
    const wanted = tier.kind === "regions" ? tier.regions : placeNamesOf(own);
    return `The tier "${tierText(tier)}" does not include ${namesOf(some)}: ${spellingText(wanted, some)}`;
  });
}

/** Shows the names of the clusters' places that differ from a wanted name only in case, and says what to do. */
export function spellingText(wanted: readonly string[], clusters: readonly Locality[]): string {
  const pairs = clusters.flatMap(placeNamesOf).flatMap((name) => {
    const other = wanted.find((each) => each !== name && each.toLowerCase() === name.toLowerCase());
    return other === undefined ? [] : `${name} differs from ${other}`;
  });
  return `${listText([...new Set(pairs)])} only in case; use one spelling in all node labels, settings and policies`;
}

function placeNamesOf({ region, nodeRegion = "", zone }: Locality): readonly string[] {
  return [region, nodeRegion, zone];
}

export function inLowerCase<T extends Locality>(cluster: T): T {
  const [region, nodeRegion, zone] = placeNamesOf(cluster).map((name) => name.toLowerCase());
  return { ...cluster, region, nodeRegion, zone };
}

/** The first tier that matches the cluster, or the number of tiers if none does. */
function tierIndexOf(tiers: readonly TierRule[], own: Locality, cluster: PolicyMember): number {
  const candidate = { ...cluster, region: regionOf(cluster), nearness: nearnessOf(own, cluster), rttBand: 0 };
  const index = tiers.findIndex((rule) => isMatch(rule, candidate));
  return index < 0 ? tiers.length : index;
}

/** Warns if a tier, a hint or a DNS name takes a cluster for near only because of a name like `0`, `nova` or `RegionOne`. */
export function genericNameWarning(imported: ImportedService): string | undefined {
  const { clusters, failover, nodeZones = [] } = imported;
  const usesZonesOfPods = followsHints(imported) || hasZoneNames(imported);
  const isGuessed = (cluster: ImportedCluster): boolean => {
    const { own, regionMatch, policyTier, nearness, zone = "" } = cluster;
    if (own || regionMatch === "same" || regionMatch === "other") return false;
    const kind = policyTier && failover?.rules.tiers[policyTier.index]?.kind;
    // Outside the own zone, only the default name of the region can have put it in the tier.
    if (kind === "sameZone" || kind === "sameRegion") return nearness > 1 || isGenericZone(zone);
    if (regionMatch === "sameByDefault" && followsHints(imported)) return true;
    return (
      usesZonesOfPods && zonesOf(cluster).some((each) => isGenericZone(each) && nodeZones.includes(each))
    );
  };
  const guessed = isNodeLocal(imported) ? [] : clusters.filter(isGuessed);
  const { sameByDefault, unknown } = Object.groupBy(guessed, ({ regionMatch }) => regionMatch ?? "unknown");
  if (sameByDefault !== undefined)
    return `Traffic may leave the site: this cluster and ${namesOf(sameByDefault)} share only ${DEFAULT_REGION_TEXT}`;
  if (unknown === undefined) return undefined;
  return `Traffic may leave the region: this cluster shares only a zone name like 0 or nova with ${namesOf(unknown)}, and a region is unknown; set region in each cluster, or add the label topology.kubernetes.io/region to nodes that lack it`;
}

export function boundaryWarning(imported: ImportedService): string | undefined {
  const { boundaryBypassedBy: cluster } = imported;
  if (cluster === undefined || isNodeLocal(imported)) return undefined;
  return `Traffic can go to every cluster although failover.default has after: Nothing, because the Service in ${cluster} has trafficDistribution; remove that field, or give the service a FailoverPolicy`;
}
