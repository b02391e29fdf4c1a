import { type CellMark, type ServiceRow, STATE_NAMES } from "../../../http/status/service-states.ts";
import { namesText } from "../../../problems/incident-text.ts";
import type { TextLine } from "../../common/printer.ts";
import { MARKS } from "../../common/text.ts";

const SIGNS: Readonly<Record<CellMark | "notImported", readonly [sign: string, meaning: string]>> = {
  primary: ["P", "primary"],
  drained: ["D", "drained"],
  failed: ["F", "failed"],
  old: ["?", "last known number"],
  notImported: ["N", "not imported"],
};
const NOT_EXPORTED = ".";

/** A table for a file or a pipe is mostly read in a pager. */
const WIDTH_WITHOUT_TERMINAL = 100;
const MIN_NAME_WIDTH = 20;

interface Column {
  readonly cluster: string;
  /** The width of its widest cell. */
  readonly width: number;
}

/**
 * Formats one row for each service, and one column for each cluster, with a key below them. If the ids of the clusters do not fit
 * as headings, the columns get numbers.
 * @param terminalWidth infinite for a file or a pipe, which gets exactly one line for each service
 * @param isWide whether to use the ids in any case
 */
export function serviceTable(
  rows: readonly ServiceRow[],
  clusters: readonly string[],
  terminalWidth: number,
  isWide: boolean,
): readonly TextLine[] {
  const cells = rows.map(cellTexts);
  const widths = new Map(clusters.map((cluster) => [cluster, 1]));
  for (const texts of cells)
    for (const [cluster, { length }] of texts)
      widths.set(cluster, Math.max(widths.get(cluster) ?? 0, length));
  const columns = Array.from(widths, ([cluster, width]): Column => ({ cluster, width }));
  const notes = rows.map(noteOf);
  const longest = (texts: readonly string[]) => texts.reduce((most, { length }) => Math.max(most, length), 0);
  const longestName = longest(["SERVICE", ...rows.map(({ service }) => service)]);
  const free =
    (Number.isFinite(terminalWidth) ? terminalWidth : WIDTH_WITHOUT_TERMINAL) - longest(["STATE", ...notes]);

  const named = layOut(columns, ({ cluster }) => cluster, 2);
  const hasNames = isWide || longestName + 2 + named.heading.length <= free;
  const { heading, format } = hasNames ? named : layOut(columns, (_, at) => String(at + 1), 1);
  const nameWidth =
    isWide || !Number.isFinite(terminalWidth)
      ? longestName
      : Math.min(longestName, Math.max(MIN_NAME_WIDTH, free - heading.length - 2));
  // As in `df`, a name that is too long for its column gets a line of its own.
  const linesOf = (name: string, rest: string): readonly TextLine[] =>
    name.length > nameWidth
      ? [{ verbatim: name }, ...linesOf("", rest)]
      : [{ verbatim: `${name.padEnd(nameWidth)}  ${rest}` }];
  return [
    ...linesOf("SERVICE", `${heading}STATE`),
    ...rows.flatMap(({ service }, at) => linesOf(service, format(cells[at]!) + notes[at]!)),
    "",
    ...(hasNames ? [] : [`Columns: ${columns.map(({ cluster }, at) => `${at + 1}=${cluster}`).join(" ")}`]),
    keyLine(cells),
  ];
}

/** @returns the heading, and a function that formats the cells of a row. Both texts end with two spaces. */
function layOut(
  columns: readonly Column[],
  titleOf: (column: Column, at: number) => string,
  gap: number,
): { readonly heading: string; readonly format: (texts: ReadonlyMap<string, string>) => string } {
  const places = columns.map((column, at) => {
    const title = titleOf(column, at);
    const width = Math.max(column.width, title.length) + (at === columns.length - 1 ? 2 : gap);
    return { cluster: column.cluster, title, width, empty: NOT_EXPORTED.padEnd(width) };
  });
  return {
    heading: places.map(({ title, width }) => title.padEnd(width)).join(""),
    format: (texts) =>
      places.map(({ cluster, width, empty }) => texts.get(cluster)?.padEnd(width) ?? empty).join(""),
  };
}

/** @returns the texts by cluster, such as `2` or `3PF` */
function cellTexts({ exporters, notImportedIn = [] }: ServiceRow): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const { cluster, readyPods, marks = [] } of exporters)
    texts.set(cluster, readyPods + marks.map((mark) => SIGNS[mark][0]).join(""));
  for (const cluster of notImportedIn) texts.set(cluster, (texts.get(cluster) ?? "") + SIGNS.notImported[0]);
  return texts;
}

/** That a service without working endpoints has no standby goes without saying. */
function noteOf({ state, standby, notWrittenIn }: ServiceRow): string {
  const hasFailed = state === "noEndpoints" || state === "failing";
  const mark = hasFailed ? `${MARKS.critical} ` : state === "warning" ? `${MARKS.warning} ` : "";
  const parts = [
    state !== "normal" && mark + STATE_NAMES[state],
    notWrittenIn && `not confirmed in ${namesText(notWrittenIn)}`,
    standby === "none" && !hasFailed && "no standby",
  ];
  return parts.filter(Boolean).join(", ") || STATE_NAMES.normal;
}

/** Explains only the signs that the table has. */
function keyLine(cells: readonly ReadonlyMap<string, string>[]): string {
  const texts = new Set<string>();
  for (const row of cells) for (const text of row.values()) texts.add(text);
  const used = Object.values(SIGNS).filter(([sign]) => texts.values().some((text) => text.includes(sign)));
  const signs = [[NOT_EXPORTED, "not exported"], ...used].map(([sign, meaning]) => `${sign} ${meaning}`);
  return `Numbers are ready pods. Signs: ${signs.join(", ")}`;
}
