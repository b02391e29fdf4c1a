import type { IncomingMessage } from "node:http";
import type { ApiRequest } from "../../kubernetes/client/client.ts";
import type { ApiResponse } from "../../kubernetes/client/response.ts";
import { http } from "../../runtime/node-http.ts";

export interface ProxyResponse extends ApiResponse {
  readonly retryAfter: string | undefined;
  /** Whether the proxy reports an error of its own, such as a failed login or an unreachable server. */
  readonly isFromProxy: boolean;
}

const MAX_BODY_BYTES = 64 * 1024 * 1024;
const MAX_MESSAGE_LENGTH = 2_000;

export function urlOf({ path, query }: ApiRequest): string {
  const search = new URLSearchParams(query).toString();
  return search === "" ? path : `${path}?${search}`;
}

/** Sends one request to the Unix socket of `kubectl proxy`. */
export async function sendToSocket(
  socketPath: string,
  request: ApiRequest,
  signal: AbortSignal,
): Promise<ProxyResponse> {
  const { method, body, accept = "application/json", contentType = "application/json" } = request;
  const content = body === undefined ? "" : JSON.stringify(body);
  const headers = { accept, "content-type": contentType, "content-length": Buffer.byteLength(content) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    http
      .request({ socketPath, method, path: urlOf(request), headers, signal, agent: false }, resolve)
      .on("error", reject)
      .end(content);
  });
  const status = response.statusCode ?? 0;
  const text = await readBody(response);
  const parsed = parseBody(text);
  if (parsed === undefined && status < 300) throw new Error("the response is not JSON");
  return {
    status,
    body: parsed ?? { message: text.trim().slice(0, MAX_MESSAGE_LENGTH) || response.statusMessage },
    retryAfter: response.headers["retry-after"],
    // The API server sends an Audit-Id with every response.
    isFromProxy: status === 500 && parsed === undefined && response.headers["audit-id"] === undefined,
  };
}

async function readBody(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response) {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_BODY_BYTES) throw new Error("the response is above 64 MiB");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Unlike `parseJson`, accepts any depth: one deeply nested object must not hide the rest of a list. @returns undefined for other text */
export function parseBody(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
