import { GROUPS, type Group } from "../../model/problems.ts";
import {
  describeObjects,
  groupProblems,
  type Result,
  type ResultGroup,
  sourcesText,
} from "../common/equal-results.ts";
import { type Health, worstOf } from "../common/health.ts";
import type { TextLine } from "../common/printer.ts";
import { MARKS, shorten } from "../common/text.ts";

/** A command to suggest to the user: `repair` fixes the problem. If no command can fix it, `next` helps to find the cause. */
export type Remedy = Repair | { readonly next: string };

export interface Repair {
  readonly repair: string;
  /** Names the tool that would undo the repair in this cluster, and the step to take there. */
  readonly owner?: string;
}

/** The result of one check. The field names are a public interface. */
export type CheckFinding = {
  readonly group: Group;
  /** A constant that scripts can rely on: the name of a check, or a problem code of the daemon. */
  readonly code: string;
  /** The service, cluster or other object with which the message begins. */
  readonly object?: string;
  readonly message: string;
  readonly details?: readonly string[];
  /** The next steps in words, as `status` gives them. */
  readonly advice?: readonly string[];
  readonly runbook?: string;
  /** The first cause, if that is another problem. */
  readonly cause?: { readonly code: string; readonly object: string };
} & ({ readonly result: "ok" | "info" } | ({ readonly result: Exclude<Health, "ok"> | "info" } & Remedy));

const MAX_FINDINGS_PER_CODE = 5;
const GROUP_WIDTH = 10;

export function passed(group: Group, code: string, message: string): CheckFinding {
  return { group, code, result: "ok", message };
}

export function notChecked(group: Group, message: string, next: string): CheckFinding {
  return { group, code: "NotChecked", result: "unknown", message, next };
}

export function remedyOf(finding: Remedy): Remedy {
  if ("next" in finding) return { next: finding.next };
  const { repair, owner } = finding;
  return owner === undefined ? { repair } : { repair, owner };
}

export function healthOfFindings(findings: readonly CheckFinding[]): Health {
  return worstOf(findings.map(({ result }) => (result === "info" ? "ok" : result)));
}

/** The findings of one cluster. */
export interface Findings {
  /** How the output names the cluster. */
  readonly source: string;
  readonly findings: readonly CheckFinding[];
}

type Reported = Result & { readonly finding: CheckFinding };

/** Prints equal findings about several objects once, unless `isWide` is set. */
export function findingLines(findings: readonly CheckFinding[], isWide: boolean): readonly TextLine[] {
  return mergedFindingLines([{ source: "", findings }], 1, isWide);
}

/**
 * Like {@link findingLines}, and also prints the equal findings of several clusters once.
 * @param sourceCount the number of clusters that were checked
 */
export function mergedFindingLines(
  reports: readonly Findings[],
  sourceCount: number,
  isWide = false,
): readonly TextLine[] {
  const all = reports.flatMap(({ source, findings }) =>
    findings.map((finding) => reportedBy(source, finding)),
  );
  return GROUPS.flatMap((group) => {
    const byCode = Map.groupBy(
      all.filter(({ finding }) => finding.group === group),
      ({ finding }) => `${finding.code} ${finding.result}`,
    );
    return [...byCode.values()]
      .flatMap((same) => {
        const blocks = groupProblems(same[0]!.finding.code, same, isWide).map((each) =>
          linesOf(each, sourceCount),
        );
        return shorten(blocks, isWide, MAX_FINDINGS_PER_CODE).flat();
      })
      .map((line, at) => {
        const margin = `  ${(at === 0 ? group : "").padEnd(GROUP_WIDTH)}`;
        return typeof line === "string" ? margin + line : { verbatim: margin + line.verbatim };
      });
  });
}

/** Without an object, findings of one code are similar, but faults must be equal: each may have its own settings to copy. */
function reportedBy(source: string, finding: CheckFinding): Reported {
  const { code, result, message, object, details = [] } = finding;
  if (object !== undefined) return { source, finding, object, text: message.slice(`${object}: `.length) };
  const text = [message, ...details].join("\n");
  return { source, finding, object: result === "ok" || result === "info" ? code : text, text };
}

function linesOf(group: ResultGroup<Reported>, sourceCount: number): readonly TextLine[] {
  const [{ finding, text }] = group;
  const { code, object, details = [], runbook } = finding;
  const message = object === undefined ? finding.message : `${describeObjects(code, group)}: ${text}`;
  const sources = sourcesText(group, sourceCount);
  if (finding.result === "ok") return [`${MARKS.ok} ${message}${sources}`];
  // Each cluster needs its own repair. One command is enough to show a common cause.
  const repairs = group.flatMap(({ finding: each }) =>
    "repair" in each ? [...(each.owner ? [`owner:   ${each.owner}`] : []), `repair:  ${each.repair}`] : [],
  );
  // The lines after the first are a sequence of steps, which must stay whole.
  const blocks = group.flatMap(({ finding: { advice = [] } }) => [advice.slice(0, 1), advice.slice(1)]);
  const advice = new Map(blocks.filter(({ length }) => length > 0).map((lines) => [lines.join(), lines]));
  const remedies = "next" in finding ? [`next:    ${finding.next}`] : [...new Set(repairs)];
  return [
    `${finding.result === "info" ? "-" : MARKS[finding.result]} ${code}: ${message}${sources}`,
    // The details of `ClusterDns` contain settings to copy.
    ...details.map((line) => (code === "ClusterDns" ? { verbatim: `    ${line}` } : `    ${line}`)),
    ...shorten([...advice.values()], false, MAX_FINDINGS_PER_CODE)
      .flat()
      .map((line) => `    ${line}`),
    ...(runbook === undefined ? [] : [`    runbook: causeway docs ${runbook}`]),
    ...shorten(remedies, false, Math.max(MAX_FINDINGS_PER_CODE, sourceCount + 1)).map(
      (line) => `    ${line}`,
    ),
  ];
}
