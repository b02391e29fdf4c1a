/**
 * Finds what only a command with several contexts can see: FailoverPolicies that contradict each other, different
 * primaries, and incomplete revocations.
 */

import { isMember, isOutOfContact } from "../../model/member.ts";
import type { PolicyChoice } from "../../resolve/report/policy/policy-choice.ts";
import { listText } from "../../text/printable.ts";
import { clustersetKey, type IdentifiedContext } from "../duplicate-ids.ts";
import { type NewestPromotion, type Problem, problemOf } from "../problem.ts";

const MAX_NAMED = 5;

/** The fields of `/status` that a comparison reads. */
export interface ComparedStatus extends Pick<IdentifiedContext, "self" | "peers"> {
  readonly problems: readonly Problem[];
  readonly imports: readonly ComparedImport[];
}

export interface ComparedImport extends Primary {
  readonly service: string;
  readonly namespaceExists: boolean;
  readonly failover?: { readonly kind: string; readonly choice?: PolicyChoice | undefined } | undefined;
}

interface Primary {
  readonly primary?: string | undefined;
  readonly term?: number | undefined;
}

/** What one cluster has decided about its services and peers. */
export interface PolicyView {
  readonly cluster: string;
  /** A key that is the same for all clusters of one clusterset. */
  readonly clusterset: string;
  /** This cluster and its peers. */
  readonly members: ReadonlySet<string>;
  readonly revoked: ReadonlySet<string>;
  readonly outOfContact: ReadonlySet<string>;
  /** The peers that are not revoked, and have not left. */
  readonly accepted: readonly string[];
  /** By service. Services whose policy prefers the nearest clusters are absent: they differ on purpose. */
  readonly choices: ReadonlyMap<string, PolicyChoice | "none">;
  /** The primary of each imported service, and its term. */
  readonly primaries: ReadonlyMap<string, Primary>;
  /** The services for which the daemon itself reports a second or a forgotten primary. */
  readonly reported: ReadonlySet<string>;
}

export function policyViewOf({ self, peers, imports, problems }: ComparedStatus): PolicyView {
  const choices = imports.flatMap(({ service, namespaceExists, failover, primary }) => {
    // A promotion decides for all clusters, whatever their policies prefer.
    if (primary !== undefined) return [];
    const choice = failover === undefined || failover.kind === "members" ? "none" : failover.choice;
    return namespaceExists && choice !== undefined ? [[service, choice] as const] : [];
  });
  return {
    cluster: self.cluster,
    clusterset: clustersetKey(self),
    members: new Set([self, ...peers].map(({ cluster }) => cluster)),
    revoked: new Set(peers.flatMap(({ cluster, verdict }) => (verdict === "revoked" ? cluster : []))),
    outOfContact: new Set(peers.filter(isOutOfContact).map(({ cluster }) => cluster)),
    accepted: peers.filter(isMember).map(({ cluster }) => cluster),
    choices: new Map(choices),
    primaries: new Map(
      imports
        .filter((each) => each.namespaceExists)
        .map(({ service, primary, term }) => [service, { primary, term }]),
    ),
    reported: new Set(
      problems.flatMap(({ code, object }) =>
        code === "SecondPrimary" || code === "TermForgotten" ? object : [],
      ),
    ),
  };
}

/**
 * Returns what all clusters must agree on for a service: its primary, or else the rules of an ActivePassive policy. If the result is
 * the same in all clusters, {@link findDisagreements} finds no problem for this service.
 */
export function decisionOf({ primary, namespaceExists, failover }: ComparedImport): unknown {
  const choice = namespaceExists && failover?.kind !== "members" ? failover?.choice : undefined;
  return primary ?? (choice?.isActivePassive ? [choice.order, choice.minReady] : undefined);
}

/** @returns a problem for each service and peer of `own` on which the clusters disagree */
export function findDisagreements(own: PolicyView, all: readonly PolicyView[]): readonly Problem[] {
  const views = all.filter(
    ({ cluster, clusterset, members }) =>
      clusterset === own.clusterset && own.members.has(cluster) && members.has(own.cluster),
  );
  return [...comparePrimaries(own, views), ...comparePolicies(own, views), ...compareRevocations(own, views)];
}

function compareRevocations(own: PolicyView, views: readonly PolicyView[]): readonly Problem[] {
  return own.accepted.flatMap((peer) => {
    const revoking = views.filter(({ revoked }) => revoked.has(peer));
    const message = `It is revoked in ${listClusters(revoking)}, but its exports are still accepted here`;
    return revoking.length === 0 ? [] : problemOf("PartlyRevoked", peer, message);
  });
}

