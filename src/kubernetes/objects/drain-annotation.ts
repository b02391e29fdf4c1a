import { encodeReason } from "../../model/drain-reason.ts";
import { MAX_REASON_LENGTH, type TrafficRestriction } from "../../model/member.ts";
import { parseSwitch } from "../../text/typed-values.ts";

export const DRAIN_SYNTAX =
  '"true", "false" or an end time such as 2030-01-31T18:00:00Z, optionally followed by "; REASON"';

/** RFC 3339. A time without a zone would depend on the daemon's settings. */
const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** Reads the drain annotation of a ServiceExport. @returns false if it is turned off, and undefined if it is invalid */
export function parseDrain(value: string): TrafficRestriction | false | undefined {
  const [first = ""] = value.split(";", 1);
  const reason = readReason(value.slice(first.length + 1).trim());
  const endsAtMs = parseTime(first.trim());
  if (!Number.isNaN(endsAtMs)) return { kind: "draining", endsAtMs, reason };
  return parseSwitch(first) && { kind: "draining", reason };
}

/** Encodes a reason for the protocol, and cuts a long one between two characters. */
function readReason(text: string): string {
  let reason = "";
  for (const character of text) {
    const longer = reason + encodeReason(character);
    if (longer.length > MAX_REASON_LENGTH) break;
    reason = longer;
  }
  return reason;
}

/** @returns NaN also for a day that its month does not have, which `Date.parse` would move into the next month */
function parseTime(text: string): number {
  const [, day = ""] = TIME.exec(text) ?? [];
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(text) : Number.NaN;
}

export function formatDrain(expiresAt: string | undefined, reason: string | undefined): string {
  return (expiresAt ?? "true") + (reason ? `; ${reason}` : "");
}
