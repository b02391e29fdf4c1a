import { GROUPS, type Group } from "../../model/problems.ts";
import { type Health, worstOf } from "../operate/health.ts";
import type { Line } from "../operate/printer.ts";
import { MARKS, shorten } from "../operate/text.ts";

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
  readonly message: string;
  readonly details?: readonly string[];
  readonly runbook?: string;
} & ({ readonly result: "ok" } | ({ readonly result: Exclude<Health, "ok"> | "info" } & Remedy));

const MAX_FINDINGS_PER_CODE = 5;
const GROUP_WIDTH = 10;

export function passed(group: Group, code: string, message: string): CheckFinding {
  return { group, code, result: "ok", message };
}

export function healthOfFindings(findings: readonly CheckFinding[]): Health {
  return worstOf(findings.map(({ result }) => (result === "info" ? "ok" : result)));
}

export function findingLines(findings: readonly CheckFinding[], isWide: boolean): readonly Line[] {
  return GROUPS.flatMap((group) => {
    const byCode = Map.groupBy(
      findings.filter((finding) => finding.group === group),
      ({ code }) => code,
    );
    return [...byCode.values()]
      .flatMap((same) => shorten(same.map(linesOf), isWide, MAX_FINDINGS_PER_CODE).flat())
      .map((line, at) => {
        const margin = `  ${(at === 0 ? group : "").padEnd(GROUP_WIDTH)}`;
        return typeof line === "string" ? margin + line : { verbatim: margin + line.verbatim };
      });
  });
}

function linesOf(finding: CheckFinding): readonly Line[] {
  const { code, message, details = [], runbook } = finding;
  if (finding.result === "ok") return [`${MARKS.ok} ${message}`];
  return [
    `${finding.result === "info" ? "-" : MARKS[finding.result]} ${code}: ${message}`,
    // The details of `ClusterDns` contain settings to copy.
    ...details.map((line) => (code === "ClusterDns" ? { verbatim: `    ${line}` } : `    ${line}`)),
    ...(runbook === undefined ? [] : [`    runbook: causeway docs ${runbook}`]),
    ...("owner" in finding ? [`    owner:   ${finding.owner}`] : []),
    "repair" in finding ? `    repair:  ${finding.repair}` : `    next:    ${finding.next}`,
  ];
}
