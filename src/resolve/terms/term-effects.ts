/**
 * Derives the effects of the current promotion: which exports clients may use, the state of each annotation, and which members disagree.
 */
import type { Eligibility } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { ServiceExportState } from "../../model/record.ts";
import {
  type Dissenter,
  isOfOtherInstance,
  isSameClaim,
  type JudgedClaim,
  type KnownTerms,
  type PrimaryLoss,
  type Promotion,
  primaryOf,
  type Terms,
} from "../../model/term.ts";
import { findRevoked, type TermView } from "./term-view.ts";

export function findLoss(followed: Promotion | undefined, view: TermView): PrimaryLoss | undefined {
  if (followed === undefined || followed.isCleared) return undefined;
  const { members } = view.input;
  const revoked = findRevoked(followed, members);
  if (revoked !== undefined) return { kind: "revoked", cluster: revoked };
  if (isOfOtherInstance(followed, members.instanceOf(followed.cluster))) return { kind: "rebuilt" };
  const record = view.records.get(followed.cluster);
  if (record === undefined) return { kind: "noExport" };
  return record.withheldEndpoints === undefined ? undefined : { kind: "recreated" };
}

/**
 * Returns why clients must not use an export; undefined if they may use it.
 * An export that names another cluster as the primary is excluded, even if this cluster has refused that promotion. A cluster is always
 * allowed to give up its own traffic.
 */
export function findExclusion(
  { cluster, record }: ServiceExportState,
  { followed, loss }: Partial<Terms> = {},
): Eligibility | undefined {
  const isOfOther = (promotion: Promotion | undefined): promotion is Promotion =>
    (primaryOf(promotion) ?? cluster) !== cluster;
  const because = ({ cluster: primary, term }: Promotion) => ({ kind: "notPrimary", primary, term }) as const;
  if (followed !== undefined && loss !== undefined) return { ...because(followed), isLost: true };
  const { term = 0 } = followed ?? {};
  if (isOfOther(followed)) return because(followed);
  if (record.hasForgottenTerms) return { kind: "notPrimary" };
  return isOfOther(record.followed) && record.followed.term > term ? because(record.followed) : undefined;
}

export function judgeClaims({ followed, ignored }: KnownTerms, view: TermView): readonly JudgedClaim[] {
  const { self, members } = view.input;
  const isPrimary = (cluster: ClusterId) =>
    primaryOf(followed) === cluster &&
    !isOfOtherInstance(followed!, members.instanceOf(cluster)) &&
    view.records.get(cluster)?.withheldEndpoints === undefined;
  const stateOf = ({ cluster, ...claim }: Omit<JudgedClaim, "state">): JudgedClaim["state"] => {
    if (claim.term > (followed?.term ?? 0)) {
      if (view.isTooHigh(claim, followed)) return "tooHigh";
      const oldest = view.oldest?.cluster;
      const awaitsOldest = cluster === self ? ignored?.awaits === oldest : cluster !== oldest;
      return awaitsOldest && !view.hasConsent(followed) ? "noConsent" : "ignored";
    }
    // A claim that equals the followed promotion is `current` only on the primary's export. A cleared term has no primary, so such a claim
    // is `current` on any export.
    if (isSameClaim(claim, followed) && (isPrimary(cluster) || claim.isCleared)) return "current";
    if (isPrimary(cluster)) return "lowered";
    if (claim.term === 0) return "consent";
    return claim.term === followed?.term && cluster !== followed.cluster ? "tied" : "superseded";
  };
  return [...view.records.keys()].flatMap((cluster) => {
    // Treat a primary whose annotation was removed as claiming term 0, so that its state is `lowered`.
    const claim = view.claims.get(cluster) ?? (isPrimary(cluster) && view.showsTerms(cluster) && { term: 0 });
    return claim ? { ...claim, cluster, state: stateOf({ ...claim, cluster }) } : [];
  });
}

/**
 * Lists the reachable members that disagree with this cluster about which cluster is the primary. A member with neither an export nor a
 * report is left out, because it may not import the service at all.
 */
export function findDissenters(followed: Promotion | undefined, view: TermView): readonly Dissenter[] {
  const { self, members } = view.input;
  const exporters = view.records.keys().filter((cluster) => view.showsTerms(cluster));
  return [...new Set([...exporters, ...view.reports.keys()])].sort().flatMap((cluster) => {
    const theirs = view.reports.get(cluster)?.followed;
    if (cluster === self || !members.isReachable(cluster) || hasSamePrimary(theirs, followed)) return [];
    return { cluster, ...(theirs && { followed: theirs }) };
  });
}

function hasSamePrimary(a: Promotion | undefined, b: Promotion | undefined): boolean {
  return (
    primaryOf(a) === primaryOf(b) && (primaryOf(a) === undefined || !isOfOtherInstance(a!, b?.instanceUid))
  );
}
