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

const UNIT_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 } as const;

/** Formats a duration in the largest unit that gives a number of at least 2: `90s` rather than `1m`. NaN gives `-`. */
export function durationText(ms: number): string {
  if (Number.isNaN(ms)) return "-";
  const [unit, unitMs] = Object.entries(UNIT_MS).find(([, size]) => ms >= 2 * size) ?? ["s", UNIT_MS.s];
  return `${Math.max(0, Math.floor(ms / unitMs))}${unit}`;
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
