import type { FailoverRules, TierRule } from "../../model/failover.ts";
import type { Nearness, PolicyTier } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import { isSelected, type Labels, selectorText } from "../../model/selector.ts";
import { bandText } from "./rtt-bands.ts";

/** The properties of a cluster that decide its tier. */
export interface TierCandidate {
  readonly cluster: ClusterId;
  readonly nearness: Nearness;
  readonly region: string;
  readonly rttBand: number;
  /** Labels of its ClusterSetMember. */
  readonly labels: Labels;
}

/**
 * Finds the first tier (preference level of a failover policy) that matches the cluster. If none matches, `after` decides. With
 * `rest`, the cluster gets an additional tier according to its round trip time. With `nothing`, it gets no tier.
 */
export function findTier(
  { tiers, after }: Pick<FailoverRules, "tiers" | "after">,
  candidate: TierCandidate,
): PolicyTier | undefined {
  const index = tiers.findIndex((rule) => isMatch(rule, candidate));
  if (index >= 0) return { index, title: tierText(tiers[index]!) };
  if (after === "nothing") return undefined;
  return { index: tiers.length + candidate.rttBand, title: `other clusters, ${bandText(candidate.rttBand)}` };
}

/** Whether the rule matches the cluster, regardless of earlier tiers. */
export function isMatch(rule: TierRule, { cluster, nearness, region, labels }: TierCandidate): boolean {
  switch (rule.kind) {
    case "ownCluster":
      return nearness === 0;
    case "sameZone":
      return nearness <= 1;
    case "sameRegion":
      return nearness <= 2;
    case "clusters":
      return rule.clusters.includes(cluster);
    case "regions":
      return rule.regions.includes(region);
    case "labels":
      return isSelected(labels, rule.selector);
  }
}

/** For example `own cluster` or `clusters west, north`. */
export function tierText(rule: TierRule): string {
  switch (rule.kind) {
    case "ownCluster":
      return "own cluster";
    case "sameZone":
      return "same zone";
    case "sameRegion":
      return "same region";
    case "clusters":
      return `${rule.clusters.length === 1 ? "cluster" : "clusters"} ${rule.clusters.join(", ")}`;
    case "regions":
      return `${rule.regions.length === 1 ? "region" : "regions"} ${rule.regions.join(", ")}`;
    case "labels":
      return `clusters labelled ${selectorText(rule.selector)}`;
  }
}

/** For example `own cluster, same region, then nothing`. */
export function orderText({ tiers, after }: Pick<FailoverRules, "tiers" | "after">): string {
  const end = after === "rest" ? "other clusters by round trip" : "nothing";
  return [...tiers.map(tierText), tiers.length === 0 ? end : `then ${end}`].join(", ");
}
