import { usageError } from "../setup/usage-error.ts";

const SECONDS_PER_UNIT: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3_600, d: 86_400 };
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|[smhd])/gy;

/**
 * Reads a duration such as `90s`, `1h30m`, `1.5h` or `1d`, and rounds it up to seconds. A number without a unit means seconds.
 * @returns undefined if the text is no duration
 */
export function readSeconds(text: string): number | undefined {
  const duration = /^\d+$/.test(text) ? `${text}s` : text;
  const parts = [...duration.matchAll(DURATION_PART)];
  if (text === "" || parts.map(([part]) => part).join("") !== duration) return undefined;
  const ms = parts.reduce(
    (sum, [, count, unit = ""]) => sum + 1_000 * Number(count) * SECONDS_PER_UNIT[unit]!,
    0,
  );
  return Math.ceil(Math.round(ms) / 1_000);
}

export function parseSeconds(flag: string, text: string, maxSeconds = 86_400): number {
  const seconds = readSeconds(text);
  if (seconds !== undefined && seconds <= maxSeconds) return seconds;
  const [unit, size] = Object.entries(SECONDS_PER_UNIT).findLast(([, each]) => maxSeconds % each === 0)!;
  throw usageError(
    `${flag} must be a duration such as 90s or 1h30m, at most ${maxSeconds / size}${unit}: got ${JSON.stringify(text)}`,
  );
}

export function parseChoice<const T extends string>(flag: string, text: string, choices: readonly T[]): T {
  const choice = choices.find((each) => each === text);
  if (choice !== undefined) return choice;
  throw usageError(`${flag} must be one of ${choices.join(", ")}: got ${JSON.stringify(text)}`);
}

/** Splits a text at its commas, and drops empty and repeated items. `\,` is a comma within an item. */
export function parseList(text = ""): readonly string[] {
  return [...new Set(text.split(/(?<!\\),/).map((item) => item.trim().replaceAll("\\,", ",")))].filter(
    (item) => item !== "",
  );
}

/** The reverse of {@link parseList}. */
export function formatList(items: readonly string[]): string {
  return items.map((item) => item.replaceAll(",", "\\,")).join(",");
}
