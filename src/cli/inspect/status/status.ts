import { viewContexts } from "../../../problems/contexts/context-views.ts";
import { isRelevantTo, type Problem } from "../../../problems/problem.ts";
import { systemClock } from "../../../runtime/clock.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../../common/command.ts";
import { parseNamespace } from "../../common/flags.ts";
import { type Health, healthOf, worstOf } from "../../common/health.ts";
import { mayDisagree, readMissingGroups, toContextSummary } from "../../common/import-groups.ts";
import { whyNoNamespace } from "../../common/names.ts";
import type { Line } from "../../common/printer.ts";
import { withReplicaProblems } from "../../common/replica-problems.ts";
import { type Answer, answerLines, describeUnhealthy, type Session } from "../../common/session.ts";
import { MARKS } from "../../common/text.ts";
import { hangingClientLines, lastDayLines } from "../../move-traffic/connection-notice.ts";
import { queryDaemonOrObjects } from "../daemon-or-objects.ts";
import { type NamespaceReport, namespaceLines, reportNamespace } from "../namespace-report.ts";
import { clustersetLines, summaryLine } from "./clusterset-status.ts";
import { findPeerContexts } from "./problem-lines.ts";
import { separateGroupLines } from "./separate-groups.ts";
import {
  haveOtherServicesLeavingRegion,
  listLeavingRegion,
  reportStatus,
  type StatusFilter,
  type StatusReport,
  statusLines,
} from "./status-report.ts";
import { summarizeForWatch } from "./watch-summary.ts";

type Report = (StatusReport | NamespaceReport) & {
  /** Set if no context has the namespace of `-n`. */
  readonly notFound?: string;
  /** Why the names of the imports could not be read. The report then lacks `leavingRegion` and disagreements on services. */
  readonly notCompared?: string;
};
type Reports = readonly Answer<Report>[];

const WATCH_INTERVAL_MS = 2_000;

const HELP = `Shows the effect of a cluster's problems on clients, their causes, the next steps, and its peers. With several contexts, it shows
each problem once, and one row for each cluster. -o wide shows each cluster in full, with addresses and all consequences.

Usage: causeway status [--services] [-n NAMESPACE] [--wait | --watch]

  --services               list the exported, imported and attached services too; the command services is shorter
  -n, --namespace NAME     list the services of this namespace, and ignore the problems of others. If you may not query
                           the daemon, the status is read from the objects of the namespace
  --wait                   wait until every cluster is healthy and has connected to each new member that it dials,
                           at most for --timeout
  -w, --watch              print the status again whenever it changes, until Ctrl-C`;

export const command: Command = defineCommand({
  help: HELP,
  options: {
    services: { type: "boolean", default: false },
    namespace: COMMON_OPTIONS.namespace,
    wait: { type: "boolean" },
    watch: { type: "boolean", short: "w" },
  },
  async run(session, values) {
    if (values.wait && values.watch) throw usageError("--wait cannot be combined with --watch");
    const namespace = parseNamespace("--namespace", values.namespace);
    const filter = { namespace, listsServices: values.services || namespace !== undefined };
    const read = async () => {
      const reports = await readReports(session, filter);
      return namespace === undefined ? reports : checkNamespace(session, namespace, reports);
    };
    if (values.watch) return watch(session, read, namespace);
    return print(session, await (values.wait ? waitUntilHealthy(session, read) : read()), namespace);
  },
});

/** Waits until all clusters are healthy. It also waits for each first attempt to connect to a peer, because that attempt may fail. */
function waitUntilHealthy(session: Session, read: () => Promise<Reports>): Promise<Reports> {
  const withFirstDials = (report: Answer<Report>): Answer<Report> =>
    "firstDials" in report ? { ...report, health: worstOf([report.health, "warning"]) } : report;
  return session.waitFor(async () => (await read()).map(withFirstDials), describeUnhealthy);
}

/** Reads the status of each context, and replaces its problems by those of the common view. */
async function readReports(session: Session, filter: StatusFilter): Promise<Reports> {
  const { namespace, listsServices } = filter;
  // With -n, a report omits the problems of peers that concern other namespaces. They can still explain why a peer is silent.
  const allProblems = new Map<string, readonly Problem[]>();
  const firstReports = await queryDaemonOrObjects(
    session,
    async (daemon) => {
      const ofReplica = await (listsServices ? daemon.detailedStatus(namespace) : daemon.summary());
      const status = await withReplicaProblems(daemon, ofReplica);
      allProblems.set(daemon.context, status.problems);
      return reportStatus(status, filter);
    },
    (kubectl) => {
      if (namespace !== undefined) return reportNamespace(kubectl, namespace);
      throw new Error("You may not query the daemon: name your namespace with -n");
    },
  );
  const reports = await withNeededGroups(session, firstReports);
  const views = viewContexts(
    listOfDaemons(reports).map((each) =>
      toContextSummary({ ...each, problems: allProblems.get(each.context)! }),
    ),
  );
  return reports.map((report) => {
    if (report.error !== undefined || "source" in report) return report;
    const problems = views
      .get(report.context)!
      .problems.filter((problem) => namespace === undefined || isRelevantTo(namespace, problem));
    const health = worstOf([...problems.map(healthOf), report.notCompared === undefined ? "ok" : "unknown"]);
    return { ...report, problems, health };
  });
}

