/** What `explain` says about other members: that their exports are refused, or that they may have been promoted. */
import type { RefusedExport } from "../../../http/refused-exports.ts";
import type { StatusDocument } from "../../../http/status/status-text.ts";
import { isMember, isOutOfContact, type MissingGrant } from "../../../model/member.ts";
import { namespaceOf, type ServiceName } from "../../../model/names.ts";
import type { ProblemCode } from "../../../model/problems.ts";
import { nextStepOf, wordsOf } from "../../../problems/next-step.ts";
import type { Problem } from "../../../problems/problem.ts";
import { grantCommand } from "../../../problems/step-commands.ts";
import type { Explanation } from "../../../resolve/report/explain/explain.ts";
import type { Session } from "../../common/session.ts";

/**
 * The problems of the members whose export of a service is refused. A member can lack several namespaces, so each problem gets
 * the one of this service.
 */
export function listRefusals(
  { problems }: Pick<StatusDocument, "problems">,
  service: ServiceName,
  refused: readonly RefusedExport[],
): readonly Problem[] {
  const find = (cluster: string, code: ProblemCode): Problem | undefined =>
    problems.find((each) => each.object === cluster && each.code === code);
  // While the namespace is missing here, its refusal has a code of its own.
  const findUnused = (cluster: string, code: ProblemCode): Problem | undefined =>
    code === "NamespaceNotGranted" ? find(cluster, "UnusedNamespaceNotGranted") : undefined;
  return refused
    .flatMap(({ cluster, reason }) =>
      reason === "FormerMember" ? [] : (find(cluster, reason) ?? findUnused(cluster, reason) ?? []),
    )
    .map((problem) =>
      problem.grant?.field === "namespaces"
        ? { ...problem, grant: { ...problem.grant, missing: namespaceOf(service) } }
        : problem,
    );
}

/** Prints the patch itself, because `check` has the one for the first namespace that the peer lacks, which may be another. */
export function grantLine(problem: Problem, grant: MissingGrant, context: string, session: Session): string {
  const [, ...words] = wordsOf(grantCommand(grant), problem, { CLUSTER: problem.object });
  return `Next, ${nextStepOf(problem).advice}: ${session.suggestKubectl(context, ...words)}`;
}

/** Whether a cluster has contact with at most half of the members. Unlike `Isolated`, this holds from the start of its daemon. */
function isCutOff({ peers }: Pick<StatusDocument, "peers">): boolean {
  return 2 * peers.filter(isOutOfContact).length > peers.filter(isMember).length;
}

/** The members whose promotion this cluster would have missed. */
export function listSilentStandbys(
  { peers }: Pick<StatusDocument, "peers">,
  { terms, clusters }: Explanation,
): readonly string[] {
  if (terms?.primary === undefined) return [];
  const silent = peers.flatMap((peer) =>
    isOutOfContact(peer) && peer.cluster !== terms.primary ? peer.cluster : [],
  );
  const exporters = silent.filter((id) => clusters.some(({ cluster }) => cluster === id));
  // A daemon that has started without contact does not know which members export the service.
  return exporters.length === 0 && isCutOff({ peers }) ? silent : exporters;
}
