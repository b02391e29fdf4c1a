import { type RefusedExport, readRefusedExports } from "../../../http/refused-exports.ts";
import type { StatusDocument } from "../../../http/status/status-text.ts";
import { decodeReason } from "../../../model/drain-reason.ts";
import { namespaceOf, type ServiceName } from "../../../model/names.ts";
import type { ProblemCode } from "../../../model/problems.ts";
import { findRoots } from "../../../problems/causes.ts";
import {
  type ContextView,
  listCutOffs,
  summarizeContext,
  viewContexts,
} from "../../../problems/contexts/context-views.ts";
import { clustersetKey } from "../../../problems/duplicate-ids.ts";
import { causeText, neverConnectedText } from "../../../problems/incident-text.ts";
import { findWriteOutage } from "../../../problems/unwritten-text.ts";
import { attachedObject } from "../../../resolve/report/attachment-report.ts";
import type { Explanation } from "../../../resolve/report/explain/explain.ts";
import { explanationText, podExplanationLines } from "../../../resolve/report/explain/explain-text.ts";
import { listText } from "../../../text/printable.ts";
import { escapeStrings } from "../../../text/safe-text.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../../common/command.ts";
import { type DaemonClient, parseResponse } from "../../common/daemon-client.ts";
import { type Health, healthOf, worstOf } from "../../common/health.ts";
import { warnOfDuplicatesIn } from "../../common/identities.ts";
import { listServices, withServiceSuggestion } from "../../common/names.ts";
import type { Line } from "../../common/printer.ts";
import { type Answer, answerLines, type Session } from "../../common/session.ts";
import { readSidecars, sidecarNotice } from "../../common/sidecar-notice.ts";
import { MARKS, markOf } from "../../common/text.ts";
import { queryDaemonOrObjects } from "../daemon-or-objects.ts";
import { lastChangeLines } from "../history/history-lines.ts";
import { type NamespaceReport, reportService, serviceLines } from "../namespace-report.ts";
import { allPrimaryLines, findPeerContexts, nextStepLine } from "../status/problem-lines.ts";
import type { Problem } from "../status/status-report.ts";
import { grantLine, listRefusals, listSilentStandbys } from "./explain-members.ts";
import { type KnownFacts, type NameProblem, resolveOperand } from "./explained-name.ts";
import { findNameProblem, suggestNextStep } from "./local-service.ts";

