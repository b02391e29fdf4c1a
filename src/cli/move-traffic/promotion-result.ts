/** Judges what the daemons report after `promote` has written its term. */
import { namesText } from "../../problems/incident-text.ts";
import { waitingPrimaryText } from "../../problems/unwritten-text.ts";
import type { Explanation } from "../../resolve/report/explain/explain.ts";
import { followingClients } from "../../resolve/report/term-report.ts";
import type { Health } from "../common/health.ts";
import { hasContact, type PromotionPlan, type Site } from "./promotion-plan.ts";

export interface Confirmation {
  readonly health: Health;
  readonly message: string;
  /** The cluster can still confirm the term by itself. */
  readonly isPending?: boolean;
  /** The cluster's id, if its clients could still reach its own copy, which is no longer the primary. */
  readonly reachableCopy?: string;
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
  const clients = followingClients(explanation?.sidecarsMayStay);
  if (terms === undefined || terms.term < term) {
    if (isCleared && (terms?.primary ?? terms?.forgotten ?? site.explanation?.terms?.primary) === undefined)
      return { health: "ok", message: `has no primary: ${clients} use all exports` };
    const peer = explanation?.clusters.find(({ cluster }) => cluster === holder.id);
    if (peer?.verdict === "unreachable")
      return {
        health: "warning",
        message: `not confirmed: it has no contact with ${holder.id}. Its clients do not move until you restore that contact`,
      };
    return pending(`it follows term ${terms?.term ?? 0}`);
  }
  const effect =
    terms.primary === undefined ? `${clients} use all exports` : `${clients} use only ${terms.primary}`;
  if (terms.primary !== to)
    return { health: "critical", message: `another promotion has set term ${terms.term}: ${effect}` };
  if (terms.loss !== undefined) return pending(`its clients cannot use ${to}: see explain`);
  if (!terms.stored) return pending(`term ${terms.term} is not stored in its ClusterSetMember`);
  if (!terms.applied) {
    const hasCopy = explanation!.clusters.some(({ cluster }) => cluster === site.id);
    return judgeUnapplied(
      terms,
      holder.id,
      hasCopy && !isCleared && site.id !== holder.id ? site.id : undefined,
    );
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

/** For a cluster that follows the term, but has not written its objects yet. */
function judgeUnapplied(
  { waitsForLocalPods, refusal }: NonNullable<Explanation["terms"]>,
  primary: string,
  reachableCopy: string | undefined,
): Confirmation {
  const reasons = waitsForLocalPods
    ? [`its ${waitingPrimaryText(primary)}`]
    : [
        "its EndpointSlices still lead to other endpoints",
        ...(reachableCopy ? [reachableCopyText(reachableCopy)] : []),
      ];
  const unapplied = { ...pending(reasons.join(". ")), ...(reachableCopy && { reachableCopy }) };
  // The daemon repeats a refused write only after 30 s, and clients may use two databases until then: report it at once.
  return refusal === undefined
    ? unapplied
    : { health: "warning", message: `${unapplied.message}. ${refusal}` };
}

/** Until a derived Service has lost its selector, Kubernetes adds each local pod that becomes ready. */
function reachableCopyText(cluster: string): string {
  return `Keep the copy in ${cluster} stopped until the term is confirmed: if it runs, the clients there can reach it`;
}

/** Describes what `promote` waits for. @returns undefined if no cluster is pending */
export function waitingText(
  all: readonly (Confirmation & { readonly context: string })[],
  term: number,
): string | undefined {
  const waiting = all.filter(({ isPending }) => isPending);
  if (waiting.length === 0) return undefined;
  const goal = `${waiting.map(({ context }) => context).join(", ")} to follow term ${term}`;
  const copies = waiting.flatMap(({ reachableCopy }) => reachableCopy ?? []);
  return copies.length === 0 ? goal : `${goal}. ${reachableCopyText(namesText(copies))}`;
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
