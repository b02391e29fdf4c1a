import type { Span } from "./corefile.ts";

/** Replaces a part of a file. */
export interface Edit extends Span {
  readonly text: string;
}

/** @param edits must not overlap. Insertions at one position keep their order */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  let result = "";
  let at = 0;
  for (const edit of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    result += text.slice(at, Math.max(at, edit.start)) + edit.text;
    at = Math.max(at, edit.end);
  }
  return result + text.slice(at);
}

/** Inserts whole lines before a statement, with its indentation. */
export function insertBefore(text: string, { start }: Span, lines: readonly string[]): Edit {
  const before = text.slice(lineStart(text, start), start);
  const lineBreak = `${lineEndOf(text)}${/^\s*$/.test(before) ? before : ""}`;
  return { start, end: start, text: lines.map((line) => line + lineBreak).join("") };
}

/** Appends whole lines. A file without a final line break still has none, so that {@link remove} restores it. */
export function append(text: string, lines: readonly string[]): Edit {
  const lineEnd = lineEndOf(text);
  const isClosed = text === "" || text.endsWith("\n");
  const added = lines.map((line) => (isClosed ? line + lineEnd : lineEnd + line)).join("");
  return { start: text.length, end: text.length, text: added };
}

/** Removes a part of a file, and its lines if they contain nothing else. */
export function remove(text: string, { start, end }: Span): Edit {
  const from = lineStart(text, start);
  const rest = /^[ \t]*(\r?\n|$)/.exec(text.slice(end));
  if (rest === null) return { start, end, text: "" };
  const until = end + rest[0].length;
  if (!/^[ \t]*$/.test(text.slice(from, start))) return { start, end: until, text: rest[1] ?? "" };
  const isLastLine = rest[1] === "";
  return { start: isLastLine ? Math.max(0, from - lineEndOf(text).length) : from, end: until, text: "" };
}

function lineStart(text: string, at: number): number {
  return text.slice(0, at).lastIndexOf("\n") + 1;
}

function lineEndOf(text: string): string {
  return text.includes("\r\n") ? "\r\n" : "\n";
}
