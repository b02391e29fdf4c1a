/** Highest valid time value (ECMA-262, Time Values). */
const MAX_MS = 8.64e15;

/** Formats a time as RFC 3339 in UTC. For an invalid time, which another cluster may send, returns the number as text. */
export function timeText(ms: number): string {
  if (!Number.isSafeInteger(ms) || Math.abs(ms) > MAX_MS) return String(ms);
  return `${new Date(ms).toISOString().slice(0, -".000Z".length)}Z`;
}

/** Formats a time in ISO 8601, with milliseconds only if it has any. */
export function isoTime(ms: number): string {
  return Temporal.Instant.fromEpochMilliseconds(ms).toString();
}

/** Formats a time as RFC 3339. Returns undefined if the time is undefined or outside the range of `Date`. */
export function showTime(atMs: number | undefined): string | undefined {
  const date = new Date(atMs ?? Number.NaN);
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString();
}

const DURATION_UNITS = [
  { name: "d", seconds: 86_400, nextName: "h", nextSeconds: 3_600 },
  { name: "h", seconds: 3_600, nextName: "m", nextSeconds: 60 },
  { name: "m", seconds: 60, nextName: "s", nextSeconds: 1 },
];

/**
 * Formats a duration in the style of kubectl, which flags accept too: `90s`, `3m5s`, `90m`, `89d`. NaN gives `-`.
 * The page has a copy in `http/page/browser/elements.js`, because a browser cannot load this file.
 */
export function durationText(ms: number): string {
  if (Number.isNaN(ms)) return "-";
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const unit = DURATION_UNITS.find((each) => seconds >= 2 * each.seconds);
  if (unit === undefined) return `${seconds}s`;
  const count = Math.floor(seconds / unit.seconds);
  const rest = Math.floor((seconds % unit.seconds) / unit.nextSeconds);
  return `${count}${unit.name}${count < 10 && rest > 0 ? `${rest}${unit.nextName}` : ""}`;
}
