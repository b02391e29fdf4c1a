import type { ImportedService } from "../../model/imported-service.ts";
import type { ClusterId } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import { formatTermClaim, type JudgedClaim, MAX_TERM_JUMP, primaryOf } from "../../model/term.ts";
import { TERM_ANNOTATION } from "../../model/well-known-labels.ts";
import { listText } from "../../text/printable.ts";
import { MAX_NAMED } from "../traffic/failover-text.ts";

/** How far this cluster has carried out the term that it follows. */
export interface TermProgress {
  /** Whether the term is in this cluster's ClusterSetMember, so that it survives a restart. */
  readonly stored: boolean;
  /** Whether the EndpointSlices of the import and of its attached Services lead only to the planned endpoints. */
  readonly applied: boolean;
}

/** The terms of a service in `/explain`. Names of fields are a public interface. */
export interface ExplainedTerms extends TermProgress {
  /** The term that this cluster follows; 0 before the first promotion. */
  readonly term: number;
  /** Absent before the first promotion, and if the term is cleared. */
  readonly primary?: ClusterId;
  /** The annotations of the exports. */
  readonly claims: readonly (Pick<JudgedClaim, "cluster" | "term" | "state"> & {
    readonly cleared: boolean;
  })[];
}

export function explainTerms({ terms }: ImportedService, progress: TermProgress): ExplainedTerms | undefined {
  if (terms === undefined) return undefined;
  const primary = primaryOf(terms.followed);
  return {
    term: terms.followed?.term ?? 0,
    ...(primary !== undefined && { primary }),
    ...progress,
    claims: terms.claims.map(({ cluster, term, isCleared = false, state }) => {
      return { cluster, term, cleared: isCleared, state };
    }),
  };
}

const STATE_TEXTS: Readonly<Record<JudgedClaim["state"], string>> = {
  consent: "it consents to promotions",
  current: "it is the highest",
  superseded: "it is superseded",
  lowered: "it was lowered, which changes nothing",
  tied: "another export has the same",
  noConsent: "it is ignored, because the oldest export has no term",
  tooHigh: `it is ignored, because it is more than ${MAX_TERM_JUMP} above the current one`,
};

export function termLines({ term, primary, stored, claims }: ExplainedTerms): readonly string[] {
  const effect = primary === undefined ? "cleared, so all exports count" : `clients use only ${primary}`;
  return [
    term === 0 ? "term: none yet" : `term ${term}: ${effect}${stored ? "" : " (not stored yet)"}`,
    ...claims.map((claim) => `  ${claim.cluster} has term ${claim.term}: ${STATE_TEXTS[claim.state]}`),
  ];
}

export interface TermProblem {
  readonly code: ProblemCode;
  readonly message: string;
}

export function termProblems({ terms, clusters }: ImportedService): readonly TermProblem[] {
  if (terms === undefined) return [];
  const { followed, claims } = terms;
  const about = (state: JudgedClaim["state"], code: ProblemCode, toText: (names: string) => string) => {
    const names = claims.flatMap((claim) => (claim.state === state ? claim.cluster : []));
    return names.length === 0 ? [] : [{ code, message: toText(listText(names, MAX_NAMED)) }];
  };
  const term = followed?.term ?? 0;
  const used = primaryOf(followed) ?? "all exports";
  return [
    ...about(
      "tied",
      "TermTied",
      (names) =>
        `${names} and ${followed?.cluster} both claim term ${term}, and clients use ${used}. Promote the right cluster`,
    ),
    ...about(
      "lowered",
      "TermLowered",
      (names) =>
        `The export in ${names} has lost term ${term}, which stays in effect. Set its annotation ${TERM_ANNOTATION} to "${formatTermClaim(followed!)}" again, also in Git`,
    ),
    ...about(
      "noConsent",
      "TermIgnored",
      (names) =>
        `The term of ${names} is ignored, because the oldest export, in ${clusters[0]!.cluster}, has none. Run promote with both contexts, or remove the annotation ${TERM_ANNOTATION}`,
    ),
    ...about(
      "tooHigh",
      "TermIgnored",
      (names) =>
        `The term of ${names} is ignored, because it is more than ${MAX_TERM_JUMP} above term ${term}. Lower or remove the annotation ${TERM_ANNOTATION}`,
    ),
  ];
}
