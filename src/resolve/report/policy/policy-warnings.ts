import {
  DEFAULT_RULES,
  DEFAULT_WEIGHT,
  type FailoverRules,
  type ProbeRules,
  type TierRule,
} from "../../../model/failover.ts";
import type { ImportedService, Nearness } from "../../../model/imported-service.ts";
import { regionOf } from "../../../model/location.ts";
import { byText, type ClusterId, nameOf } from "../../../model/names.ts";
import { type Labels, selectorText } from "../../../model/selector.ts";
import { exceedsDnsCap } from "../../outputs/dns-cap.ts";
import { type Locality, nearnessOf } from "../../selection/locality.ts";
import { isNodeLocal, NODE_LOCAL } from "../../selection/node-local.ts";
import { findTier, isMatch, type TierCandidate, tierText } from "../../selection/tier-order.ts";
import {
  genericNameWarning,
  missingRegionWarnings,
  mixedRegionWarnings,
  spellingWarnings,
} from "../warnings/location-warnings.ts";
import { returnWarning } from "../warnings/return-warning.ts";
import { shareWarning } from "../warnings/share-warning.ts";
import { standbyWarning } from "./standby.ts";

/** A known cluster, with the properties that policies select by. */
export interface PolicyMember extends Locality {
  /** Labels of its ClusterSetMember. */
  readonly labels: Labels;
}

/** A valid setting of a policy that has no effect, or not the intended one. */
export interface PolicyWarning {
  readonly reason:
    | "UnknownCluster"
    | "UnknownRegion"
    | "RegionMissing"
    | "NoMemberSelected"
    | "TierNeverUsed"
    | "NoPortToProbe"
    | "NodeLocalTraffic"
    | "SharesFarOff"
    | "ReturnToFewPods"
    | "NoStandby"
    | "WithoutEffect";
  /** Describes the problem and how to fix it. */
  readonly message: string;
}

const MAX_NAMES = 64;
const UNKNOWN_MEMBER: PolicyMember = { cluster: "" as ClusterId, region: "", zone: "", labels: {} };

/**
 * Warnings for unknown clusters, and for tiers without clusters. The policy still applies, because the clusters may join later.
 * @param services the services to which the policy applies
 */
export function warningsForTiers(
  rules: FailoverRules,
  services: readonly ImportedService[],
  members: readonly PolicyMember[],
  self: ClusterId,
): readonly PolicyWarning[] {
  const exporters = services.flatMap(({ clusters }) => clusters);
  const regions = new Set(
    [...members.map(regionOf), ...exporters.map(({ region = "" }) => region)].filter(Boolean),
  );
  const own = members.find(({ cluster }) => cluster === self) ?? UNKNOWN_MEMBER;
  const candidates = toCandidates(own, members);
  return [
    ...warnOfUnknownClusters(rules, members),
    ...rules.tiers.flatMap((tier) => warnOfEmptyTier(tier, candidates, regions)),
    ...warnOfHiddenTiers(rules, candidates, own),
  ];
}

/**
 * Warnings for clusters whose place the policy needs, if it is unknown or ambiguous.
 * @param services only their exporters count. Undefined for the default policy, for which all members do
 */
export function warningsForRegions(
  rules: FailoverRules,
  services: readonly ImportedService[] | undefined,
  members: readonly PolicyMember[],
  self: ClusterId,
): readonly PolicyWarning[] {
  const own = members.find(({ cluster }) => cluster === self);
  if (own === undefined) return [];
  const exporters =
    services && new Set(services.flatMap(({ clusters }) => clusters.map(({ cluster }) => cluster)));
  const concerned = members.filter(({ cluster }) => exporters?.has(cluster) ?? true);
  const messages = new Set([
    ...spellingWarnings(rules, own, concerned),
    ...missingRegionWarnings(rules, own, concerned),
    ...mixedRegionWarnings(rules, own, concerned),
    ...(services ?? []).flatMap((each) => genericNameWarning(each) ?? []),
  ]);
  return Array.from(messages, (message) => ({ reason: "RegionMissing", message }));
}

/** Warnings that depend only on the rules, and not on the clusters and services that exist. */
export function warningsForRules(rules: FailoverRules, self: Locality): readonly PolicyWarning[] {
  const own = { ...self, labels: {} };
  const others = clustersIn(rules).filter((cluster) => cluster !== own.cluster);
  const candidates = toCandidates(own, [own, ...others.map((cluster) => ({ ...UNKNOWN_MEMBER, cluster }))]);
  return [...warnOfHiddenTiers(rules, candidates, own), ...idleLimits(rules).map(withoutEffect)];
}

function toCandidates(own: PolicyMember, members: readonly PolicyMember[]): readonly TierCandidate[] {
  return members.map((member) => ({
    ...member,
    region: regionOf(member),
    nearness: nearnessOf(own, member),
    rttBand: 0,
  }));
}

