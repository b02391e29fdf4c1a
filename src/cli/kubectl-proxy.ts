import { mkdtempDisposableSync } from "node:fs";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { ApiRequest } from "../kubernetes/client/client.ts";
import type { ApiResponse } from "../kubernetes/client/response.ts";
import { DaemonError, messageOf } from "../model/errors.ts";
import type { ApiTransport } from "../setup/object-api.ts";
import type { Kubectl } from "./kubectl.ts";
import type { KubectlProcess } from "./kubectl-process.ts";

interface Proxy {
  readonly process: KubectlProcess;
  readonly socketPath: string;
}

type Response = ApiResponse & { readonly retryAfter: string | undefined };

const MAX_BODY_BYTES = 64 * 1024 * 1024;
/** As in client-go, a request is repeated up to ten times if the server answers with `Retry-After`. */
const MAX_RETRIES = 10;
const MAX_RETRY_AFTER_SECONDS = 10;

/**
 * Sends requests through `kubectl proxy`, on a Unix socket that only this user can open. Unlike `kubectl get --raw`, this can
 * request the metadata of a Secret without its keys, and needs one process and one login for all requests.
 */
export class KubectlProxy implements ApiTransport {
  readonly #kubectl: Kubectl;
  readonly #timeoutMs: number;
  readonly #parts = new DisposableStack();
  #proxy: Promise<Proxy> | undefined;
  #isDisposed = false;

  constructor(kubectl: Kubectl, timeoutMs: number) {
    this.#kubectl = kubectl;
    this.#timeoutMs = timeoutMs;
  }

  async request(request: ApiRequest): Promise<ApiResponse> {
    for (let retries = 0; ; retries += 1) {
      // Ctrl-C also ends the proxy, just before a command undoes its step. So a request that can be repeated gets a new proxy.
      const { status, body, retryAfter } = await this.#send(request).catch((error: unknown) => {
        if (request.method === "POST" || !hasLostProxy(error)) throw error;
        return this.#send(request);
      });
      const mayRetry = status === 429 || (status >= 500 && retryAfter !== undefined);
      if (!mayRetry || retries === MAX_RETRIES) return { status, body };
      await sleep(1_000 * Math.min(Number(retryAfter ?? 1) || 0, MAX_RETRY_AFTER_SECONDS));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    await this.#proxy?.catch(() => undefined);
    this.#parts.dispose();
  }

  async #send(request: ApiRequest): Promise<Response> {
    const { process, socketPath } = await this.#open();
    return this.#kubectl.withTimeLimit(this.#timeoutMs, (signal) =>
      send(socketPath, request, signal).catch((cause: unknown) => {
        const reason = signal.aborted ? `no answer within ${this.#timeoutMs / 1_000} s` : messageOf(cause);
        const error = new DaemonError(
          "API_UNAVAILABLE",
          `Cannot ${request.method} ${request.path}: ${reason}`,
          { cause },
        );
        if (hasLostProxy(error)) process[Symbol.dispose]();
        throw error;
      }),
    );
  }

  /** Starts the proxy on demand, and again after it has ended. */
  #open(): Promise<Proxy> {
    const start = () => this.#start();
    this.#proxy = this.#proxy?.then((last) => (last.process.isRunning ? last : start()), start) ?? start();
    return this.#proxy;
  }

  async #start(): Promise<Proxy> {
    // After an error, other requests may still be running. They must not start a proxy that nothing would end.
    if (this.#isDisposed) throw new DaemonError("API_UNAVAILABLE", "The command has ended");
    const socketPath = `${this.#parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-`)).path}/api`;
    // A server's URL can have a path, for example with Rancher.
    const args = ["proxy", `--unix-socket=${socketPath}`, "--append-server-path"];
    const { process } = await this.#kubectl.serve(args, /^Starting to serve on (.+)\n/m);
    return { process: this.#parts.use(process), socketPath };
  }
}

function hasLostProxy(error: unknown): boolean {
  const cause = error instanceof DaemonError ? (error.cause as NodeJS.ErrnoException | undefined) : undefined;
  return ["ECONNREFUSED", "ECONNRESET", "EPIPE", "ENOENT"].includes(cause?.code ?? "");
}

async function send(
  socketPath: string,
  { method, path, query, body, accept = "application/json", contentType = "application/json" }: ApiRequest,
  signal: AbortSignal,
): Promise<Response> {
  const content = body === undefined ? "" : JSON.stringify(body);
  const headers = { accept, "content-type": contentType, "content-length": Buffer.byteLength(content) };
  const target = query === undefined ? path : `${path}?${new URLSearchParams(query).toString()}`;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    httpRequest({ socketPath, method, path: target, headers, signal, agent: false }, resolve)
      .on("error", reject)
      .end(content);
  });
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_BODY_BYTES) throw new Error("the response is above 64 MiB");
    chunks.push(chunk);
  }
  const status = response.statusCode ?? 0;
  return {
    status,
    body: parseBody(status, Buffer.concat(chunks).toString()),
    retryAfter: response.headers["retry-after"],
  };
}

function parseBody(status: number, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    if (status < 300) throw new Error("the response is not JSON", { cause });
    // The proxy reports its own errors, such as a failed login, as plain text.
    return { message: text.trim().slice(0, 2_000) };
  }
}
