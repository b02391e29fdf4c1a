/** The option `--since` of `history`. */
import { type HistoryDocument, reaches } from "../../../history/report.ts";
import { timeText } from "../../../runtime/format-time.ts";
import { usageError } from "../../../setup/usage-error.ts";
import { readSeconds } from "../../options.ts";

/** A daemon applies an age itself. The command applies a time, so that neither the login nor its own clock can shift it. */
export type Since =
  { readonly kind: "age"; readonly seconds: number } | { readonly kind: "time"; readonly atMs: number };

/** Far more than a history keeps. */
const MAX_AGE_SECONDS = 365 * 86_400;
/** Dates such as 20270102, and Unix times. They must not be read as a number of seconds. */
const DATE_AS_NUMBER = /^(20\d{6}|\d{9,})$/;
const EXAMPLE = "2027-01-02T03:00:00Z";

export function parseSince(input: string): Since {
  const text = input.trim();
  const seconds = DATE_AS_NUMBER.test(text) ? undefined : readSeconds(text);
  if (seconds !== undefined && seconds > 0)
    return { kind: "age", seconds: Math.min(seconds, MAX_AGE_SECONDS) };
  const atMs = readTime(text);
  if (atMs !== undefined) return { kind: "time", atMs };
  // No zone is assumed, because the output is in UTC and the user may think in local time.
  const lacksZone = readTime(`${text}Z`) !== undefined;
  const expected = lacksZone
    ? `a time with its zone, such as Z for UTC or +01:00, as in ${EXAMPLE}`
    : `a duration such as 90m or 7d, or a valid date and time such as ${EXAMPLE}`;
  throw usageError(`--since must be ${expected}: got ${JSON.stringify(input)}`);
}

/** Reads ISO 8601, also with a space before the zone, and with `UTC` for `Z`, as the status page shows it. */
function readTime(text: string): number | undefined {
  const iso = text
    .replace(/\s*UTC$/i, "Z")
    .replace(/\s+(?=[+-][\d:]+$)/, "")
    .replace(/\s+/, "T");
  try {
    return Temporal.Instant.from(iso).epochMilliseconds;
  } catch {
    return undefined;
  }
}

/** Removes from a whole history what was over before a time. */
export function cutBefore(history: HistoryDocument, atMs: number): HistoryDocument {
  return {
    ...history,
    sinceSeconds: Math.max(0, Math.ceil((history.nowMs - atMs) / 1_000)),
    entries: history.entries.filter((entry) => reaches(entry, atMs)),
    dropped: history.dropped.filter(({ untilMs }) => untilMs >= atMs),
  };
}

/** A time in the future, often from a wrong zone, must not look like a time in which nothing has happened. */
export function requirePast(atMs: number, histories: readonly HistoryDocument[]): void {
  const nowMs = Math.max(...histories.map((each) => each.nowMs));
  if (histories.length > 0 && atMs > nowMs)
    throw usageError(
      `--since must be in the past: got ${timeText(atMs)}, and the daemon's clock shows ${timeText(nowMs)}`,
    );
}