function warnOfUnknownClusters(
  rules: FailoverRules,
  members: readonly PolicyMember[],
): readonly PolicyWarning[] {
  const known = members.map(({ cluster }) => cluster);
  const unknown = clustersIn(rules).filter((cluster) => !known.includes(cluster));
  if (unknown.length === 0) return [];
  const message = `No member of the clusterset is called ${unknown.join(", ")}; ${knownText(known)}`;
  return [{ reason: "UnknownCluster", message }];
}

function clustersIn({ tiers, weights, reserve }: FailoverRules): readonly ClusterId[] {
  const named = [
    ...tiers.flatMap((tier) => (tier.kind === "clusters" ? tier.clusters : [])),
    ...weights.map(({ cluster }) => cluster),
    ...(reserve.clusters ?? []),
  ];
  return [...new Set(named)];
}

function warnOfEmptyTier(
  tier: TierRule,
  candidates: readonly TierCandidate[],
  regions: ReadonlySet<string>,
): readonly PolicyWarning[] {
  if (tier.kind === "regions") {
    const unknown = tier.regions.filter((region) => !regions.has(region));
    if (unknown.length === 0) return [];
    const message = `No member of the clusterset is in region ${unknown.join(", ")}; ${knownText([...regions])}`;
    return [{ reason: "UnknownRegion", message }];
  }
  if (tier.kind !== "labels" || candidates.some((candidate) => isMatch(tier, candidate))) return [];
  const message = `No ClusterSetMember has the labels ${selectorText(tier.selector)}; label one, or change the selector of the tier`;
  return [{ reason: "NoMemberSelected", message }];
}

function knownText(names: readonly string[]): string {
  if (names.length === 0) return "none is known";
  return `known are ${[...names].sort(byText).slice(0, MAX_NAMES).join(", ")}`;
}

/** Warns of tiers that are always empty: a cluster belongs to the first tier that matches it, and earlier tiers match first. */
function warnOfHiddenTiers(
  { tiers }: FailoverRules,
  candidates: readonly TierCandidate[],
  own: PolicyMember,
): readonly PolicyWarning[] {
  return tiers.flatMap((tier, at): readonly PolicyWarning[] => {
    // Ignore earlier tiers with labels, because the labels of clusters that join later are not known.
    const earlier = tiers.slice(0, at).filter(({ kind }) => kind !== "labels");
    const examples = exampleMatches(tier, candidates, own);
    const isHidden = examples.every((example) => earlier.some((before) => isMatch(before, example)));
    if (examples.length === 0 || !isHidden) return [];
    const message = `No cluster is ever in the tier "${tierText(tier)}", because earlier tiers match all its clusters; move it before them, or remove it`;
    return [{ reason: "TierNeverUsed", message }];
  });
}

/** Returns an example of each kind of cluster that a tier matches. If earlier tiers match them all, the tier stays empty. */
function exampleMatches(
  tier: TierRule,
  candidates: readonly TierCandidate[],
  own: PolicyMember,
): readonly TierCandidate[] {
  const example = (nearness: Nearness, region: string) => {
    return { ...UNKNOWN_MEMBER, nearness, region, rttBand: 0 };
  };
  switch (tier.kind) {
    case "ownCluster":
      return [{ ...own, region: regionOf(own), nearness: 0, rttBand: 0 }];
    case "sameZone":
      return [example(1, "")]; // A cluster that reports no region can be in the same zone.
    case "sameRegion":
      return [example(1, ""), example(2, regionOf(own))];
    case "clusters":
      return candidates.filter((candidate) => isMatch(tier, candidate));
    case "regions":
      return tier.regions.map((region) => example(region === regionOf(own) ? 2 : 3, region));
    case "labels":
      return [];
  }
}

export function warningsForNodeLocal(services: readonly ImportedService[]): readonly PolicyWarning[] {
  return services.filter(isNodeLocal).map(({ service, clusters }): PolicyWarning => {
    const oldest = clusters.length > 1 ? ", whose export is the oldest" : "";
    const message = `${nameOf(service)} has ${NODE_LOCAL}, so a pod reaches only endpoints on its own node, and no other cluster takes over; write internalTrafficPolicy: Cluster in its Service in ${clusters[0]?.cluster}${oldest}`;
    return { reason: "NodeLocalTraffic", message };
  });
}

export function warningsForShares(services: readonly ImportedService[]): readonly PolicyWarning[] {
  return services.flatMap((imported): readonly PolicyWarning[] => {
    const warning = shareWarning(imported);
    return warning === undefined
      ? []
      : [{ reason: "SharesFarOff", message: `${nameOf(imported.service)}: ${warning}` }];
  });
}

export function warningsForReturns(services: readonly ImportedService[]): readonly PolicyWarning[] {
  return services.flatMap((imported): readonly PolicyWarning[] => {
    const warning = returnWarning(imported);
    return warning ? [{ reason: "ReturnToFewPods", message: `${nameOf(imported.service)}: ${warning}` }] : [];
  });
}

