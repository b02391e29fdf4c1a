import type { StatusDocument } from "../../http/status/status-text.ts";
import { decodeReason } from "../../model/drain-reason.ts";
import { namespaceOf, type ServiceName } from "../../model/names.ts";
import type { ProblemCode } from "../../model/problems.ts";
import { findRoots } from "../../problems/causes.ts";
import { causeText } from "../../problems/incident-text.ts";
import type { Explanation } from "../../resolve/report/explain.ts";
import { explanationText } from "../../resolve/report/explain-text.ts";
import { escapeStrings } from "../../text/safe-text.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../common/command.ts";
import { type DaemonClient, parseResponse } from "../common/daemon-client.ts";
import { type Health, healthOf, worstOf } from "../common/health.ts";
import { listServices, withServiceSuggestion } from "../common/names.ts";
import { answerLines, type Session } from "../common/session.ts";
import { MARKS, markOf } from "../common/text.ts";
import { queryDaemonOrObjects } from "./daemon-or-objects.ts";
import { type KnownFacts, type NameProblem, resolveOperand } from "./explained-name.ts";
import { findNameProblem, suggestNextStep } from "./local-service.ts";
import { type NamespaceReport, reportService, serviceLines } from "./namespace-report.ts";
import { nextStepLine, primaryLines } from "./problem-lines.ts";
import type { Problem } from "./status-report.ts";

const HELP = `Shows where new connections to a service go, and why each endpoint is used or not. The name is that of an import or of an
attached Service. For a DNS name, also that of a pod or in a URL, it says whether the name works. If you may not query the
daemon, it shows the conditions and EndpointSlices in the namespace of the service.

Usage: causeway explain NAMESPACE/NAME
       causeway explain NAME [-n NAMESPACE]
       causeway explain NAME.NAMESPACE.svc.clusterset.local
       causeway explain URL

  -n, --namespace NAME     default: the namespace of the context`;

type DaemonReport = {
  readonly health: Health;
  readonly problems: readonly Problem[];
  /** The first causes of the warnings and critical problems, as in `status`. A problem can be its own cause. */
  readonly causes: readonly Problem[];
  /** Which clusters import the service, if this cluster exports it. */
  readonly imported?: string;
} & ({ readonly explanation: Explanation } | { readonly notImported: string });

type Report = (DaemonReport | NamespaceReport) & {
  readonly nameProblem?: NameProblem;
  /** The next step, if this cluster does not know the service. */
  readonly next?: string;
};

/** These problems concern the names of all services. */
const FORWARDING_CODES: ReadonlySet<string> = new Set<ProblemCode>([
  "ClusterDnsNotForwarding",
  "ClusterDnsNotVerified",
]);

/** These problems concern all services whose traffic goes to a cluster. */
const PATH_CODES: ReadonlySet<string> = new Set<ProblemCode>(["PathBroken", "PathNotVerified"]);

export const command: Command = defineCommand({
  help: HELP,
  options: { namespace: COMMON_OPTIONS.namespace },
  operand: { name: "service", completion: "services" },
  async run(session, { namespace }, operand) {
    const { service, name } = await resolveOperand(session, operand, namespace);
    const complete = async (context: string, report: Report, known: KnownFacts): Promise<Report> => {
      const nameProblem = name && (await findNameProblem(session.kubectl(context), name, known));
      const next =
        known.imported || known.isLocal ? undefined : await suggestNextStep(session, context, service, known);
      const health = worstOf([report.health, nameProblem ? healthOf(nameProblem) : "ok"]);
      return { ...report, health, ...(nameProblem && { nameProblem }), ...(next && { next }) };
    };
    const contexts = new Map<string, string>();
    const clusters = await queryDaemonOrObjects(
      session,
      async (daemon) => {
        const status = await daemon.status();
        contexts.set(status.self.cluster, daemon.context);
        const report = await readReport(daemon, status, service, name?.prefix);
        return complete(daemon.context, report, {
          imported: status.imports.find((each) => each.service === service),
          // Older daemons do not have `attached`.
          isLocal: [...status.exports, ...(status.attached ?? [])].some((each) => each.service === service),
          zones: status.dns.zones,
          services: listServices(status),
          ...("explanation" in report && { explanation: report.explanation }),
        });
      },
      async (kubectl) => {
        const report = await reportService(kubectl, service);
        return complete(kubectl.context, report, {
          imported: report.serviceImports[0],
          isLocal: report.serviceExports.length > 0 || report.attachedServices !== undefined,
        });
      },
    );
    const health = worstOf(clusters.map((cluster) => cluster.health));
    await session.output.result("explain", { health, service, clusters }, () =>
      answerLines(clusters, (report) => reportLines(report, service, contexts, session)),
    );
    return health;
  },
});

