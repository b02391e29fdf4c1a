import { usageError } from "../setup/usage-error.ts";

const SECONDS_PER_UNIT: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3_600, d: 86_400 };
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|[smhd])/gy;

/** Parses a duration such as `90s`, `1h30m`, `1.5h` or `1d`, and rounds it up to seconds. A number without a unit means seconds. */
export function parseSeconds(flag: string, text: string, maxSeconds = 86_400): number {
  const duration = /^\d+$/.test(text) ? `${text}s` : text;
  const parts = [...duration.matchAll(DURATION_PART)];
  const ms = parts.reduce(
    (sum, [, count, unit = ""]) => sum + 1_000 * Number(count) * SECONDS_PER_UNIT[unit]!,
    0,
  );
  const seconds = Math.ceil(Math.round(ms) / 1_000);
  if (text !== "" && parts.map(([part]) => part).join("") === duration && seconds <= maxSeconds)
    return seconds;
  throw usageError(
    `${flag} must be a duration such as 90s or 1h30m, at most ${maxSeconds}s: got ${JSON.stringify(text)}`,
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