const HELP = `Shows where new connections to a service go, and why each endpoint is used or not. The name is that of an import or of an
attached Service. For a DNS name, also in a URL, it says whether the name works. For the name of a pod, it describes that pod.
If you may not query the daemon, it shows the conditions and EndpointSlices in the namespace of the service.
With several contexts, it compares their primaries and policies. -o wide adds the rules in effect, as a policy for only this service.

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
  /** Members that may have been promoted: this cluster has no contact with them, and the command has not asked them. */
  readonly silentStandbys?: readonly string[];
  /** Set only if the service is not imported: the members that have never connected. One of them may export the service. */
  readonly neverConnected?: StatusDocument["neverConnected"];
} & (
  | { readonly explanation: Explanation }
  | { readonly notImported: string; readonly refusedExports?: readonly RefusedExport[] }
);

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

/** These problems of an attached Service concern its own name, and not those of its pods. */
const SERVICE_NAME_CODES: ReadonlySet<string> = new Set<ProblemCode>([
  "AttachedServiceDown",
  "FailedPodsListed",
  "LastResort",
]);

/** These problems are shown although they are no warnings. */
const SHOWN_NOTES: ReadonlySet<string> = new Set<ProblemCode>([
  "NoServiceImport",
  "PortWithoutPods",
  "DnsRecordsOmitted",
]);

export const command: Command = defineCommand({
  help: HELP,
  options: { namespace: COMMON_OPTIONS.namespace },
  operand: { name: "service", completion: "services" },
  async run(session, { namespace }, operand) {
    const { service, name } = await resolveOperand(session, operand, namespace);
    const complete = async (context: string, report: Report, known: KnownFacts): Promise<Report> => {
      const nameProblem = name && (await findNameProblem(session.kubectl(context), name, known));
      const next =
        known.imported || known.isLocal || known.isRefused
          ? undefined
          : await suggestNextStep(session, context, service, known);
      const health = worstOf([report.health, nameProblem ? healthOf(nameProblem) : "ok"]);
      return { ...report, health, ...(nameProblem && { nameProblem }), ...(next && { next }) };
    };
    const statuses = new Map<string, StatusDocument>();
    const answers = await queryDaemonOrObjects(
      session,
      async (daemon) => {
        const status = await daemon.statusAbout(service);
        statuses.set(daemon.context, {
          ...status,
          imports: status.imports.filter((each) => each.service === service),
        });
        const report = await readReport(daemon, status, service, name?.prefix);
        const completed = await complete(daemon.context, report, {
          imported: status.imports.find((each) => each.service === service),
          isLocal: [...status.exports, ...status.attached].some((each) => each.service === service),
          isRefused: "refusedExports" in report,
          zones: status.dns.zones,
          clusterDomain: status.dns.clusterDomain,
          services: listServices(status),
          ...("explanation" in report && { explanation: report.explanation }),
        });
        return forOnePod(completed, status, service);
      },
      async (kubectl) => {
        const report = await reportService(kubectl, service);
        return complete(kubectl.context, report, {
          imported: report.serviceImports[0],
          isLocal: report.serviceExports.length > 0 || report.attachedServices !== undefined,
        });
      },
    );
    const views = viewContexts(
      answers.flatMap(({ context }) =>
        statuses.has(context) ? summarizeContext(context, statuses.get(context)!) : [],
      ),
    );
    warnOfDuplicatesIn(session, views);
    const clusters = answers.map((answer) =>
      "causes" in answer
        ? withSilentStandbys(withView(answer, views.get(answer.context)!, service), statuses)
        : answer,
    );
    const causes = clusters.flatMap((each) => ("causes" in each ? each.causes : []));
    await findPeerContexts(session, causes);
    // A cluster that is cut off also explains traffic that has moved without a problem.
    const cutOffs = listCutOffs(views)
      .filter((each) => !causes.includes(each))
      .map(({ code, object, message }) => `- ${code} ${object}: ${message}`);
    const reporters = clusters.flatMap((each) =>
      "causes" in each
        ? { ...statuses.get(each.context)!, context: each.context, problems: each.problems }
        : [],
    );
    const health = worstOf(clusters.map((cluster) => cluster.health));
    const steps = allPrimaryLines(reporters, session);
    const changes = await lastChangeLines(
      session,
      reporters.map(({ context }) => context),
      service,
    );
    const notice = sidecarNotice(reporters.map((each) => readSidecars(each.context, each, service)));
    await session.output.result("explain", { health, service, clusters, ...notice.fields }, () => [
      ...answerLines(clusters, (report) => reportLines(report, service, session)),
      ...(cutOffs.length > 0 ? ["", ...cutOffs] : []),
      ...(steps.length > 0 ? ["", ...steps] : []),
      ...(notice.lines.length > 0 ? ["", ...notice.lines] : []),
      ...changes,
    ]);
    return health;
  },
});

/**
 * Reads the daemon's explanation of a service. Takes the health from the problems in `status`, so that the commands `explain` and `status`
 * agree. If the daemon cannot write to Kubernetes, that is only a warning, because the EndpointSlices may still be correct.
 */
async function readReport(
  daemon: DaemonClient,
  status: StatusDocument,
  service: ServiceName,
  prefix = "",
): Promise<DaemonReport> {
  const response = await daemon.get(`/explain/${service}${prefix && `?prefix=${prefix}`}`);
  if (response.status === 404) {
    const reason = response.body.trim();
    const { problems, causes } = withCauses(listProblems(status, service, []), status);
    const refused = readRefusedExports(response);
    if (refused.length > 0)
      return {
        health: "critical",
        problems,
        causes: listRefusals(status, service, refused),
        notImported: reason,
        refusedExports: refused,
      };
    const notImported = withServiceSuggestion(reason, service, listServices(status));
    const { neverConnected } = status;
    return { health: "critical", problems, causes, notImported, ...(neverConnected && { neverConnected }) };
  }
  const explanation = parseResponse(response) as Explanation;
  const problems = listProblems(status, service, explanation.clusters);
  const hasWarning =
    explanation.problems.length > 0 ||
    explanation.unwritten !== undefined ||
    explanation.clusters.some(({ checked }) => checked?.hasNeverResponded);
  const health = worstOf([...problems.map(healthOf), hasWarning ? "warning" : "ok"]);
  const imported = status.exports.find((each) => each.service === service && each.valid)?.imported?.message;
  return {
    health,
    ...withCauses(problems, status),
    explanation,
    ...(imported !== undefined && { imported }),
  };
}

/** If the name is that of a pod, replaces the problems of the service by those of the way to that pod. */
function forOnePod(report: Report, status: StatusDocument, service: ServiceName): Report {
  const { nameProblem } = report;
  if (nameProblem?.pod === undefined || !("explanation" in report)) return report;
  const { cluster } = nameProblem.pod;
  const attached = attachedObject(service);
  const problems = status.problems.filter(({ code, object }) => {
    if (FORWARDING_CODES.has(code)) return true;
    if (object === cluster) return PATH_CODES.has(code) || code === "PeerSilent";
    return object === attached && !SERVICE_NAME_CODES.has(code);
  });
  const health = worstOf([
    ...[nameProblem, ...problems].map(healthOf),
    report.explanation.unwritten ? "warning" : "ok",
  ]);
  return { ...report, health, ...withCauses(problems, status) };
}

/** Adds what one daemon cannot know: another primary or policy in another cluster, and which cluster is cut off. */
function withView<T extends DaemonReport>(report: T, view: ContextView, service: ServiceName): T {
  const added = view.added.filter((each) => each.service === service);
  const causes = report.causes.map(
    (own) =>
      view.problems.find(({ code, object }) => code === own.code && object === own.object)?.cause ?? own,
  );
  return {
    ...report,
    health: worstOf([report.health, ...added.map(healthOf)]),
    problems: [...added, ...report.problems],
    causes: [...new Set([...added, ...causes])],
  };
}

/** Adds the standbys that may have been promoted, unless the command has compared their primaries. @param statuses by context */
function withSilentStandbys(
  report: DaemonReport & { readonly context: string },
  statuses: ReadonlyMap<string, StatusDocument>,
): Answer<Report> {
  if (!("explanation" in report)) return report;
  const status = statuses.get(report.context)!;
  const asked = [...statuses.values()].filter(
    ({ self }) => clustersetKey(self) === clustersetKey(status.self),
  );
  const silentStandbys = listSilentStandbys(status, report.explanation).filter(
    (id) => !asked.some(({ self }) => self.cluster === id),
  );
  return { ...report, ...(silentStandbys.length > 0 && { silentStandbys }) };
}

function withCauses(
  problems: readonly Problem[],
  status: StatusDocument,
): Pick<DaemonReport, "problems" | "causes"> {
  const rootOf = findRoots(status.problems, status.self.cluster);
  const outage = findWriteOutage(status.problems);
  const relevant = [...problems.filter(({ severity }) => severity !== "info"), ...(outage ? [outage] : [])];
  return { problems, causes: [...new Set(relevant.map(rootOf))] };
}

/** The problems of a service, of its policy, of its local pods, and of the clusters that get its traffic or whose pods have never responded. */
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
    const { checked } = clusters.find(({ cluster }) => cluster === object) ?? {};
    if (code === "EndpointsUnreachable") return checked?.hasFailedPods;
    if (code === "NodePodsSilent") return checked?.isOnSilentNode;
    const used = inUse.find(({ cluster }) => cluster === object);
    if (code === "PeerSilent") return used?.verdict === "restarting" && !used.checked?.isChecked;
    return (used !== undefined || checked?.hasNeverResponded) && PATH_CODES.has(code);
  });
}

function reportLines(
  report: Report & { readonly context: string },
  service: ServiceName,
  session: Session,
): readonly Line[] {
  const { nameProblem, next } = report;
  const ownPolicy = session.output.isWide && "explanation" in report && report.explanation.ownPolicy;
  const [first = "", ...rest] =
    "source" in report
      ? serviceLines(report, service, session)
      : daemonLines(report, stepLines(report, service, session));
  return [
    first,
    ...(nameProblem ? [`  ${markOf(nameProblem)} ${nameProblem.message}`] : []),
    ...(next ? [`  ${next}`] : []),
    ...rest,
    ...(ownPolicy ? ["", { verbatim: `  own policy: ${JSON.stringify(ownPolicy)}` }] : []),
  ];
}

function stepLines(
  { problems, causes, context, silentStandbys }: DaemonReport & { readonly context: string },
  service: ServiceName,
  session: Session,
): readonly string[] {
  const lines = causes.flatMap((cause) => [
    ...(problems.includes(cause) ? [] : [causeText(cause)]),
    cause.grant
      ? grantLine(cause, cause.grant, context, session)
      : nextStepLine(cause, [context], session, `explain ${service}`),
  ]);
  const doubts = silentStandbys && [
    `${MARKS.warning} A standby that is out of contact may have been promoted: ${listText(silentStandbys)}`,
    `  Before you rely on this primary, compare: ${session.suggest([context, ...silentStandbys], "explain", service)}`,
  ];
  return [...Array.from(new Set(lines), (line) => `  ${line}`), ...(doubts ?? [])];
}

function daemonLines(
  report: DaemonReport & Pick<Report, "nameProblem"> & { readonly context: string },
  steps: readonly string[],
): readonly string[] {
  const problems = report.problems.filter(
    ({ severity, code }) => severity !== "info" || SHOWN_NOTES.has(code),
  );
  const [summary = "", ...rest] =
    "explanation" in report
      ? explanationLines(report.explanation, problems, report.nameProblem?.pod !== undefined)
      : [report.notImported];
  const unwritten = "explanation" in report ? report.explanation.unwritten : undefined;
  // Each refused export has a line. Any other line break is escaped.
  const [first, ...reasons] = "refusedExports" in report ? summary.split("\n") : [summary];
  // A doubt removes the tick, but not the exit status 0: after a correct failover, the former primary is silent too.
  const mark = MARKS[worstOf([report.health, report.silentStandbys ? "warning" : "ok"])];
  return [
    `${mark} ${report.context}: ${first}`,
    ...reasons.map((line) => `  ${line}`),
    ...(report.neverConnected ? [`  - ${neverConnectedText(report.neverConnected)}`] : []),
    ...problems.map(problemLine),
    ...(unwritten === undefined ? [] : [`  ${MARKS.warning} ${unwritten}`]),
    ...steps.map((line) => `  ${line}`),
    ...(report.imported === undefined ? [] : [`  ${report.imported}`]),
    ...rest.map((line) => `  ${line}`.trimEnd()),
  ];
}

/** An import and its attached Service often have the same message, which is printed once. */
function problemLine(problem: Problem, at: number, all: readonly Problem[]): string {
  const { code, service, object, message } = problem;
  const isRepeated = all.slice(0, at).some((earlier) => earlier.message === message);
  return `  ${markOf(problem)} ${code}${service ? "" : ` ${object}`}: ${isRepeated ? `The same applies to ${object}` : message}`;
}

/** Formats the explanation. Omits what is printed elsewhere: the problems in `shown`, and the warning in `explanation.unwritten`. */
function explanationLines(
  explanation: Explanation,
  shown: readonly Problem[],
  isOfPod: boolean,
): readonly string[] {
  if (isOfPod) return podExplanationLines(escapeStrings(explanation));
  const messages = [...shown.map(({ message }) => message), explanation.unwritten ?? ""];
  const lines = explanationText(escapeStrings(explanation), escapeStrings(messages)).trimEnd().split("\n");
  // A line can have the reason of a drain. `Printer` escapes it again where that is necessary.
  return lines.map(decodeReason);
}
