import type { ServerResponse } from "node:http";
import type { Json, JsonObject } from "../objects.ts";
import { StatusError } from "../status-error.ts";
import type { ApiRequest } from "./request.ts";

const MAX_WARNING_LENGTH = 2000;

export interface Reply {
  readonly code: number;
  /** JSON, or plain text. */
  readonly body: Json;
  readonly headers?: Readonly<Record<string, string>>;
}

/** @param cutAfterBytes number of bytes of the body after which the connection is closed */
export function send(
  response: ServerResponse,
  { message }: ApiRequest,
  { code, body, headers = {} }: Reply,
  warnings: readonly string[],
  cutAfterBytes?: number,
): void {
  const isPerson = /^(curl|Wget|Mozilla)/.test(message.headers["user-agent"] ?? "");
  const text = typeof body === "string" ? body : `${JSON.stringify(body, null, isPerson ? 2 : 0)}\n`;
  const bytes = Buffer.from(text);
  if (warnings.length > 0) response.setHeader("warning", warnings.map(warningText));
  response.writeHead(code, {
    "content-type": typeof body === "string" ? "text/plain; charset=utf-8" : "application/json",
    "content-length": bytes.length,
    ...headers,
  });
  if (cutAfterBytes === undefined) response.end(message.method === "HEAD" ? undefined : bytes);
  else response.write(bytes.subarray(0, cutAfterBytes), () => response.destroy());
}

/** Formats a Warning header (RFC 7234, section 5.5): code 299, no agent, quoted text. */
function warningText(text: string): string {
  const shown = text.slice(0, MAX_WARNING_LENGTH).replaceAll(/[^\t\x20-\x7e]/g, "?");
  return `299 - "${shown.replaceAll(/["\\]/g, "\\$&")}"`;
}

/** Converts an error to a reply. Any error except a StatusError is a bug, and becomes an InternalError. */
export function failure(error: unknown): Reply {
  const text = error instanceof Error ? error.message : "unknown";
  const { status } =
    error instanceof StatusError
      ? error
      : new StatusError(500, "InternalError", `Internal error occurred: ${text}`);
  const seconds = status.details?.retryAfterSeconds;
  return {
    code: status.code ?? 500,
    body: status as typeof status & JsonObject,
    headers: {
      ...(seconds === undefined ? {} : { "retry-after": String(seconds) }),
      // Close the connection, because the rest of a body that is too large is not read.
      ...(status.code === 413 ? { connection: "close" } : {}),
    },
  };
}
