/** Fits output to the width of a terminal. Output that goes to a file or a pipe has an infinite width, and stays as it is. */
import { escapeText } from "../../text/printable.ts";
import { table } from "../../text/safe-text.ts";

/** Rows that the printer aligns in columns. */
export interface Table {
  readonly rows: readonly (readonly string[])[];
  readonly indent?: string;
}

/** A narrower column of text is harder to read than a further table. */
const MIN_TEXT_WIDTH = 24;
const MARK = /^([✓!✗?-] )?/;
/** The indentation of a line, with its mark or its number. */
const MARGIN = /^ *([✓!✗?-] |\d\. )?/;
/** A command at the end of a line. A line break would keep it from being pasted into a shell. */
const COMMAND = /(?<=^ *|: +)(kubectl|helm|(src\/cli\/)?causeway) (?!.*[:.] ).*$/;

/**
 * Breaks a line at spaces. Further lines are indented: below the last column if that leaves enough room, or else by the margin.
 * @param lastColumn where that column starts. By default, it follows the last gap of two spaces, as in a help text or a daemon's report
 */
export function wrapLine(line: string, width: number, lastColumn?: number): readonly string[] {
  if (line.length <= width) return [line];
  const command = COMMAND.exec(line)?.[0];
  const text = line.slice(0, line.length - (command?.length ?? 0));
  const head = text.slice(0, Math.max(0, width - MIN_TEXT_WIDTH));
  const start = lastColumn ?? /^.*\S {2,}/.exec(head)?.[0].length ?? 0;
  const margin = start > 0 ? text.slice(0, start) + MARK.exec(head.slice(start))![0] : MARGIN.exec(text)![0];
  const words = [
    ...(text.slice(margin.length).match(/\S+ */g) ?? []),
    ...(command === undefined ? [] : [command]),
  ];
  const indent = " ".repeat(margin.length || 2);
  const lines = [margin + (words[0] ?? "")];
  for (const word of words.slice(1)) {
    if (lines.at(-1)!.length + word.trimEnd().length <= width) lines.push(lines.pop() + word);
    else lines.push(indent + word);
  }
  return lines.map((each) => each.trimEnd());
}

/** Wraps a help text that is too wide. It first joins the lines of each paragraph, and of each option. */
export function wrapHelp(help: string, width: number): string {
  if (help.split("\n").every(({ length }) => length <= width)) return help;
  return help
    .replaceAll(/(?<=^\S.*)\n(?=\S)|\n {16,}/gm, " ")
    .split("\n")
    .flatMap((line) => {
      const lines = wrapLine(line, width);
      return /^( |Usage:)/.test(line) ? lines : lines.map((each) => each.trimStart());
    })
    .join("\n");
}

/** Aligns rows in columns. Columns that do not fit continue in a further table, which repeats the first column. */
export function fitTable({ rows, indent = "" }: Table, width: number): readonly string[] {
  const lines = table(rows, indent);
  if (lines.every(({ length }) => length <= width)) return lines;
  const count = rows.reduce((most, { length }) => Math.max(most, length), 0);
  const widths = Array.from({ length: count }, (_, at) =>
    rows.reduce((most, row) => Math.max(most, escapeText(row[at] ?? "").length), 0),
  );
  const starts = widths.map((_, at) =>
    widths.slice(0, at).reduce((sum, each) => sum + each + 2, indent.length),
  );
  // The last column is wrapped, so it needs only the minimum width.
  const end = starts.findIndex(
    (start, at) => at > 1 && start + Math.min(widths[at]!, MIN_TEXT_WIDTH) > width,
  );
  if (end === -1) {
    const lastColumn = starts.findLast((start, at) => at > 0 && start + MIN_TEXT_WIDTH <= width) ?? 0;
    return lines.flatMap((line) => wrapLine(line, width, lastColumn));
  }
  const [first, rest] = [rows.map((row) => row.slice(0, end)), rows.map((row) => row.toSpliced(1, end - 1))];
  return [...fitTable({ rows: first, indent }, width), "", ...fitTable({ rows: rest, indent }, width)];
}
