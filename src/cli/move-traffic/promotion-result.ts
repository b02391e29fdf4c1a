/** Judges what the daemons report after `promote` has written its term. */
import { waitingPrimaryText } from "../../problems/unwritten-text.ts";
import type { Explanation } from "../../resolve/report/explain.ts";
import type { Health } from "../common/health.ts";
import { hasContact, type PromotionPlan, type Site } from "./promotion-plan.ts";

export interface Confirmation {
  readonly health: Health;
  readonly message: string;
  /** The cluster can still confirm the term by itself. */
  readonly isPending?: boolean;
}

export function pending(reason: string): Confirmation {
  return { health: "warning", message: `not confirmed: ${reason}`, isPending: true };
}

/** @param site what the cluster reported before the promotion */
export function judgeConfirmation(
  site: Site,
  explanation: Explanation | undefined,
  { term, holder, isCleared }: PromotionPlan<Site>,
  sites: readonly Site[],
): Confirmation {
  const to = isCleared ? undefined : holder.id;
  const terms = explanation?.terms;
  if (terms === undefined || terms.term < term) {
    if (isCleared && (terms?.primary ?? terms?.forgotten ?? site.explanation?.terms?.primary) === undefined)
      return { health: "ok", message: "has no primary: clients use all exports" };
    const peer = explanation?.clusters.find(({ cluster }) => cluster === holder.id);
    if (peer?.verdict === "unreachable")
      return {
        health: "warning",
        message: `not confirmed: it has no contact with ${holder.id}. Its clients do not move until you restore that contact`,
      };
    return pending(`it follows term ${terms?.term ?? 0}`);
  }
  const effect =
    terms.primary === undefined ? "clients use all exports" : `clients use only ${terms.primary}`;
  if (terms.primary !== to)
    return { health: "critical", message: `another promotion has set term ${terms.term}: ${effect}` };
  if (terms.loss !== undefined) return pending(`its clients cannot use ${to}: see explain`);
  if (!terms.stored) return pending(`term ${terms.term} is not stored in its ClusterSetMember`);
  if (!terms.applied) {
    const unapplied = pending(
      terms.waitsForLocalPods
        ? `its ${waitingPrimaryText(holder.id)}`
        : "its EndpointSlices still lead to other endpoints",
    );
    // The daemon repeats a refused write only after 30 s, and clients may use two databases until then: report it at once.
    return terms.refusal === undefined
      ? unapplied
      : { health: "warning", message: `${unapplied.message}. ${terms.refusal}` };
  }
  const behind = terms.dissenters?.find(({ cluster }) => sites.some(({ id }) => id === cluster));
  if (behind !== undefined) return pending(`${behind.cluster} still reports term ${behind.term} to it`);
  const message = `follows term ${terms.term}: ${effect}`;
  const loser = terms.claims.find(({ state }) => state === "tied")?.cluster;
  if (loser === undefined) return { health: "ok", message };
  return {
    health: "warning",
    message: `${message}. ${loser} claims the same term and has lost: repeat this command to end the tie`,
  };
}

/** Warns of promotions that the contexts cannot know of. The primary that is replaced does not count: that is an ordinary failover. */
export function listUnknownTerms(
  { term, holder }: PromotionPlan<Site>,
  sites: readonly Site[],
): readonly string[] {
  const { terms, clusters = [] } = holder.explanation ?? {};
  const risk = `may hold a term that wins over term ${term} once there is contact`;
  if (terms?.forgotten && sites.length === 1)
    return [`${holder.id} has forgotten the terms, so another cluster ${risk}`];
  return clusters
    .filter(
      ({ cluster }) =>
        terms?.primary !== undefined && cluster !== terms.primary && !hasContact(cluster, sites),
    )
    .map(({ cluster }) => `${cluster} is out of contact, and ${risk}. Repeat promote with its context too`);
}
