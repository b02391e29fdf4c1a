import { timestamp } from "../kubernetes/objects/conditions.ts";
import { isInContact } from "../model/member.ts";
import type { TranslatedRange } from "../model/network/translation.ts";
import { parseTrustBundle } from "../trust/identity.ts";
import { fingerprints, readAuthorities } from "./ca-fingerprints.ts";
import { type Identity, type Member, memberOf } from "./members.ts";
import { usageError } from "./usage-error.ts";

export interface JoiningCluster {
  readonly context: string;
  readonly identity: Identity;
  /** SPIFFE URI of the clusterset; undefined if the daemon's configuration is not in ConfigMap causeway. */
  readonly clusterset: string | undefined;
  readonly members: readonly Member[];
}

export interface JoinOptions {
  readonly namespaces: readonly string[] | undefined;
  /** The new `spec.translatedRanges`, by cluster id. Other members keep theirs. */
  readonly translations?: ReadonlyMap<string, readonly TranslatedRange[]>;
  readonly isReplaceAllowed: boolean;
  readonly nowMs: number;
}

/** A connected member that a joining cluster would replace, because both have the same id. */
export interface Eviction {
  /** A message for the user. It says which context is connected to the member, and at which addresses. */
  readonly message: string;
  readonly hasOtherCa: boolean;
}

/** @throws DaemonError CONFIG_INVALID if the clusters could not connect */
export function checkClusters(clusters: readonly JoiningCluster[]): void {
  const known = clusters.filter(({ clusterset }) => clusterset !== undefined);
  if (new Set(known.map(({ clusterset }) => clusterset)).size > 1)
    throw usageError(
      `The clusters are in different clustersets: ${known.map(({ context, clusterset }) => `${context} in ${clusterset}`).join(", ")}`,
    );
  for (const [id, same] of Map.groupBy(clusters, ({ identity }) => identity.cluster))
    if (same.length > 1)
      throw usageError(
        `Contexts ${same.map(({ context }) => context).join(" and ")} have the same cluster id "${id}": each cluster needs its own`,
        "To see the steps that change an id, run causeway install --cluster-id NEW_ID in one of them",
      );
  if (clusters.every(({ identity }) => identity.addresses.length === 0))
    throw usageError(
      "No cluster has an address: wait for the load balancer of Service causeway-gossip, or repeat install with --advertise",
    );
}

/** Returns the ClusterSetMembers that one cluster needs, including its own. Settings unrelated to joining are kept. */
export function planMembers(
  here: JoiningCluster,
  clusters: readonly JoiningCluster[],
  options: JoinOptions,
): readonly Member[] {
  const { namespaces, nowMs } = options;
  return clusters.map((cluster) => {
    const { identity } = cluster;
    const member = memberOf(identity);
    const before = findMember(here, identity.cluster)?.spec;
    const admittedAt = before?.admittedAt ?? chooseAdmission(cluster, clusters, nowMs);
    const spec = { ...before, ...member.spec, ...(admittedAt !== undefined && { admittedAt }) };
    if (cluster === here) return { ...member, spec };
    const grants = namespaces && { grants: { ...before?.grants, namespaces } };
    const translatedRanges = options.translations?.get(identity.cluster);
    const translation = translatedRanges &&
      (translatedRanges.length > 0 || before?.translatedRanges) && { translatedRanges };
    return {
      ...member,
      spec: { ...spec, ...grants, ...translation, ...planReplacement(here, cluster, options) },
    };
  });
}

export function findMember({ members }: Pick<JoiningCluster, "members">, name: string): Member | undefined {
  return members.find(({ metadata }) => metadata.name === name);
}

/**
 * Chooses a member's `admittedAt`, the earliest creation time that counts for its exports. The oldest export wins a conflict, so
 * all clusters need the same value. Returns undefined for a cluster that has already joined without `admittedAt`, because a new
 * value could change the winners.
 */
function chooseAdmission(
  { identity, members }: JoiningCluster,
  clusters: readonly JoiningCluster[],
  nowMs: number,
): string | undefined {
  const [earliest] = clusters
    .flatMap((each) => findMember(each, identity.cluster)?.spec?.admittedAt ?? [])
    .sort();
  const hasJoined = members.some(
    ({ metadata, status }) => metadata.name !== identity.cluster && status?.head !== undefined,
  );
  return earliest ?? (hasJoined ? undefined : timestamp(nowMs));
}

/** Checks whether `newcomer` would replace a different cluster that has the same id and is connected to `here`. */
export function findEviction(here: JoiningCluster, newcomer: JoiningCluster): Eviction | undefined {
  const { cluster, trustBundle } = newcomer.identity;
  const { spec, status } = findMember(here, cluster) ?? {};
  if (here === newcomer || !isInContact({ verdict: status?.verdict ?? "" })) return undefined;
  const hasOtherCa = spec?.trustBundle !== undefined && !hasCommonKey(spec.trustBundle, trustBundle);
  const [connected, joining] = [status?.instanceUid, findMember(newcomer, cluster)?.status?.instanceUid];
  // Compare the instance UIDs, because a cluster keeps its UID when it replaces its CA. If either UID is unknown, compare the CAs.
  if (!(connected && joining ? connected !== joining : hasOtherCa)) return undefined;
  const addresses = status?.addresses ?? spec?.addresses ?? [];
  const place = addresses.length > 0 ? `, at ${addresses.join(", ")}` : "";
  return {
    message: `Context "${here.context}" is connected to another cluster with the id "${cluster}"${place}`,
    hasOtherCa,
  };
}

function hasCommonKey(trusted: string, trustBundle: string): boolean {
  const keys = typeof parseTrustBundle(trusted) === "string" ? [] : fingerprints(trusted);
  return fingerprints(trustBundle).some((key) => keys.includes(key));
}

/** Sets `certificatesNotBefore` if the cluster's CA was replaced. The daemon then discards data signed under the old CA. */
function planReplacement(
  here: JoiningCluster,
  newcomer: JoiningCluster,
  { isReplaceAllowed }: JoinOptions,
): Member["spec"] {
  const { cluster, trustBundle } = newcomer.identity;
  const trusted = findMember(here, cluster)?.spec?.trustBundle;
  if (trusted === undefined || hasCommonKey(trusted, trustBundle)) return {};
  const eviction = findEviction(here, newcomer);
  if (!isReplaceAllowed && eviction !== undefined)
    throw usageError(
      `${eviction.message}. The cluster of context "${newcomer.context}" has another CA, and may need its own id`,
      "To see the steps that change an id, run causeway install --cluster-id NEW_ID in that context",
      `Only if it replaces the running "${cluster}", stop the daemon of the old cluster, and repeat the command with --replace`,
    );
  const parsed = parseTrustBundle(trusted);
  if (!isReplaceAllowed && typeof parsed === "string")
    throw usageError(
      `In context "${here.context}", spec.trustBundle of ClusterSetMember ${cluster} ${parsed}. To replace it, repeat the command with --replace`,
    );
  if (!isReplaceAllowed)
    throw usageError(
      `Context "${here.context}" trusts another CA for cluster "${cluster}". If that cluster was rebuilt or its CA replaced, repeat the command with --replace`,
    );
  const createdMs = Math.min(
    ...readAuthorities(trustBundle).map(({ validFromDate }) => validFromDate.getTime()),
  );
  return { certificatesNotBefore: timestamp(createdMs) };
}
