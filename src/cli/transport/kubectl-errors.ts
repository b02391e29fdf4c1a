/** A process of kubectl reports a failed request only as text. This file derives the status from it. */
import { ANONYMOUS_USER, ApiError, LOG_IN_AGAIN } from "../../setup/api-error.ts";

const PLUGIN_FAILED = /getting credentials|interactive mode/;
const STATUS_BY_REASON: ReadonlyMap<string, number> = new Map([
  ["BadRequest", 400],
  ["Forbidden", 403],
  ["NotFound", 404],
  ["AlreadyExists", 409],
  ["Conflict", 409],
  ["Invalid", 422],
]);

/** @param command how the message names the call */
export function kubectlError(command: string, stderr: string, context?: string): ApiError {
  if (stderr.includes("You must be logged in") || ANONYMOUS_USER.test(stderr))
    return new ApiError("login", LOG_IN_AGAIN, { context });
  const failure = PLUGIN_FAILED.test(stderr) ? "login" : (statusIn(stderr) ?? "noAnswer");
  return new ApiError(failure, `${command}: ${stderr}`);
}

/** Unlike other commands of kubectl, the proxy reports a failed connection only by its cause, such as `EOF`. */
export function proxyError(output: string): ApiError {
  return kubectlError(PLUGIN_FAILED.test(output) ? "kubectl" : "kubectl cannot reach the server", output);
}

function statusIn(stderr: string): number | undefined {
  const fromServer = /^Error from server(?: \((\w+)\))?/m.exec(stderr);
  if (fromServer) return STATUS_BY_REASON.get(fromServer[1] ?? "") ?? 500;
  // `port-forward` puts its own words before the server's message.
  if (stderr.includes(" is forbidden: User ")) return 403;
  return /^The .* is invalid/m.test(stderr) ? 422 : undefined;
}