/** The daemons cannot compare their primaries while they have no contact. */
function comparePrimaries(own: PolicyView, views: readonly PolicyView[]): readonly Problem[] {
  return [...own.primaries.keys()].flatMap((service) => {
    const importers = views.filter(({ primaries }) => primaries.has(service));
    const groups = Map.groupBy(
      importers,
      ({ primaries }) => primaries.get(service)!.primary ?? "all exports",
    );
    if (groups.size < 2 || own.reported.has(service)) return [];
    const parts = Array.from(groups, ([used, same]) => {
      const term = Math.max(...same.map(({ primaries }) => primaries.get(service)!.term ?? 0));
      return `clients in ${listClusters(same)} use ${used}${term > 0 ? ` with term ${term}` : ""}`;
    });
    const message = `The clusters disagree on its primary: ${parts.join("; ")}`;
    const newestPromotion = findNewestPromotion(service, importers);
    return problemOf("SecondPrimary", service, message, newestPromotion && { newestPromotion });
  });
}

/** @returns undefined if the highest term is tied, cleared or refused, or if a revoked cluster could have invented it */
function findNewestPromotion(service: string, views: readonly PolicyView[]): NewestPromotion | undefined {
  const all = views.map((view) => ({ ...view, ...view.primaries.get(service)! }));
  const term = Math.max(...all.map((each) => each.term ?? 0));
  const followers = all.filter((each) => each.term === term);
  const cluster = followers[0]?.primary;
  if (cluster === undefined || followers.some(({ primary }) => primary !== cluster)) return undefined;
  const isRevoked = (id: string) => views.some(({ revoked }) => revoked.has(id));
  if (isRevoked(cluster) || followers.every((each) => isRevoked(each.cluster))) return undefined;
  const behind = all.filter(({ primary }) => primary !== cluster);
  const former = [...new Set(behind.map(({ primary }) => primary))];
  // A cluster that has just returned may not have noticed the loss of contact yet.
  const cutOff = behind.filter(
    (each) =>
      each.outOfContact.has(cluster) || followers.every(({ outOfContact }) => outOfContact.has(each.cluster)),
  );
  // A cluster with contact has received the term, and has a reason to refuse it.
  if (cutOff.length === 0) return undefined;
  return {
    cluster,
    term,
    formerPrimaries: former.every((id) => id !== undefined) ? former : [],
    cutOff: cutOff.map((each) => each.cluster),
  };
}

function listClusters(views: readonly Pick<PolicyView, "cluster">[]): string {
  return listText([...new Set(views.map(({ cluster }) => cluster))], MAX_NAMED);
}

/** Compares the policies of a service if one of them is ActivePassive. */
function comparePolicies(own: PolicyView, views: readonly PolicyView[]): readonly Problem[] {
  return [...own.choices.keys()].flatMap((service): readonly Problem[] => {
    const found = views.flatMap(({ cluster, choices }) => {
      const choice = choices.get(service);
      return choice === undefined ? [] : { cluster, choice };
    });
    const policies = found.flatMap(({ choice }) => (choice === "none" ? [] : choice));
    if (!policies.some(({ isActivePassive }) => isActivePassive)) return [];
    const describe = policies.length < found.length || hasOtherOrders(policies) ? orderText : currentText;
    if (describe === currentText && !hasOtherMinimums(policies)) return [];
    const groups = Map.groupBy(found, ({ choice }) =>
      choice === "none" ? "there is no policy" : describe(choice),
    );
    const parts = Array.from(groups, ([text, same]) => `in ${listClusters(same)}, ${text}`);
    const message = `The clusters disagree on its active cluster: ${parts.join("; ")}`;
    return [problemOf("PoliciesDisagree", service, message)];
  });
}

/** An order that ends earlier than another one does not contradict it, unless it lacks even the active cluster. */
function hasOtherOrders(policies: readonly PolicyChoice[]): boolean {
  const longest = policies.reduce((a, b) => (b.order.length > a.order.length ? b : a));
  return policies.some(({ order }) =>
    order.length === 0
      ? longest.order.length > 0
      : order.some((tier, at) => tier.join() !== longest.order[at]!.join()),
  );
}

/** Whether different values of `minReady` lead to different clusters now. */
function hasOtherMinimums(policies: readonly PolicyChoice[]): boolean {
  const differ = (values: readonly unknown[]) => new Set(values).size > 1;
  const chosen = policies.flatMap(({ current }) => current.join() || []);
  return differ(policies.map(({ minReady }) => minReady)) && differ(chosen);
}

function orderText({ order }: PolicyChoice): string {
  return `the policy chooses ${order.map((tier) => listText(tier, MAX_NAMED)).join(" before ") || "no exporting cluster"}`;
}

function currentText({ current, minReady }: PolicyChoice): string {
  return `the policy chooses ${listText(current, MAX_NAMED)} with minReady ${minReady}`;
}
