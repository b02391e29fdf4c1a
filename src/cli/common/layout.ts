/** Fits output to the width of a terminal. Output that goes to a file or a pipe has an infinite width, and stays as it is. */
import { table } from "../../text/safe-text.ts";
import { screen } from "../output.ts";

/** A narrower column of text is harder to read than a further table. */
const MIN_TEXT_WIDTH = 24;
/** The indentation of a line, with its mark or its number. */
const MARGIN = /^ *([✓!✗?-] |\d\. )?/;
/** A command at the end of a line. A line break would keep it from being pasted into a shell. */
const COMMAND = /(?<=^ *|: +)(kubectl|helm|(src\/cli\/)?causeway) (?!.*[:.] ).*$/;

/** Breaks a line at spaces. Further lines are indented: below the last column if that leaves enough room, or else by the margin. */
export function wrapLine(line: string, width: number): readonly string[] {
  if (line.length <= width) return [line];
  const command = COMMAND.exec(line)?.[0];
  const text = line.slice(0, line.length - (command?.length ?? 0));
  const lastColumn = /^.*\S {2,}([✓!✗?-] )?/.exec(text.slice(0, Math.max(0, width - MIN_TEXT_WIDTH)));
  const margin = (lastColumn ?? MARGIN.exec(text)!)[0];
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
export function fitTable(
  rows: readonly (readonly string[])[],
  indent = "",
  width = screen.widthOf(process.stdout),
): readonly string[] {
  const lines = table(rows, indent);
  if (lines.every(({ length }) => length <= width)) return lines;
  const count = rows.reduce((most, { length }) => Math.max(most, length), 0);
  const widths = Array.from({ length: count }, (_, at) =>
    rows.reduce((most, row) => Math.max(most, row[at]?.length ?? 0), 0),
  );
  const startOf = (column: number) =>
    widths.slice(0, column).reduce((sum, each) => sum + each + 2, indent.length);
  // The printer wraps the last column of a table, so that column needs only the minimum width.
  const fits = (column: number) => startOf(column) + Math.min(widths[column]!, MIN_TEXT_WIDTH) <= width;
  const end = widths.findIndex((_, column) => column > 1 && !fits(column));
  if (end === -1) return lines;
  const [first, rest] = [rows.map((row) => row.slice(0, end)), rows.map((row) => row.toSpliced(1, end - 1))];
  return [...table(first, indent), "", ...fitTable(rest, indent, width)];
}
