import { isDeepStrictEqual } from "node:util";
import { CLI_COMMAND } from "../../../config/command-names.ts";
import { kindOf, SEVERITIES } from "../../../model/problems.ts";
import { foldProblems, type Incident, UNVERIFIED_CLUSTER } from "../../../problems/causes.ts";
import { listEffects, namesText, objectsText } from "../../../problems/incident-text.ts";
import { commandOf, nextStepOf } from "../../../problems/next-step.ts";
import type { Problem } from "../../../problems/problem.ts";
import { CHECK_BOTH, CHECK_THERE } from "../../../problems/step-commands.ts";
import { describeObjects, groupProblems, sourcesText } from "../../common/equal-results.ts";
import { findPrimaryLines, type Reporter } from "../../common/primary-lines.ts";
import type { Session } from "../../common/session.ts";
import { MARKS, shorten } from "../../common/text.ts";

/** Limits the output: one failure can affect thousands of services, and their problems would push the cause off the screen. */
export const MAX_LINES_PER_KIND = 5;

/** An incident, and the cluster that reports it. */
export interface ReportedIncident extends Incident {
  /** How the output names the cluster. */
  readonly source: string;
  readonly context: string;
}

interface NamedReporter extends Pick<ReportedIncident, "source" | "context"> {
  readonly self: { readonly cluster: string };
  readonly problems: readonly Problem[];
}

/** @returns the worst first */
export function listIncidents(reporters: readonly NamedReporter[]): readonly ReportedIncident[] {
  return reporters
    .flatMap(({ source, context, self, problems }) =>
      foldProblems(problems, self.cluster).map((incident) => ({ ...incident, source, context })),
    )
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}

/** Describes the worst effect on clients, with all clusters and objects that have it. @returns undefined if none is known */
export function worstEffect(incidents: readonly ReportedIncident[]): string | undefined {
  // Without the names of clusters and objects, equal effects have equal texts.
  const kinds = incidents.map((incident) => {
    const problems = [...incident.causes, ...incident.consequences].map((each) => ({ ...each, object: "" }));
    return listEffects({ ...incident, causes: problems, consequences: [] }, "")[0];
  });
  const worst = kinds.find((kind) => kind !== undefined);
  if (worst === undefined) return undefined;
  const same = incidents.filter((_, at) => kinds[at] === worst);
  const causes = same.flatMap((incident) => [...incident.causes, ...incident.consequences]);
  return listEffects(
    { ...same[0]!, causes, consequences: [] },
    namesText(same.map(({ source }) => source)),
  )[0];
}

/**
 * For each code: the cause, the next step, and then further causes with that code, and the consequences.
 * @param sourceCount the number of clusters that were asked
 */
export function problemLines(
  incidents: readonly ReportedIncident[],
  sourceCount: number,
  session: Session,
): readonly string[] {
  const byCode = Map.groupBy(incidents, ({ code }) => code);
  return [...byCode.values()].flatMap((same) => linesOfCode(same, sourceCount, session));
}

function linesOfCode(
  incidents: readonly ReportedIncident[],
  sourceCount: number,
  session: Session,
): readonly string[] {
  const { isWide } = session.output;
  const { severity, code } = incidents[0]!;
  const mark = severity === "info" ? "-" : MARKS[severity];
  const textOf = ({ message, brief = message }: Problem) => (isWide ? message : brief);
  const causes = incidents.flatMap(({ source, context, causes }) =>
    causes.map((problem) => ({ source, context, problem, object: problem.object, text: textOf(problem) })),
  );
  const groups = groupProblems(code, causes, isWide);
  const [first, ...others] = shorten(
    groups.map(
      (group) =>
        `${mark} ${code} ${describeObjects(code, group)}: ${group[0].text}${sourcesText(group, sourceCount)}`,
    ),
    isWide,
    MAX_LINES_PER_KIND,
  );
  const { problem, context } = groups[0]![0];
  // A local drain must end in each cluster in which it is set.
  const drained = causes.filter(
    (each) => problem.drain && isDeepStrictEqual(each.problem.drain, problem.drain),
  );
  const contexts = [...new Set([context, ...drained.map((each) => each.context)])];
  const consequences = incidents.flatMap((incident) => incident.consequences);
  const folded = Array.from(
    Map.groupBy(consequences, (each) => each.code),
    // The cause names the cluster. "unverified cluster" would read like an attacker.
    ([each, same]) =>
      `${each} ${objectsText(same.filter(({ object }) => object !== UNVERIFIED_CLUSTER))}`.trimEnd(),
  );
  const results =
    isWide || folded.length === 0
      ? consequences.map((each) => `${each.code} ${each.object}: ${textOf(each)}`)
      : [`${folded.join("; ")} (-o wide has details)`];
  return [
    `  ${first}`,
    ...(severity === "info" ? [] : [`    ${nextStepLine(problem, contexts, session)}`]),
    ...others.map((line) => `  ${line}`),
    ...results.map((text) => `    As a result: ${text}`),
  ];
}

/**
 * @param reporting the contexts to which the step applies
 * @param running the arguments of the running command, which the line does not suggest again
 */
export function nextStepLine(
  problem: Problem,
  reporting: readonly string[],
  session: Session,
  running = "",
): string {
  const { advice, words } = nextStepOf(problem);
  if (words.join(" ") === running)
    return kindOf(problem.code).runbook
      ? `Next, ${advice}. The runbook has the steps: ${CLI_COMMAND} docs ${problem.code}`
      : `Next, ${advice}.`;
  const all = session.options.contexts.filter((each) => each !== undefined);
  // `check` repairs all clusters at once. One context alone would show only its side of a disagreement.
  const needsAll = words[0] === "check" || problem.code === "SecondPrimary" || problem.isCutOff;
  const peer = needsPeerContext(problem) && session.hasContext(problem.object) ? [problem.object] : [];
  const contexts = [...new Set([...(needsAll && all.length > 1 ? all : reporting), ...peer])];
  return `Next, ${advice}: ${session.suggest(contexts.length === 1 ? contexts[0]! : contexts, ...words)}`;
}

/** Lets {@link nextStepLine} name a peer's context, if that has the peer's id as its name. It starts kubectl only if a step needs that. */
export async function findPeerContexts(session: Session, problems: readonly Problem[]): Promise<void> {
  if (problems.some(needsPeerContext)) await session.readContextNames();
}

/** Without the peer's context, `check` would only suggest running itself again with it. */
function needsPeerContext(problem: Problem): boolean {
  const command = commandOf(problem);
  return problem.severity !== "info" && (command === CHECK_BOTH || command === CHECK_THERE);
}

/** The steps for the first services that have a problem with their primary. */
export function allPrimaryLines(reporters: readonly Reporter[], session: Session): readonly string[] {
  const lists = [...findPrimaryLines(reporters, session).values()];
  return shorten(lists, session.output.isWide, MAX_LINES_PER_KIND).flat();
}
