import { isDeepStrictEqual } from "node:util";
import { findMember, type JoiningCluster, planMembers } from "../../setup/join-plan.ts";
import type { Member } from "../../setup/members.ts";
import { type Cluster, isDeleting, isPaused } from "./management-cluster.ts";

/** `causeway joiner` deletes only ClusterSetMembers with this label. Its value is the namespace of the Cluster API Clusters. */
const JOINER_LABEL = "causeway.dev/joiner";
const DRAIN_REASON = "Cluster API is deleting the cluster";

export interface Clusterset {
  readonly namespace: string;
  /** All selected Clusters by name, including paused and unreachable ones. */
  readonly selected: ReadonlyMap<string, Cluster>;
  /** The clusters whose identity could be read. */
  readonly joining: readonly JoiningCluster[];
  /** The members that have had no selected Cluster for the whole grace period. */
  readonly expired: ReadonlySet<string>;
  readonly nowMs: number;
}

export interface GrantOptions {
  readonly namespaces: readonly string[] | undefined;
  readonly isPodCidrsOnly: boolean;
}

export type MemberChange =
  | { readonly kind: "accept" | "drain" | "remove"; readonly member: Member }
  | { readonly kind: "refuse"; readonly message: string };

/** Returns the changes that the ClusterSetMembers of one cluster need. */
export function planChanges(
  here: JoiningCluster,
  clusterset: Clusterset,
  options: GrantOptions,
): readonly MemberChange[] {
  const { joining, nowMs } = clusterset;
  const planned = planMembers(here, joining, {
    namespaces: options.namespaces,
    isReplaceAllowed: true,
    nowMs,
  });
  return [
    ...here.members.flatMap((member) => planDeparture(member, clusterset) ?? []),
    ...planned.flatMap((member) => planAcceptance(here, member, clusterset, options) ?? []),
  ];
}

function planDeparture(
  member: Member,
  { namespace, selected, expired }: Clusterset,
): MemberChange | undefined {
  // Deleting a revoked member would end the revocation.
  if (member.metadata.labels?.[JOINER_LABEL] !== namespace || member.spec?.revoked) return undefined;
  const cluster = selected.get(member.metadata.name);
  if (cluster === undefined) {
    const wasDeleted = member.spec?.drain?.reason === DRAIN_REASON;
    return wasDeleted || expired.has(member.metadata.name) ? { kind: "remove", member } : undefined;
  }
  // Do not drain a paused Cluster: `clusterctl move` pauses and deletes the object, but the cluster keeps running.
  if (isPaused(cluster) || !isDeleting(cluster) || member.spec?.drain !== undefined) return undefined;
  return { kind: "drain", member: { ...member, spec: { ...member.spec, drain: { reason: DRAIN_REASON } } } };
}

function planAcceptance(
  here: JoiningCluster,
  planned: Member,
  { namespace, selected }: Clusterset,
  options: GrantOptions,
): MemberChange | undefined {
  const { name } = planned.metadata;
  const isPeer = name !== here.identity.cluster;
  const before = findMember(here, name);
  const isOwned = before?.metadata.labels?.[JOINER_LABEL] === namespace;
  const trusted = before?.spec?.trustBundle?.trim() ?? "";
  if (isPeer && !isOwned && !planned.spec?.trustBundle?.includes(trusted))
    return {
      kind: "refuse",
      message: `ClusterSetMember ${name} was created for a cluster with another CA: delete it, or rename the Cluster`,
    };
  const spec = { ...planned.spec };
  // The Cluster was deleted and created again: remove the drain that we set.
  if (spec.drain?.reason === DRAIN_REASON) delete spec.drain;
  if (options.isPodCidrsOnly && isPeer)
    spec.grants = {
      ...spec.grants,
      // Grants apply after the translation.
      addresses: [
        ...new Set([
          ...(selected.get(name)?.spec?.clusterNetwork?.pods?.cidrBlocks ?? []),
          ...(spec.translatedRanges ?? []).map(({ to }) => to),
        ]),
      ],
    };
  if (isOwned && isDeepStrictEqual(spec, before?.spec)) return undefined;
  const metadata = {
    ...before?.metadata,
    name,
    labels: { ...before?.metadata.labels, [JOINER_LABEL]: namespace },
  };
  return { kind: "accept", member: { ...planned, metadata, spec } };
}
