import type { Cause, Finding } from "../model/health.ts";
import type { MemberView, PeerState } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import { type PathView, pathProblemCode, type UnexplainedPort } from "../model/path.ts";
import type { ProblemCode } from "../model/problems.ts";
import { CLI_COMMAND } from "../runtime/command-names.ts";
import { listText } from "../text/printable.ts";
import { type Problem, problemOf } from "./problem.ts";

const MAX_NAMED = 5;
const VERIFY = `\`${CLI_COMMAND} verify\` tests with ordinary pods`;
const CAUSE_TEXTS: Readonly<Record<Cause, string>> = {
  noRoute: "does not respond",
  silent: "does not respond",
  refuses: "refuses connections",
  probeFailed: "fails its probes",
};

/** What the health check reports about a peer. A service whose clients fail has a critical problem of its own. */
export function pathProblems({ cluster, verdict, path }: MemberView): readonly Problem[] {
  if (path === undefined) return [];
  const code = pathProblemCode(path, verdict);
  const failed = (path.findings ?? []).filter(({ isRecovering }) => !isRecovering);
  return [
    ...(code === undefined ? [] : [pathProblem(code, cluster, path, verdict)]),
    ...(failed.length === 0 || path.state === "broken"
      ? []
      : [problemOf("EndpointsUnreachable", cluster, findingsText(cluster, failed, path))]),
    ...(path.unexplained ?? []).map((each) => unexplainedProblem(cluster, each)),
  ];
}

function pathProblem(code: ProblemCode, cluster: ClusterId, path: PathView, state: PeerState): Problem {
  const { summary = path.message, details, servicesInUse: count = 0, evidence } = path;
  const sentences =
    code === "PathNotVerified"
      ? [summary, `The cause may be a NetworkPolicy that affects only the daemon: ${VERIFY}`]
      : [
          `${summary}, which receives the traffic of ${count} ${count === 1 ? "service" : "services"}`,
          ...(evidence === "unresponsive" ? ["It is only a last resort until its endpoints respond"] : []),
          state === "restarting"
            ? "Its daemon has shut down too. Check that the cluster is running, then the routes and firewalls"
            : "Check routes, firewalls and security groups between the pods",
        ];
  const brief = sentences.join(". ");
  return details === undefined
    ? problemOf(code, cluster, brief)
    : problemOf(code, cluster, `${brief}. ${details}`, { brief });
}

function findingsText(cluster: ClusterId, findings: readonly Finding[], { isReportOnly }: PathView): string {
  const isWithoutEffect = isReportOnly && findings.every(({ cause }) => cause !== "probeFailed");
  const effect = isWithoutEffect
    ? "They keep their traffic, because the check only reports"
    : `\`${CLI_COMMAND} explain\` shows which of them still get traffic`;
  return `Ready endpoints of ${cluster} have failed: ${listText(findings.map(findingText), MAX_NAMED)}. ${effect}`;
}

function findingText({ cause, node, service, port, address }: Finding): string {
  if (node !== undefined) return `no pod on node ${node} responds`;
  const what =
    address === undefined ? `every endpoint of ${service}${portText(port)}` : `${address} of ${service}`;
  return `${what} ${CAUSE_TEXTS[cause]}`;
}

function portText(port: string | undefined): string {
  return port ? ` at port ${port}` : "";
}

function unexplainedProblem(cluster: ClusterId, { service, port, kind }: UnexplainedPort): Problem {
  return kind === "unused"
    ? problemOf(
        "PortUnused",
        service,
        `The endpoints in ${cluster} refuse connections${portText(port)}, and no cluster has accepted one. If clients use this port, check targetPort`,
      )
    : problemOf(
        "EndpointsSilent",
        service,
        `The endpoints in ${cluster} no longer respond to this daemon${portText(port)}, and keep their traffic. The cause may be a NetworkPolicy that admits the clients: ${VERIFY}`,
      );
}