/** Reads the names of all imports if the contexts differ, or if JSON or YAML lists some of them. */
async function withNeededGroups(session: Session, reports: Reports): Promise<Reports> {
  const ofDaemons = listOfDaemons(reports);
  const leaving = ofDaemons.filter(({ summary }) => summary.counts.leavingRegion > 0);
  const needsLeaving = !session.output.isText || haveOtherServicesLeavingRegion(ofDaemons);
  const read = await readMissingGroups(
    session,
    mayDisagree(ofDaemons) ? ofDaemons : needsLeaving ? leaving : [],
  );
  return reports.map((report) => {
    const answer = read.get(report.context);
    if (answer === undefined) return report;
    if (answer.error !== undefined) return { ...report, notCompared: answer.error };
    return { ...report, summary: answer.summary, leavingRegion: listLeavingRegion(answer.summary) };
  });
}

function listOfDaemons(reports: Reports): readonly (StatusReport & { readonly context: string })[] {
  return reports.flatMap((each) => (each.error !== undefined || "source" in each ? [] : each));
}

/** A namespace that no context has is not healthy, although it has no problems. */
async function checkNamespace(session: Session, namespace: string, reports: Reports): Promise<Reports> {
  const checked: Answer<Report>[] = [];
  if (reports.some((report) => report.error === undefined && hasServices(report))) return reports;
  for (const report of reports) {
    if (report.error !== undefined) checked.push(report);
    else {
      const notFound = await whyNoNamespace(session.kubectl(report.context), namespace);
      if (notFound === undefined) return reports;
      checked.push({ ...report, notFound, health: worstOf([report.health, "unknown"]) });
    }
  }
  return checked;
}

function hasServices(report: Report): boolean {
  const lists =
    "source" in report ? [report.serviceExports, report.serviceImports] : [report.exports, report.imports];
  return lists.some((list) => list?.length);
}

function reportLines(report: Report & { readonly context: string }, session: Session): readonly Line[] {
  const lines = "source" in report ? namespaceLines(report, session) : statusLines(report, session);
  if (report.notFound === undefined) return lines;
  return [
    `${MARKS.unknown} ${report.context}: ${report.notFound}`,
    ...(report.health === "critical" ? lines : []),
  ];
}

/** With several contexts, a summary comes first. Only `-o wide` then has a block for each daemon. */
function allLines(answers: Reports, session: Session): readonly Line[] {
  const blocks = (some: Reports) => answerLines(some, (report) => reportLines(report, session));
  if (answers.length === 1) return blocks(answers);
  const reports = answers.filter((each) => each.error === undefined);
  const ofDaemons = reports.flatMap((each) => ("source" in each || each.notFound !== undefined ? [] : each));
  const summary = [summaryLine(answers, ofDaemons), ...separateGroupLines(ofDaemons, session)];
  if (session.output.isWide) return [...summary, "", ...blocks(answers)];
  const others = reports.filter((each) => "source" in each || each.notFound !== undefined);
  return [
    ...summary,
    ...clustersetLines(answers, ofDaemons, session),
    ...(others.length === 0 ? [] : ["", ...blocks(others)]),
  ];
}

function notComparedLines(reports: Reports): readonly Line[] {
  return reports.flatMap((each) =>
    "notCompared" in each
      ? `${MARKS.unknown} ${each.context}: its imports were not compared with other clusters: ${each.notCompared}`
      : [],
  );
}

async function print(session: Session, clusters: Reports, namespace: string | undefined): Promise<Health> {
  const health = worstOf(clusters.map((cluster) => cluster.health));
  const ofDaemons = clusters.flatMap((each) => ("source" in each ? [] : each.context));
  const past = await (health === "ok"
    ? lastDayLines(session, ofDaemons, namespace)
    : hangingClientLines(session, listOfDaemons(clusters), namespace));
  await findPeerContexts(
    session,
    clusters.flatMap((each) => ("peers" in each ? each.problems : [])),
  );
  const documents = clusters.map((each) => ({ ...each, summary: undefined }));
  await session.output.result("status", { health, clusters: documents }, () => [
    ...allLines(clusters, session),
    ...notComparedLines(clusters),
    ...past,
  ]);
  return health;
}

/** @returns the last health that was printed */
async function watch(
  session: Session,
  read: () => Promise<Reports>,
  namespace: string | undefined,
): Promise<Health> {
  let health: Health = "unknown";
  let printed = "";
  try {
    while (!session.signal.aborted) {
      const reports = await read();
      const state = JSON.stringify(reports.map((report) => [report.health, summarizeForWatch(report)]));
      if (state !== printed) {
        session.output.progress(...(printed === "" ? [] : [""]), new Date().toISOString());
        health = await print(session, reports, namespace);
        printed = state;
      }
      await systemClock.sleep(WATCH_INTERVAL_MS, session.signal);
    }
  } catch (error) {
    if (!session.signal.aborted) throw error;
  }
  return health;
}
