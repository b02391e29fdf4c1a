import type { ApiResponse } from "../kubernetes/client/response.ts";
import { DaemonError } from "../model/errors.ts";
import { fields, text } from "../text/json.ts";

/**
 * The HTTP status of a failed request, or else:
 * - `noAnswer`: the server was not reached, or has not answered in time.
 * - `login`: the user has no valid credentials.
 * - `needsProxy`: only `kubectl proxy` can send the request, and it cannot run.
 */
export type Failure = number | "noAnswer" | "login" | "needsProxy";

interface Details extends ErrorOptions {
  /** What has failed, such as `list pods in namespace shop`. */
  readonly action?: string;
  readonly context?: string | undefined;
}

/** A request to the Kubernetes API has failed. Except with status 404, it is unknown whether the object exists. */
export class ApiError extends DaemonError {
  readonly failure: Failure;
  readonly action: string | undefined;
  readonly context: string | undefined;

  constructor(failure: Failure, message: string, details: Details = {}) {
    super(failure === "noAnswer" ? "API_UNAVAILABLE" : "API_REFUSED", message, details);
    this.failure = failure;
    this.action = details.action;
    this.context = details.context;
  }
}

export const LOG_IN_AGAIN = "The server does not accept your login, which may have expired: log in again";
/** Rancher answers an expired token with status 403 for such a user. The quotes can be escaped, also twice. */
export const ANONYMOUS_USER = /User \\*"system:(unauthenticated|anonymous)\\*"/;
const MAX_MESSAGE_LENGTH = 2_000;

export function isLoginRefused({ status, body }: ApiResponse): boolean {
  return status === 401 || (status === 403 && ANONYMOUS_USER.test(messageIn(body)));
}

/** The message of a Status. A gateway can send JSON of any other shape. */
export function messageIn(body: unknown): string {
  return text(fields(body).message) || (JSON.stringify(body) ?? "").slice(0, MAX_MESSAGE_LENGTH);
}

/** Finds the failed request in an error or among its causes. */
export function findApiError(error: unknown): ApiError | undefined {
  if (error instanceof ApiError) return error;
  return error instanceof Error ? findApiError(error.cause) : undefined;
}

/** Whether RBAC, admission or a gateway has refused the request of a user who is logged in. */
export function isForbidden(error: unknown): boolean {
  return findApiError(error)?.failure === 403;
}

/** Whether another role would help. Only the message distinguishes a refusal by RBAC from the others with status 403. */
export function lacksPermission(error: unknown): boolean {
  const refusal = findApiError(error);
  return refusal?.failure === 403 && refusal.message.includes("forbidden: User ");
}

/** After a list, this means that the server lacks the kind. */
export function isNotFound(error: unknown): boolean {
  return findApiError(error)?.failure === 404;
}

export function hasLoginFailed(error: unknown): boolean {
  return findApiError(error)?.failure === "login";
}

/** For `catch`: accepts that the object or its kind does not exist. */
export function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}
