import type { Member } from "../../setup/members.ts";
import type { Session } from "../common/session.ts";

/** Formats the command that makes a cluster stay in the clusterset, or join it again. */
export function rejoinCommand(session: Session, context: string, cluster: string): string {
  return leaveCommand(session, context, cluster, null);
}

/** Formats the command that sets `spec.leave` of a cluster's own ClusterSetMember. */
export function leaveCommand(
  session: Session,
  context: string,
  cluster: string,
  leave: object | null,
): string {
  const patch = JSON.stringify({ spec: { leave } });
  return session.suggestKubectl(
    context,
    "patch",
    "clustersetmembers.causeway.dev",
    cluster,
    "--type",
    "merge",
    "-p",
    patch,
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
