import type { SummarizedStatus } from "../../http/status/status-summary.ts";
import { GROUPS, type Group } from "../../model/problems.ts";
import { viewContexts } from "../../problems/contexts/context-views.ts";
import type { Problem } from "../../problems/problem.ts";
import { usageError } from "../../setup/usage-error.ts";
import { type Command, defineCommand } from "../common/command.ts";
import { mapClusters } from "../common/context-groups.ts";
import type { DaemonClient } from "../common/daemon-client.ts";
import { countHealth, withSources } from "../common/equal-results.ts";
import { parseChoices, parsePort } from "../common/flags.ts";
import { type Health, worstOf } from "../common/health.ts";
import { mayDisagree, readMissingGroups, toContextSummary } from "../common/import-groups.ts";
import { findPrimaryLines } from "../common/primary-lines.ts";
import type { Line } from "../common/printer.ts";
import { withReplicaProblems } from "../common/replica-problems.ts";
import {
  type Answer,
  answerLines,
  describeUnhealthy,
  noAnswerLines,
  type Session,
} from "../common/session.ts";
import { MARKS } from "../common/text.ts";
import { parseChoice } from "../options.ts";
import { findVerifyFlags } from "../verify/granted-namespace.ts";
import { checkCluster, withStatusFindings } from "./cluster-checks.ts";
import { CommandsToCopy } from "./commands-to-copy.ts";
import { checkDaemonAccess } from "./daemon-access.ts";
import {
  type CheckFinding,
  findingLines,
  healthOfFindings,
  mergedFindingLines,
  notChecked,
} from "./finding.ts";
import type { DnsFix } from "./fix-dns.ts";
import { foldCutOffs } from "./fold-cut-offs.ts";
import { checkFromPod } from "./in-cluster.ts";
import { findKnownClusters, type KnownClusters } from "./known-clusters.ts";
import { compareOutsideAnswers, haveOtherOutsideAnswers } from "./outside-answers.ts";
import { readOwners } from "./owners.ts";

const HELP = `Checks an installation. Each finding ends with the command that repairs it, or else with the one that shows its cause.
With several contexts, equal findings are printed once; -o wide lists each cluster.

Usage: causeway check [OPTION …]

  --only LIST              of ${GROUPS.join(", ")} (default: all)
  --fix dns                make CoreDNS forward clusterset.local; shows the change and asks first
  --yes                    do not ask
  --force                  with --fix: change the Corefile although another tool, such as Argo CD, manages it
  --wait                   repeat the repair and the checks until they pass, at most for --timeout
  --fail-on LEVEL          warning (default), or critical for exit status 0 despite warnings
  --in-cluster             check from a pod, without kubectl or permissions, as helm test does; implies --wait
  --http-port PORT         with --in-cluster: port of the daemon's http.listen (default 8300)`;

interface Report {
  /** Absent if the daemon does not answer. */
  readonly cluster?: string | undefined;
  readonly health: Health;
  readonly findings: readonly CheckFinding[];
}

export const command: Command = defineCommand({
  help: HELP,
  options: {
    only: { type: "list", completion: GROUPS },
    fix: { type: "string", completion: ["dns"] },
    yes: { type: "boolean", default: false },
    force: { type: "boolean", default: false },
    wait: { type: "boolean" },
    "fail-on": { type: "string", default: "warning", completion: ["warning", "critical"] },
    "in-cluster": { type: "boolean" },
    "http-port": { type: "string", default: "8300" },
  },
  isChanging: ({ fix }) => fix !== undefined,
  unused: [
    { names: ["yes"], when: "without --fix", applies: ({ fix }) => fix === undefined },
    { names: ["http-port"], when: "without --in-cluster", applies: (values) => !values["in-cluster"] },
    {
      names: ["context", "contexts", "all-contexts", "kubeconfig", "status-port"],
      when: "with --in-cluster",
      applies: (values) => values["in-cluster"] === true,
    },
  ],
  async run(session, values) {
    const groups = parseChoices("--only", values.only, GROUPS);
    const failOn = parseChoice("--fail-on", values["fail-on"], ["warning", "critical"]);
    const httpPort = parsePort("--http-port", values["http-port"]);
    const isInPod = values["in-cluster"];
    if (isInPod && values.fix !== undefined) throw usageError("--in-cluster cannot be combined with --fix");
    if (isInPod && process.env.KUBERNETES_SERVICE_HOST === undefined)
      throw usageError("--in-cluster works only in a pod: the variable KUBERNETES_SERVICE_HOST is not set");
    if (values.force && values.fix === undefined) throw usageError("--force needs --fix");
    const fix = values.fix === undefined ? undefined : await openFix(session, values.fix, values);
    await fix?.run();

    const read = async (): Promise<readonly Answer<Report>[]> =>
      isInPod
        ? [{ context: "this cluster", ...reportOf(await checkFromPod(session.options, groups, httpPort)) }]
        : checkAll(session, groups);
    const passes = (reports: readonly Answer<Report>[]) =>
      reports.every(({ health }) => health === "ok" || (health === "warning" && failOn === "critical"));
    const missingOf = (reports: readonly Answer<Report>[]) =>
      passes(reports) ? undefined : describeUnhealthy(reports);
    const fixAndRead = async () => {
      await fix?.retry();
      return read();
    };
    const clusters = await (values.wait || isInPod ? session.waitFor(fixAndRead, missingOf) : read());
    const health = worstOf(clusters.map((cluster) => cluster.health));
    await session.output.result("check", { health, clusters }, () =>
      allLines(clusters, health, session.output.isWide),
    );
    return passes(clusters) ? "ok" : health;
  },
});

