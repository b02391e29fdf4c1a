import { byText, type ClusterId } from "./names.ts";

/** The highest term that the annotation can express. It is exact as a JavaScript number. */
export const MAX_TERM = 999_999_999_999_999;
/** How far a term may exceed the one that a cluster follows. Otherwise one wrong number could leave no higher term. */
export const MAX_TERM_JUMP = 1_000;
/** Maximum length of {@link Promotion.via}. */
export const MAX_WITNESSES = 3;

/** The term annotation of an export. Term 0 claims nothing: it only consents to terms for the service. */
export interface TermClaim {
  readonly term: number;
  /** The term has no primary, so all exports are used again. */
  readonly isCleared?: true;
}

/** A term of 1 or more that a cluster has accepted. */
export interface Promotion extends TermClaim {
  /** The cluster whose export claimed the term. It is the primary, unless the term is cleared. */
  readonly cluster: ClusterId;
  /** Clusters through whose exports the term was learned, if not from `cluster` itself. Revoking one of them voids it, too. */
  readonly via?: readonly ClusterId[];
}

/** The term annotation of one cluster's export, as this cluster judges it. */
export interface JudgedClaim extends TermClaim {
  readonly cluster: ClusterId;
  /**
   * - `consent`: term 0.
   * - `current`: the term that this cluster follows.
   * - `superseded`: another cluster has a higher term.
   * - `lowered`: the export had a higher term before. The term is 0 if the annotation was removed.
   * - `tied`: another export has the same term, and has won.
   * - `noConsent`: ignored, because the oldest export has no term.
   * - `tooHigh`: ignored, because of {@link MAX_TERM_JUMP}.
   */
  readonly state: "consent" | "current" | "superseded" | "lowered" | "tied" | "noConsent" | "tooHigh";
}

/** What the terms of a service mean for this cluster. */
export interface Terms {
  /** Absent until the first promotion. */
  readonly followed?: Promotion;
  readonly claims: readonly JudgedClaim[];
}

export const TERM_SYNTAX = 'a whole number of up to 15 digits, such as "2", or "2:cleared"';

/** @returns undefined unless the text has the {@link TERM_SYNTAX} */
export function parseTermClaim(text: string): TermClaim | undefined {
  const [, digits, cleared] = /^(\d{1,15})(:cleared)?$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const term = Number(digits);
  return cleared === undefined || term === 0 ? { term } : { term, isCleared: true };
}

export function formatTermClaim({ term, isCleared }: TermClaim): string {
  return isCleared ? `${term}:cleared` : String(term);
}

export function primaryOf(promotion: Promotion | undefined): ClusterId | undefined {
  return promotion?.isCleared ? undefined : promotion?.cluster;
}

/** Orders promotions from the losing to the winning one. For equal terms, a primary wins over none, and then the smaller cluster id. */
export function comparePromotions(a: Promotion, b: Promotion): number {
  return (
    a.term - b.term || Number(b.isCleared ?? 0) - Number(a.isCleared ?? 0) || byText(b.cluster, a.cluster)
  );
}

/** Whether a promotion depends on the word of a revoked cluster. */
export function isVoid(
  { cluster, via = [] }: Promotion,
  isRevoked: (cluster: ClusterId) => boolean,
): boolean {
  return isRevoked(cluster) || via.some((witness) => isRevoked(witness));
}
