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
