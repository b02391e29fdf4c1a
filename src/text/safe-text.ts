// Escapes untrusted text. HTTP responses and CLI output contain text from other clusters, such as exported annotations.

import { escapeText } from "./printable.ts";

/** Copies a JSON value and escapes all its strings, so that they cannot add lines to formatted output. */
export function escapeStrings<T>(value: T): T {
  return JSON.parse(JSON.stringify(value), (_key, each: unknown) =>
    typeof each === "string" ? escapeText(each) : each,
  ) as T;
}

/** Escapes the unsafe characters of a text that has several lines. */
export function escapeLines(text: string): string {
  return text.replace(/[^\n -~]+/g, escapeText);
}

/** Formats JSON with unsafe characters escaped. The escape sequences are valid JSON, so a parser restores the original strings. */
export function toJson(value: unknown): string {
  return escapeLines(JSON.stringify(value, undefined, 2));
}

/** Aligns rows in columns, and returns one line for each row. */
export function table(rows: readonly (readonly string[])[], indent = ""): string[] {
  const escaped = rows.map((row) => row.map(escapeText));
  const widths: number[] = [];
  for (const row of escaped)
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  return escaped.map((row) =>
    (indent + row.map((cell, column) => cell.padEnd(widths[column]!)).join("  ")).trimEnd(),
  );
}
