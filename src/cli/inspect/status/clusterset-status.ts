/** The text of `status` for several contexts. */

import { isInContact, isMember } from "../../../model/member.ts";
import { byText } from "../../../model/names.ts";
import { movedText, namesText } from "../../../problems/incident-text.ts";
import { membersWithoutContext, unaskedLines } from "../../common/clusterset.ts";
import { countHealth, linesByObject, withSources } from "../../common/equal-results.ts";
import { worstOf } from "../../common/health.ts";
import type { Line } from "../../common/printer.ts";
import { type Answer, noAnswerLines, type Session } from "../../common/session.ts";
import { MARKS, shorten } from "../../common/text.ts";
import {
  allPrimaryLines,
  listIncidents,
  MAX_LINES_PER_KIND,
  problemLines,
  worstEffect,
} from "./problem-lines.ts";
import { findSeparateGroups } from "./separate-groups.ts";
import {
  attachedRows,
  countOtherMembers,
  exportRows,
  importRows,
  listNotes,
  regionLines,
  type StatusReport,
} from "./status-report.ts";

type Report = StatusReport & { readonly context: string; readonly source: string };

/** One line on all contexts, with the worst effect on clients. @param reports those answers that come from a daemon */
export function summaryLine(
  answers: readonly Answer<Pick<StatusReport, "health">>[],
  reports: readonly (StatusReport & { readonly context: string })[],
): string {
  const health = worstOf(answers.map((answer) => answer.health));
  const clustersets = [...new Set(reports.map(({ self }) => self.clusterset))];
  const origin =
    clustersets.length === 0
      ? ""
      : ` of clusterset${clustersets.length === 1 ? "" : "s"} ${namesText(clustersets)}`;
  const isSeparate = health === "ok" && findSeparateGroups(reports).length > 0;
  const sentences = [
    `${answers.length} clusters${origin}: ${isSeparate ? "not joined with each other" : countHealth(answers)}`,
    health !== "ok" && worstEffect(listIncidents(nameReports(reports))),
    movedText(reports),
  ];
  return `${isSeparate ? "-" : MARKS[health]} ${sentences.filter(Boolean).join(". ")}`;
}

/** Each problem and each note once, and a table with one row for each cluster. */
export function clustersetLines(
  answers: readonly Answer<object>[],
  unnamed: readonly (StatusReport & { readonly context: string })[],
  session: Session,
): readonly Line[] {
  const reports = nameReports(unnamed);
  const limit = (lines: readonly string[]) => shorten([...new Set(lines)], false, MAX_LINES_PER_KIND);
  // A context without an answer has its own line, and its cluster is not known.
  const unasked = reports.length < answers.length ? [] : membersWithoutContext(reports);
  const notes = reports.flatMap((report) =>
    listNotes(report).map((note) => ({ ...note, source: report.source })),
  );
  return [
    ...noAnswerLines(answers).map((line) => `  ${line}`),
    ...problemLines(listIncidents(reports), answers.length, session),
    ...[
      ...revocationLines(reports, session),
      ...allPrimaryLines(reports, session),
      ...[...Map.groupBy(notes, ({ kind }) => kind).values()].flatMap((same) =>
        limit(linesByObject(same, answers.length)),
      ),
      ...regionLines(reports),
      ...unaskedLines(unasked, "add their contexts to see the problems of their clients"),
    ].map((line) => `  ${line}`),
    ...[
      clusterRows(reports),
      mergeRows(reports, exportRows),
      // Each cluster has its own addresses.
      mergeRows(reports, (report) => importRows(report).map((row) => row.toSpliced(2, 1))),
      mergeRows(reports, attachedRows),
    ].flatMap((rows) => (rows.length > 1 ? ["", { rows, indent: "  " }] : [])),
  ];
}

function nameReports(reports: readonly (StatusReport & { readonly context: string })[]): readonly Report[] {
  return withSources(reports, ({ self }) => self.cluster);
}

/** Lists all commands, because a revocation protects only the cluster in which it is set. */
function revocationLines(reports: readonly Report[], session: Session): readonly string[] {
  const missing = reports.flatMap(({ context, problems }) =>
    problems.flatMap(({ code, object }) => (code === "PartlyRevoked" ? { context, cluster: object } : [])),
  );
  return [...Map.groupBy(missing, ({ cluster }) => cluster)].flatMap(([cluster, same]) => [
    `To revoke ${cluster} in the other clusters too:`,
    ...same.map(
      ({ context }) =>
        `  ${session.suggestKubectl(context, "patch", "clustersetmembers.causeway.dev", cluster, "--type", "merge", "-p", '{"spec":{"revoked":true}}')}`,
    ),
  ]);
}

function clusterRows(reports: readonly Report[]): readonly string[][] {
  const rows = reports.map((report) => {
    const { source, health, self, peers, exported, imported } = report;
    const members = peers.filter(isMember);
    const checked = members.map((peer) => peer.path.state).filter((state) => state !== "notChecked");
    const working = checked.filter((state) => state === "working");
    return [
      `${MARKS[health]} ${source}`,
      self.region || "-",
      `${members.filter(isInContact).length} of ${countOtherMembers(report)} reachable`,
      checked.length === 0 ? "not checked" : `${working.length} of ${members.length} working`,
      String(exported),
      String(imported),
      self.version,
    ];
  });
  return [["CLUSTER", "REGION", "PEERS", "PATHS", "EXPORTED", "IMPORTED", "VERSION"], ...rows];
}

/** Joins the tables of all clusters. Equal rows become one, whose second column names these clusters. */
function mergeRows(
  reports: readonly Report[],
  rowsOf: (report: Report) => readonly string[][],
): readonly string[][] {
  const tables = reports.map(rowsOf);
  const all = tables.flatMap((rows, at) =>
    rows.slice(1).map((row) => ({ row, source: reports[at]!.source })),
  );
  const merged = Array.from(Map.groupBy(all, ({ row }) => row.join("\t")).values(), (same) =>
    same[0]!.row.toSpliced(
      1,
      0,
      same.length === reports.length ? "all" : namesText(same.map(({ source }) => source)),
    ),
  );
  return [tables[0]?.[0]?.toSpliced(1, 0, "IN") ?? [], ...merged.sort((a, b) => byText(a[0]!, b[0]!))];
}
