import { messageOf } from "../../model/errors.ts";
import type { Random } from "../../runtime/random.ts";
import { fields, items, text } from "../../text/json.ts";
import { backoffMs } from "../client/backoff.ts";
import type { ApiResponse } from "../client/response.ts";
import type { WatchLimits } from "./watch-limits.ts";

/** Why a list or watch was restarted. */
export type RestartReason =
  /** The server ended the watch after the requested time. */
  | "ended"
  /** No event or bookmark for too long. */
  | "idle"
  /** The server does not have the resource version (410 Gone), so a new list is needed. */
  | "expired"
  | "throttled"
  | "unauthorized"
  | "forbidden"
  /** Status 404: the kind is not installed. */
  | "absent"
  /** No response, or an invalid one. */
  | "unavailable"
  /** Any other error. */
  | "refused"
  /** The server is available again after an outage. */
  | "away"
  /** The resource version of the server is older than that of the cache. */
  | "restored"
  /** Periodic list, to find events that the watch has missed. */
  | "periodic";

/** How a list or watch ended. */
export interface End {
  readonly reason: RestartReason;
  readonly problem?: string;
  /** The HTTP status, if the server refused the request. */
  readonly status?: number;
  /** Whether a new list is needed: the watch cannot continue from its resource version. */
  readonly relist: boolean;
  readonly retryAfterMs?: number;
}

/** Converts a response with any status except 200. */
export function endOfResponse({ status, body, retryAfterMs }: ApiResponse): End {
  return {
    ...endOfStatus(status, body),
    status,
    problem: `HTTP ${status}: ${text(fields(body).message) || text(body).slice(0, 200)}`,
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  };
}

/**
 * Converts an ERROR event of a watch. After this event, only a throttled watch can continue from its resource version. Any other
 * watch needs a new list.
 */
export function endOfErrorEvent(object: unknown): End {
  const { code, message, details } = fields(object);
  const end = endOfStatus(typeof code === "number" ? code : 0, object);
  const seconds = fields(details).retryAfterSeconds;
  return {
    ...end,
    relist: end.reason !== "throttled",
    problem: `ERROR event ${JSON.stringify(code ?? null)}: ${text(message)}`,
    ...(typeof seconds === "number" && seconds >= 1 && { retryAfterMs: Math.min(seconds, 300) * 1_000 }),
  };
}

export function endOfError(cause: unknown): End {
  return { reason: "unavailable", relist: false, problem: messageOf(cause) };
}

/** Whether a watch ended because nothing arrived: neither events, nor replies to TCP keepalive probes. */
export function isSilence(end: End | undefined): boolean {
  return end?.reason === "idle" || (end?.problem?.includes("ETIMEDOUT") ?? false);
}

/**
 * Returns the delay before the next list or watch after a failure. An expired watch (410 Gone) is normal, so the new list starts
 * at once, unless the previous attempt has failed, too.
 * @param failures consecutive failures, including this one
 */
export function retryDelayMs({ reason }: End, failures: number, limits: WatchLimits, random: Random): number {
  if (reason === "expired" && failures === 1) return 0;
  const { initialBackoffMs: initialMs, maxBackoffMs: maxMs } = limits;
  return backoffMs(failures - 1, { initialMs, maxMs }, random);
}

function endOfStatus(status: number, body: unknown): Pick<End, "reason" | "relist"> {
  if (status === 410 || isVersionTooLarge(body)) return { reason: "expired", relist: true };
  if (status === 404) return { reason: "absent", relist: true };
  if (status === 429) return { reason: "throttled", relist: false };
  if (status === 401) return { reason: "unauthorized", relist: false };
  if (status === 403) return { reason: "forbidden", relist: false };
  return { reason: "refused", relist: false };
}

/** Whether the server has an older state than the watch: it was restored from a backup, or another server responds. */
function isVersionTooLarge(body: unknown): boolean {
  const causes = items(fields(fields(body).details).causes);
  return causes.some((cause) => fields(cause).reason === "ResourceVersionTooLarge");
}
