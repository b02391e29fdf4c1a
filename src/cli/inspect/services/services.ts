import { FILTER_NAMES, FILTERS, passes, type ServiceRow } from "../../../http/status/service-states.ts";
import { byText } from "../../../model/names.ts";
import {
  type ContextSummary,
  listCutOffs,
  summarizeContext,
  viewContexts,
} from "../../../problems/contexts/context-views.ts";
import { neverConnectedText } from "../../../problems/incident-text.ts";
import type { Problem } from "../../../problems/problem.ts";
import { lacksPermission } from "../../../setup/api-error.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { COMMON_OPTIONS, type Command, defineCommand } from "../../common/command.ts";
import { DaemonDownError } from "../../common/daemon-client.ts";
import { parseChoices, parseNamespace } from "../../common/flags.ts";
import { type Health, worstOf } from "../../common/health.ts";
import { warnOfDuplicatesIn } from "../../common/identities.ts";
import { whyNoNamespace } from "../../common/names.ts";
import { withReplicaProblems } from "../../common/replica-problems.ts";
import { type Answer, noAnswerLines, type Session } from "../../common/session.ts";
import { countText, MARKS } from "../../common/text.ts";
import { screen } from "../../output.ts";
import { type ClusterServices, mergeServices, readServices, withProblems } from "./service-rows.ts";
import { serviceTable } from "./service-table.ts";

const HELP = `Shows what is shared where: one row for each service, and one column for each cluster, with its ready pods. One context is
enough. With several, the table also shows which of them do not import a service.

Usage: causeway services [-n NAMESPACE] [--only LIST]

  -n, --namespace NAME     only the services of this namespace (default: all namespaces)
  --only no-standby        only services that the failure of one cluster would stop, with no other cluster to promote
  --only not-normal        only services with a problem, with moved traffic, or with a failed or drained cluster

If the ids of the clusters do not fit, the columns have numbers; -o wide always shows the ids.`;

export const command: Command = defineCommand({
  help: HELP,
  options: { namespace: COMMON_OPTIONS.namespace, only: { type: "list", completion: FILTER_NAMES } },
  async run(session, values) {
    const { output } = session;
    const namespace = parseNamespace("--namespace", values.namespace);
    const filters = values.only && parseChoices("--only", values.only, FILTER_NAMES);
    const { answers, cutOffs } = await readAll(session, namespace);
    const views = answers.filter((each) => each.error === undefined);
    const all = mergeServices(views);
    if (all.length === 0 && namespace !== undefined) await checkNamespace(session, namespace);
    const services = all.filter((row) => passes(row, filters));
    const clusters = [...new Set(views.flatMap(({ members }) => members))].sort(byText);
    const health = worstOf(answers.map((each) => each.health));
    const contexts = answers.map((each) =>
      each.error === undefined ? { context: each.context, cluster: each.cluster, health: each.health } : each,
    );
    await output.result("services", { health, contexts, clusters, services }, () => {
      const errors = noAnswerLines(answers);
      if (views.length === 0) return errors;
      const width = screen.widthOf(process.stdout);
      return [
        ...(services.length === 0 ? [] : serviceTable(services, clusters, width, output.isWide)),
        ...errors,
        ...cutOffs.map(({ code, object, message }) => `${MARKS.warning} ${code} ${object}: ${message}`),
        ...neverConnectedLines(views, clusters),
        summaryLine(health, all, clusters.length),
        ...nextLine(session, answers, services, namespace),
      ];
    });
    return health;
  },
});

/**
 * Finds the same problems as `status`, so that both commands have the same exit status.
 * @throws DaemonError if the contexts are in different clustersets
 */
async function readAll(
  session: Session,
  namespace: string | undefined,
): Promise<{ readonly answers: readonly Answer<ClusterServices>[]; readonly cutOffs: readonly Problem[] }> {
  const summaries = new Map<string, ContextSummary>();
  const answers = await session.queryAll(
    async (daemon) => {
      const ofReplica = await daemon.detailedStatus(namespace).catch((error: unknown) => {
        if (!lacksPermission(error)) throw error;
        const command = session.suggest(daemon.context, "status", "-n", namespace ?? "NAMESPACE");
        throw new Error(`You may not query the daemon. For the services of your namespace, run: ${command}`);
      });
      const status = await withReplicaProblems(daemon, ofReplica);
      summaries.set(daemon.context, summarizeContext(daemon.context, status));
      return readServices(status, namespace);
    },
    (error) => (error instanceof DaemonDownError ? "critical" : "unknown"),
  );
  const [first, ...others] = answers.filter((each) => each.error === undefined);
  const foreign = others.find(({ clusterset }) => clusterset !== first?.clusterset);
  if (foreign)
    throw usageError(`Contexts ${first?.context} and ${foreign.context} are in different clustersets`);
  const views = viewContexts(answers.flatMap(({ context }) => summaries.get(context) ?? []));
  warnOfDuplicatesIn(session, views);
  return {
    answers: answers.map((each) =>
      each.error === undefined
        ? { ...each, ...withProblems(each, views.get(each.context)!.added, namespace) }
        : each,
    ),
    cutOffs: listCutOffs(views),
  };
}

/** @throws DaemonError if no context has the namespace */
async function checkNamespace(session: Session, namespace: string): Promise<void> {
  const reasons = await session.mapContexts((context) => whyNoNamespace(session.kubectl(context), namespace));
  if (!reasons.includes(undefined)) throw usageError(reasons[0]!);
}

/** Returns a note that names the members missing from the table of services: those that have never connected to a queried cluster. */
function neverConnectedLines(
  views: readonly ClusterServices[],
  clusters: readonly string[],
): readonly string[] {
  const missing = views
    .flatMap(({ neverConnected }) => neverConnected)
    .filter(({ cluster }) => !clusters.includes(cluster));
  return missing.length === 0 ? [] : [`- ${neverConnectedText(missing)}`];
}

function summaryLine(health: Health, all: readonly ServiceRow[], clusterCount: number): string {
  const [notNormal, lacking] = [FILTERS["not-normal"], FILTERS["no-standby"]].map(
    (test) => all.filter(test).length,
  );
  return `${MARKS[health]} ${countText(all.length, "service")} in ${countText(clusterCount, "cluster")}: ${notNormal} not normal, ${lacking} without a standby`;
}

function nextLine(
  session: Session,
  answers: readonly Answer<ClusterServices>[],
  services: readonly ServiceRow[],
  namespace: string | undefined,
): readonly string[] {
  const contexts = answers.length === 1 ? answers[0]!.context : answers.map(({ context }) => context);
  if (answers.some(({ health, error }) => error === undefined && health !== "ok"))
    return [
      `Next, see the problems: ${session.suggest(contexts, "status", ...(namespace ? ["-n", namespace] : []))}`,
    ];
  const unusual = services.find(FILTERS["not-normal"]);
  if (unusual === undefined) return [];
  // A drain may be set in only some clusters.
  const reporting = answers.find(
    (each) => each.error === undefined && each.rows.get(unusual.service)?.state === unusual.state,
  );
  return [`Next, see why: ${session.suggest(reporting!.context, "explain", unusual.service)}`];
}
