import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { http } from "./node-http.ts";

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

const MAX_BODY_MIB = 256;

/** Sends a GET request over a new connection, without a proxy. Redirects are not followed. */
export async function httpGet(
  url: string,
  signal: AbortSignal,
  headers: Readonly<Record<string, string>> = {},
): Promise<HttpResponse> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    http.get(url, { agent: false, headers, signal }, resolve).on("error", reject);
  });
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_BODY_MIB * 2 ** 20)
      throw new Error(`the response is larger than ${MAX_BODY_MIB} MiB`);
    chunks.push(chunk);
  }
  return {
    status: response.statusCode ?? 0,
    headers: response.headers,
    body: Buffer.concat(chunks).toString(),
  };
}
