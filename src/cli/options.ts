import { DaemonError } from "../model/errors.ts";

const SECONDS_PER_UNIT: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };

/** Creates an error for wrong use of a command. The exit status is 2, or 3 in commands that use `defineCommand`. */
export function usageError(message: string): DaemonError {
  return new DaemonError("CONFIG_INVALID", message);
}

/** Parses a duration such as `90s`, `5m`, `2h` or `1d`. A number without a unit means seconds. */
export function parseSeconds(flag: string, text: string, maxSeconds = 86_400): number {
  const [, count, unit = "s"] = /^(\d+)([smhd])?$/.exec(text) ?? [];
  const seconds = Number(count) * (SECONDS_PER_UNIT[unit] ?? 1);
  if (seconds <= maxSeconds) return seconds;
  throw usageError(
    `${flag} must be a duration such as 90s or 5m, at most ${maxSeconds}s: got ${JSON.stringify(text)}`,
  );
}

export function parseChoice<const T extends string>(flag: string, text: string, choices: readonly T[]): T {
  const choice = choices.find((each) => each === text);
  if (choice !== undefined) return choice;
  throw usageError(`${flag} must be one of ${choices.join(", ")}: got ${JSON.stringify(text)}`);
}

/** Splits a text at its commas, and drops empty and repeated items. */
export function parseList(text = ""): readonly string[] {
  return [...new Set(text.split(",").map((item) => item.trim()))].filter((item) => item !== "");
}
