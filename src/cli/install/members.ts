import { isUnknownKind, type KubeObject } from "../kubectl.ts";
import type { Session } from "../operate/session.ts";
import { usageError } from "../options.ts";

/** The fields of a ClusterSetMember that are needed to join clusters. */
export interface Member extends KubeObject {
  readonly spec?: {
    readonly addresses?: readonly string[];
    readonly trustBundle?: string;
    readonly admittedAt?: string;
    readonly certificatesNotBefore?: string;
    readonly revoked?: boolean;
    readonly drain?: { readonly reason?: string };
    readonly grants?: { readonly namespaces?: readonly string[]; readonly addresses?: readonly string[] };
  };
  readonly status?: {
    readonly verdict?: string;
    readonly sequencer?: string;
    readonly head?: object;
    readonly cause?: string;
    readonly addresses?: readonly string[];
    /** Set only in a cluster's own ClusterSetMember: the CA certificates that issue the cluster's certificate. */
    readonly trustBundle?: string;
    readonly lastRefusal?: { readonly message: string };
  };
}

/** The data that other clusters need to accept this cluster. It contains no secrets. */
export interface Identity {
  readonly cluster: string;
  /** `host:port` at which the cluster accepts connections; empty if the cluster only opens connections. */
  readonly addresses: readonly string[];
  /** CA certificates, as PEM. */
  readonly trustBundle: string;
}

export const MEMBERS = "clustersetmembers.causeway.dev";

/** Reads a cluster's identity and its ClusterSetMembers. Polls, because a new daemon needs seconds to publish the identity. */
export async function readIdentity(
  session: Session,
  context: string,
): Promise<Identity & { readonly members: readonly Member[] }> {
  const members = await session
    .waitFor(
      () => session.kubectl(context).list<Member>(MEMBERS),
      (all) => (all.some(isOwnMember) ? undefined : `the daemon in ${context} to publish its identity`),
    )
    .catch((error: unknown) => {
      if (isUnknownKind(error)) return [];
      throw error;
    });
  const own = members.find(isOwnMember);
  if (own === undefined)
    throw usageError(`No daemon runs in context "${context}": run causeway install there first`);
  const { addresses = [], trustBundle } = own.status ?? {};
  if (trustBundle === undefined)
    throw usageError(
      `The daemon in context "${context}" publishes no CA: set tls.caFile in its configuration`,
    );
  return { cluster: own.metadata.name, addresses, trustBundle, members };
}

/** Only a cluster's own ClusterSetMember has the CA (`trustBundle`) or the leader (`sequencer`) in its status. */
export function isOwnMember({ status }: Member): boolean {
  return status?.trustBundle !== undefined || status?.sequencer !== undefined;
}

/** Builds the ClusterSetMember for an identity. A cluster that has this object accepts the identified cluster. */
export function memberOf({ cluster, addresses, trustBundle }: Identity): Member {
  return {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "ClusterSetMember",
    metadata: { name: cluster },
    spec: { ...(addresses.length > 0 && { addresses }), trustBundle },
  };
}