/** With several contexts, a summary comes first. Only `-o wide` then has a block for each cluster. */
function allLines(answers: readonly Answer<Report>[], health: Health, isWide: boolean): readonly Line[] {
  const blocks = () =>
    answerLines(answers, ({ context, health, findings }) => [
      `${MARKS[health]} ${context}`,
      ...findingLines(findings, isWide),
    ]);
  if (answers.length === 1) return blocks();
  const summary = `${MARKS[health]} ${answers.length} clusters: ${countHealth(answers)}`;
  if (isWide) return [summary, "", ...blocks()];
  const reports = withSources(
    answers.filter((each) => each.error === undefined),
    ({ cluster }) => cluster,
  );
  return [
    summary,
    ...noAnswerLines(answers).map((line) => `  ${line}`),
    ...mergedFindingLines(foldCutOffs(reports), answers.length),
  ];
}

/** Checks each cluster, and then compares the clusters with each other. */
async function checkAll(session: Session, groups: readonly Group[]): Promise<readonly Answer<Report>[]> {
  const requests = new Map<DaemonClient, Promise<SummarizedStatus>>();
  const readStatus = (daemon: DaemonClient) =>
    requests.getOrInsertComputed(daemon, () => daemon.summary("exports"));
  const { known, unanswered } = groups.includes("peers")
    ? await findKnownClusters(session, readStatus)
    : { known: new Map<string, KnownClusters>(), unanswered: [] };
  const answers = await session.queryAll(async (daemon) => {
    // The repairs for the other clusters were made without this one, so its failure must show.
    const failed = unanswered.find(({ context }) => context === daemon.context);
    if (failed !== undefined) throw new Error(failed.error);
    const [verifyFlags, owners] = await Promise.all([findVerifyFlags([daemon]), readOwners(daemon)]);
    const commands = new CommandsToCopy(
      session,
      daemon,
      known.get(daemon.context) ?? new Map(),
      verifyFlags,
      owners,
    );
    const answer = readStatus(daemon).then((status) => withReplicaProblems(daemon, status));
    // `checkCluster` reports the error.
    const [status, findings] = await Promise.all([
      answer.catch(() => undefined),
      checkCluster(daemon, answer, groups, commands),
    ]);
    return { daemon, commands, status, findings };
  });
  const first = answers.flatMap((each) =>
    each.error === undefined && each.status ? { ...each.status, context: each.context } : [],
  );
  const differ = mayDisagree(first) || (groups.includes("dns") && haveOtherOutsideAnswers(first));
  const second = await readMissingGroups(session, differ ? first : []);
  const errorOf = (context: string) => second.get(context)?.error;
  const answered = first.map((status) => {
    const answer = second.get(status.context);
    return answer?.error === undefined ? { ...status, ...answer } : status;
  });
  const views = viewContexts(answered.map(toContextSummary));
  const reporters = answered.map((each) => ({ ...each, problems: [...views.get(each.context)!.problems] }));
  // Without its groups, a cluster would seem to have no names for outside clients.
  const comparable = reporters.filter(({ context }) => errorOf(context) === undefined);
  return mapClusters(answers, async (each) => {
    if (each.error !== undefined) return each;
    const { context, daemon, commands, findings } = each;
    const status = reporters.find((reporter) => reporter.context === context);
    const error = errorOf(context);
    const compared =
      error !== undefined
        ? [notChecked("daemon", `its imports were not compared with other clusters: ${error}`, commands.logs)]
        : status && groups.includes("dns")
          ? compareOutsideAnswers(status, comparable, commands)
          : [];
    const access =
      status && groups.includes("peers") ? await checkDaemonAccess(daemon, status, reporters, commands) : [];
    const members = reporters.filter(({ self }) => self.clusterset === status?.self.clusterset);
    const all = [...withStatusFindings(findings, status, groups, commands), ...compared, ...access];
    return {
      context,
      cluster: status?.self.cluster,
      ...reportOf(withSteps(all, findPrimaryLines(members, session))),
    };
  });
}

function withSteps(
  findings: readonly CheckFinding[],
  steps: ReadonlyMap<Problem, readonly string[]>,
): readonly CheckFinding[] {
  const byName = new Map(Array.from(steps, ([{ code, object }, lines]) => [`${code} ${object}`, lines]));
  return findings.map((finding) => {
    const lines = byName.get(`${finding.code} ${finding.object}`);
    return lines ? { ...finding, advice: [...(finding.advice ?? []), ...lines] } : finding;
  });
}

function reportOf(findings: readonly CheckFinding[]): Report {
  return { health: healthOfFindings(findings), findings };
}

/** Imports `fix-dns.ts` on demand, because it reads the manifests. */
async function openFix(
  session: Session,
  subject: string,
  options: { readonly yes: boolean; readonly force: boolean },
): Promise<DnsFix> {
  parseChoice("--fix", subject, ["dns"]);
  return new (await import("./fix-dns.ts")).DnsFix(session, options);
}