/** The health comes from the problems in the status, so that this command and `status` agree. */
async function readReport(
  daemon: DaemonClient,
  status: StatusDocument,
  service: ServiceName,
  prefix = "",
): Promise<DaemonReport> {
  const response = await daemon.get(`/explain/${service}${prefix && `?prefix=${prefix}`}`);
  if (response.status === 404)
    return {
      health: "critical",
      ...withCauses(listProblems(status, service, []), status),
      notImported: withServiceSuggestion(response.body.trim(), service, listServices(status)),
    };
  const explanation = parseResponse(response) as Explanation;
  const problems = listProblems(status, service, explanation.clusters);
  const health = worstOf([...problems.map(healthOf), explanation.problems.length > 0 ? "warning" : "ok"]);
  const imported = status.exports.find((each) => each.service === service && each.valid)?.imported?.message;
  return {
    health,
    ...withCauses(problems, status),
    explanation,
    ...(imported !== undefined && { imported }),
  };
}

function withCauses(
  problems: readonly Problem[],
  status: StatusDocument,
): Pick<DaemonReport, "problems" | "causes"> {
  const rootOf = findRoots(status.problems, status.self.cluster);
  return {
    problems,
    causes: [...new Set(problems.filter(({ severity }) => severity !== "info").map(rootOf))],
  };
}

/** The problems of a service, of its policy, and of the clusters that get its traffic. */
function listProblems(
  { problems, imports }: StatusDocument,
  service: ServiceName,
  clusters: Explanation["clusters"],
): readonly Problem[] {
  const namespace = namespaceOf(service);
  const source = imports.find((each) => each.service === service)?.failover;
  const inUse = clusters.filter(({ endpoints }) => endpoints.some(({ decision }) => decision === "chosen"));
  return problems.filter(({ code, object, policy, ...problem }) => {
    if (problem.service === service || FORWARDING_CODES.has(code)) return true;
    // A policy without a target may be meant for this service.
    if (code === "NoServiceImport") return policy?.startsWith(`${namespace}/`);
    if (policy !== undefined) return source?.kind === "policy" && policy === `${namespace}/${source.name}`;
    if (object === "failover.default") return source?.kind === "default";
    const used = inUse.find(({ cluster }) => cluster === object);
    if (code === "PeerSilent") return used?.verdict === "restarting" && !used.checked?.isChecked;
    return used !== undefined && PATH_CODES.has(code);
  });
}

function reportLines(
  report: Report & { readonly context: string },
  service: ServiceName,
  contexts: ReadonlyMap<string, string>,
  session: Session,
): readonly string[] {
  const { nameProblem, next } = report;
  const [first = "", ...rest] =
    "source" in report
      ? serviceLines(report, service, session)
      : daemonLines(report, stepLines(report, service, contexts, session));
  return [
    first,
    ...(nameProblem ? [`  ${markOf(nameProblem)} ${nameProblem.message}`] : []),
    ...(next ? [`  ${next}`] : []),
    ...rest,
  ];
}

function stepLines(
  { problems, causes, context }: DaemonReport & { readonly context: string },
  service: ServiceName,
  contexts: ReadonlyMap<string, string>,
  session: Session,
): readonly string[] {
  const lines = causes.flatMap((cause) => [
    ...(problems.includes(cause) ? [] : [causeText(cause)]),
    nextStepLine(cause, context, session, `explain ${service}`),
  ]);
  return [...new Set(lines), ...primaryLines(problems, contexts, session)];
}

function daemonLines(
  report: DaemonReport & { readonly context: string },
  steps: readonly string[],
): readonly string[] {
  const problems = report.problems.filter(
    ({ severity, code }) => severity !== "info" || code === "NoServiceImport",
  );
  const [first, ...rest] =
    "explanation" in report ? explanationLines(report.explanation, problems) : [report.notImported];
  return [
    `${MARKS[report.health]} ${report.context}: ${first}`,
    ...problems.map(
      (problem) =>
        `  ${markOf(problem)} ${problem.code}${problem.service ? "" : ` ${problem.object}`}: ${problem.message}`,
    ),
    ...steps.map((line) => `    ${line}`),
    ...(report.imported === undefined ? [] : [`  ${report.imported}`]),
    ...rest.map((line) => `  ${line}`.trimEnd()),
  ];
}

/** Leaves out the warnings that are shown as problems. */
function explanationLines(
  { warnings = [], ...explanation }: Explanation,
  shown: readonly Problem[],
): readonly string[] {
  const others = warnings.filter((warning) => !shown.some(({ message }) => message.includes(warning)));
  const lines = explanationText(escapeStrings({ ...explanation, warnings: others }))
    .trimEnd()
    .split("\n");
  // A line can have the reason of a drain. `Printer` escapes it again where that is necessary.
  return lines.map(decodeReason);
}
