import { dnsProblems, forwardingProblems } from "../../problems/dns-problems.ts";
import { nodeProblems } from "../../problems/node-problems.ts";
import { pathProblems } from "../../problems/path-problems.ts";
import { memberProblems } from "../../problems/peer-problems.ts";
import type { Problem } from "../../problems/problem.ts";
import { withdrawnProblem } from "../../problems/service-problems.ts";
import { systemClock } from "../../runtime/clock.ts";
import type { Started } from "./started.ts";
import { gatherWithdrawnImports, listOwnProblems } from "./status-facts.ts";

/**
 * The problems for the history, apart from those of imports and controllers. It runs at rest too, so it skips the detectors that
 * read every object and find only warnings.
 */
export function listRecordedProblems(started: Started): readonly Problem[] {
  const { pipeline, sockets, dns } = started;
  const members = pipeline?.members() ?? [];
  const nodes = sockets?.nodeCheck?.states;
  const nowMs = systemClock.wall();
  return [
    ...listOwnProblems(started),
    ...members.flatMap((member) => (member.self ? [] : memberProblems(member, { members, nowMs }))),
    ...members.flatMap(pathProblems),
    ...(nodes ? nodeProblems({ nodes }, pipeline?.resolver.pause !== undefined) : []),
    ...dnsProblems(dns?.server.omissions() ?? []),
    ...(dns?.forwardingChecks ?? []).flatMap(({ result }) => forwardingProblems(result)),
    ...gatherWithdrawnImports(started).map((withdrawn) => withdrawnProblem(withdrawn, members)),
  ];
}
