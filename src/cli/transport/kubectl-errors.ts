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

/**
 * Go's HTTP/2 client reports this if the server has not processed a request, as after a GOAWAY, and the body cannot be sent again.
 * It also reports PROTOCOL_ERROR in this way, although a server can send that code after it has processed the request.
 * @see https://www.rfc-editor.org/rfc/rfc9113#section-8.7
 */
const NOT_PROCESSED = /http2: Transport: cannot retry err \[[^\]]*(GOAWAY|REFUSED_STREAM|conn not usable)/;
/**
 * net/http reports this if it would repeat a request, as when a GOAWAY has left no usable connection, and the body is closed. It
 * repeats a request that is not idempotent only if none of it was sent (`shouldRetryRequest` in net/http/transport.go).
 */
const NOT_SENT = "net/http: cannot rewind body after connection loss";
const CONNECTION_CUT = /connection reset|broken pipe|\bEOF\b|GOAWAY|stream error/;

/** Whether the server has certainly not carried out a failed request, so that it can be repeated even if it is a creation. */
export function wasNotProcessed(error: unknown): boolean {
  const cause = causeOf(error);
  return NOT_PROCESSED.test(cause) || cause.includes(NOT_SENT);
}

/** Whether the server was reached, and has then closed the connection or the stream. */
export function wasConnectionCut(error: unknown): boolean {
  return CONNECTION_CUT.test(causeOf(error));
}

/** The lines before the last one are from a login plugin or a wrapper, and can be about earlier requests. */
function causeOf(error: unknown): string {
  return error instanceof ApiError ? error.message.split("\n").at(-1)! : "";
}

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
