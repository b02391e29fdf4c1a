import type { KubeObject } from "../kubectl.ts";
import type { Session } from "../operate/session.ts";

/** The fields of a ClusterSetMember that are needed to join clusters. */
export interface Member extends KubeObject {
  readonly spec?: {
    readonly addresses?: readonly string[];
    readonly trustBundle?: string;
    readonly admittedAt?: string;
    readonly certificatesNotBefore?: string;
    readonly revoked?: boolean;
    readonly drain?: { readonly reason?: string };
    readonly leave?: { readonly drainSeconds?: number };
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

/** Only a cluster's own ClusterSetMember has the CA (`trustBundle`) or the leader (`sequencer`) in its status. */
export function isOwnMember({ status }: Member): boolean {
  return status?.trustBundle !== undefined || status?.sequencer !== undefined;
}

/** `uninstall` removes `spec.leave` after it has stopped the daemon. A running daemon would then join again. */
export function isUninstalled({ spec, status }: Member): boolean {
  return status?.verdict === "left" && spec?.leave === undefined;
}

/** Prefers the present ClusterSetMember to one that is left from an installation with another id. */
export function findOwnMember(members: readonly Member[]): Member | undefined {
  const candidates = members.filter(isOwnMember);
  return candidates.find((member) => !isUninstalled(member)) ?? candidates[0];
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

/** Formats the command that makes a cluster stay in the clusterset, or join it again. */
export function rejoinCommand(session: Session, context: string, cluster: string): string {
  return session.suggestKubectl(
    context,
    "patch",
    "csm",
    cluster,
    "--type",
    "merge",
    "-p",
    '{"spec":{"leave":null}}',
  );
}

/** @param own a cluster's own ClusterSetMember @returns no lines unless the cluster is set to leave the clusterset */
export function leftLines(session: Session, context: string, own: Member | undefined): readonly string[] {
  if (own?.spec?.leave === undefined) return [];
  const { name } = own.metadata;
  const state = own.status?.verdict === "left" ? "has left" : "is leaving";
  return [
    `✗ Cluster "${name}" ${state} the clusterset, by spec.leave or an unfinished uninstall. Other clusters do not use its exports. To join again:`,
    `    ${rejoinCommand(session, context, name)}`,
  ];
}