export function warningsForStandbys(
  services: readonly ImportedService[],
  members: readonly PolicyMember[],
): readonly PolicyWarning[] {
  const known = members.map(({ cluster }) => cluster);
  return services.flatMap((imported): readonly PolicyWarning[] => {
    const message = standbyWarning(imported, known);
    return message === undefined ? [] : [{ reason: "NoStandby", message }];
  });
}

/** Warnings for weights, reserves, limits and DNS settings without effect. */
export function warningsForOptions(
  rules: FailoverRules,
  services: readonly ImportedService[],
  members: readonly PolicyMember[],
  self: ClusterId,
): readonly PolicyWarning[] {
  const own = members.find(({ cluster }) => cluster === self) ?? UNKNOWN_MEMBER;
  const tiers = new Map(
    toCandidates(own, members).map((each) => [each.cluster, findTier(rules, each)?.index]),
  );
  const messages = [
    ...idleWeights(rules, tiers),
    ...idleReserves(rules, tiers),
    ...idleLimits(rules),
    ...idleDns(rules, services),
  ];
  return messages.map(withoutEffect);
}

function withoutEffect(message: string): PolicyWarning {
  return { reason: "WithoutEffect", message };
}

/** Index of the tier of each known cluster; undefined if the policy has no tier for the cluster. */
type TierIndexes = ReadonlyMap<ClusterId, number | undefined>;

/** Finds weights without effect. A weight above 0 has an effect only if other clusters are in the same tier. */
function idleWeights({ weights }: FailoverRules, tiers: TierIndexes): readonly string[] {
  return weights.flatMap(({ cluster, weight }) => {
    const index = tiers.get(cluster);
    if (weight === 0 || weight === DEFAULT_WEIGHT || index === undefined) return [];
    return [...tiers.values()].filter((other) => other === index).length === 1
      ? `The weight of ${cluster} has no effect, because no other cluster is in its tier; name it and others in one tier of type Clusters`
      : [];
  });
}

function idleReserves({ reserve }: FailoverRules, tiers: TierIndexes): readonly string[] {
  return [...tiers].flatMap(([cluster, index]) =>
    index === undefined && reserve.clusters?.includes(cluster)
      ? `${cluster} is in no tier, so it cannot be a reserve; add a tier for it, or set after: Rest`
      : [],
  );
}

function idleLimits({ mode, overprovisioning, panicThreshold }: FailoverRules): readonly string[] {
  const isDefault =
    overprovisioning === DEFAULT_RULES.overprovisioning && panicThreshold === DEFAULT_RULES.panicThreshold;
  return mode === "spill" || isDefault
    ? []
    : ["overprovisioningPercent and panicPercent have no effect with mode: ActivePassive; set mode: Spill"];
}

function idleDns({ dns, probe }: FailoverRules, services: readonly ImportedService[]): readonly string[] {
  const [first] = services;
  if (first === undefined || services.some(({ type }) => type !== first.type)) return [];
  const name = nameOf(first.service);
  const isDefault = dns.headless === "all" && dns.srv === "equal";
  if (first.type === "ClusterSetIP")
    return isDefault && dns.topology === undefined
      ? []
      : [`dns is for headless services, and ${name} is not headless; remove it`];
  const hasTiers = services.some(({ failover }) => failover?.routes.some(({ tiers }) => tiers.length > 1));
  // A policy may exist only for its probe.
  if (!isDefault || !hasTiers || probe !== undefined) return [];
  const isCapped = services.some(exceedsDnsCap);
  const listed = isCapped ? "later tiers too whenever it has room for them" : "all tiers";
  return [
    `${name} is headless, so its name resolves to the ready endpoints of ${listed}; for the nearest only, set dns.headless: Nearest`,
  ];
}

/** Warns of services that have no port for the probe. Only TCP ports can be probed. */
export function warningsForProbe(
  probe: ProbeRules | undefined,
  services: readonly ImportedService[],
): readonly PolicyWarning[] {
  if (probe === undefined) return [];
  return services.flatMap(({ service, ports }): readonly PolicyWarning[] => {
    const names = ports.flatMap(({ name, protocol }) => (protocol === "TCP" ? [name] : []));
    if (probe.port === undefined ? names.length > 0 : names.includes(probe.port)) return [];
    const named = names.filter((name) => name !== "");
    const other = named.length === 0 ? "" : `write ${named.join(" or ")} as probe.port, or `;
    const message =
      names.length === 0
        ? `${nameOf(service)} has no TCP port to probe; remove probe`
        : `${nameOf(service)} has no TCP port called ${probe.port}; ${other}remove probe.port to probe the first port`;
    return [{ reason: "NoPortToProbe", message }];
  });
}
