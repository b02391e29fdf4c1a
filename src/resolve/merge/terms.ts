import type { ClusterId } from "../../model/names.ts";
import type { ServiceExportState } from "../../model/record.ts";
import {
  comparePromotions,
  isVoid,
  type JudgedClaim,
  MAX_TERM_JUMP,
  MAX_WITNESSES,
  type Promotion,
  primaryOf,
  type Terms,
} from "../../model/term.ts";

export interface TermInput {
  /** The promotion that this cluster has followed so far. */
  readonly known: Promotion | undefined;
  readonly isRevoked: (cluster: ClusterId) => boolean;
  /** Whether a cluster's exports were received since the start. Those that are restored from the API have no terms. */
  readonly hasSynced: (cluster: ClusterId) => boolean;
}

/** A promotion as the export of one cluster publishes it. */
interface Report {
  readonly from: ClusterId;
  readonly promotion: Promotion;
}

/**
 * Decides which promotion this cluster follows: the highest one that it knows or that an export publishes. The result is lower
 * than `known` only if that is void.
 * @param exports in order of precedence, without those of revoked clusters
 * @returns undefined if the service has no terms
 */
export function decideTerms(exports: readonly ServiceExportState[], input: TermInput): Terms | undefined {
  const { known, isRevoked } = input;
  if (known === undefined && !exports.some(hasTerm)) return undefined;
  // A stored term proves that consent was given, also after the export that gave it is gone.
  const hasConsent = known !== undefined || hasTerm(exports[0]!);
  const reports = hasConsent ? exports.flatMap((state) => reportsOf(state, isRevoked)) : [];
  let followed = known && !isVoid(known, isRevoked) ? known : undefined;
  for (const { promotion } of reports.toSorted((a, b) => byRank(a.promotion, b.promotion))) {
    if (followed !== undefined && byRank(promotion, followed) <= 0) continue;
    const isInReach = promotion.term <= Math.max(followed?.term ?? 0, known?.term ?? 0) + MAX_TERM_JUMP;
    if (isInReach || isSeconded(promotion, reports)) followed = promotion;
  }
  const claims = exports.flatMap((state) => judge(state, followed, hasConsent, input));
  return { ...(followed && { followed }), claims };
}

/**
 * The promotion that decides whether an export is used. An export that publishes itself as superseded is believed even if this
 * cluster cannot follow that term, for lack of consent or because of the jump: a cluster may always give up its own traffic.
 */
export function promotionFor(
  { cluster, record }: ServiceExportState,
  followed: Promotion | undefined,
  { isRevoked }: TermInput,
): Promotion | undefined {
  const published = record.followed;
  if (published === undefined || published.term <= (followed?.term ?? 0)) return followed;
  const isSuperseded = (primaryOf(published) ?? cluster) !== cluster && !isVoid(published, isRevoked);
  return isSuperseded ? published : followed;
}

function hasTerm({ record }: ServiceExportState): boolean {
  return record.claim !== undefined || record.followed !== undefined;
}

/**
 * Lists what an export publishes: the promotion that its cluster follows, and its own claim. The claim counts only if it is
 * higher, so an export that gets a copy of the primary's term cannot take over.
 */
function reportsOf(
  { cluster, record }: ServiceExportState,
  isRevoked: TermInput["isRevoked"],
): readonly Report[] {
  const followed = record.followed && !isVoid(record.followed, isRevoked) ? record.followed : undefined;
  const promotions: Promotion[] = [];
  if (followed?.cluster === cluster) promotions.push(followed);
  else if (followed !== undefined) promotions.push({ ...followed, via: [...(followed.via ?? []), cluster] });
  if (record.claim !== undefined && record.claim.term > (followed?.term ?? 0))
    promotions.push({ ...record.claim, cluster });
  return promotions
    .filter(({ via = [] }) => via.length <= MAX_WITNESSES)
    .map((promotion) => ({ from: cluster, promotion }));
}

/** Of two reports of the same promotion, the more direct one wins: fewer revocations can void it. */
function byRank(a: Promotion, b: Promotion): number {
  return comparePromotions(a, b) || (b.via?.length ?? 0) - (a.via?.length ?? 0);
}

/** Whether two clusters publish a promotion. A cluster that is new or was cut off has not seen the steps that led to it. */
function isSeconded(promotion: Promotion, reports: readonly Report[]): boolean {
  const same = reports.filter((report) => comparePromotions(report.promotion, promotion) === 0);
  return new Set(same.map(({ from }) => from)).size > 1;
}

function judge(
  { cluster, record }: ServiceExportState,
  followed: Promotion | undefined,
  hasConsent: boolean,
  { hasSynced }: TermInput,
): readonly JudgedClaim[] {
  const isHolder = followed?.cluster === cluster;
  const lacksClaim = isHolder && !followed.isCleared && hasSynced(cluster);
  const claim = record.claim ?? (lacksClaim ? { term: 0 } : undefined);
  if (claim === undefined) return [];
  const as = (state: JudgedClaim["state"]) => [{ ...claim, cluster, state }];
  if (claim.term > (followed?.term ?? 0)) return as(hasConsent ? "tooHigh" : "noConsent");
  const isSameTerm = claim.term === followed?.term;
  if (isHolder) return as(isSameTerm && claim.isCleared === followed.isCleared ? "current" : "lowered");
  if (claim.term === 0) return as("consent");
  if (!isSameTerm) return as("superseded");
  return as(claim.isCleared && followed.isCleared ? "current" : "tied");
}
