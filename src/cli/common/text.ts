import type { Severity } from "../../model/problems.ts";
import { shellWord } from "../../text/shell-word.ts";
import type { Health } from "./health.ts";

export const MARKS: Readonly<Record<Health, string>> = { ok: "✓", warning: "!", critical: "✗", unknown: "?" };

export function markOf({ severity }: { readonly severity: Severity }): string {
  return severity === "info" ? "-" : MARKS[severity];
}

/** Formats a command that can be pasted into a POSIX shell, whatever its words contain. */
export function shellCommand(...words: readonly string[]): string {
  return words.map(shellWord).join(" ");
}

/** For example `1 service` or `3 services`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Limits a list to what fits on a screen, except with `-o wide`. */
export function shorten<T>(items: readonly T[], isWide: boolean, maxItems = 20): readonly (T | string)[] {
  if (isWide || items.length <= maxItems) return items;
  return [...items.slice(0, maxItems), `… and ${items.length - maxItems} more (-o wide lists all)`];
}

/** @param when the end of the sentence, such as `without --fix` */
export function noEffectLine(option: string, when: string): string {
  return `${MARKS.warning} --${option} has no effect ${when}`;
}

/** Formats the commands that the user runs next. */
export function nextLines(purpose: string, ...commands: readonly string[]): readonly string[] {
  return ["", `Next, ${purpose}:`, ...commands.map((command) => `  ${command}`)];
}
