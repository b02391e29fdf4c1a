import type { Dispatcher } from "undici";
import { TURN_BUDGET_MS } from "../../runtime/event-loop.ts";

/**
 * A response pauses after `TURN_BUDGET_MS`, but normally not before it has delivered this many bytes. A daemon that is short of
 * CPU time would otherwise read one watch event per turn, process each outdated state, and fall further and further behind.
 */
export const MIN_BATCH_BYTES = 32 * 1024;
/** After this time, a response pauses even if its batch is smaller. */
export const MAX_BATCH_MS = 50;

interface PreparedRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly body?: string;
  readonly signal: AbortSignal;
}

export interface ResponseHead {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/**
 * Sends a request, and passes the response on while it is received.
 * @param onHead returns the function that receives the chunks. Each chunk is valid only during that call
 * @returns a promise that resolves when the response has ended
 * @throws the signal's reason, errors of the callbacks, and network errors
 */
export function sendRequest(
  dispatcher: Dispatcher,
  { method, path, headers, body, signal }: PreparedRequest,
  onHead: (head: ResponseHead) => (chunk: Buffer) => void,
): Promise<void> {
  const handler = new ResponseHandler(signal, onHead);
  if (!signal.aborted) dispatcher.dispatch({ method, path, headers, body: body ?? null }, handler);
  return handler.ended;
}

class ResponseHandler implements Dispatcher.DispatchHandler {
  readonly ended: Promise<void>;
  readonly #onHead: (head: ResponseHead) => (chunk: Buffer) => void;
  readonly #signal: AbortSignal;
  readonly #onAbort = () => this.#fail(this.#signal.reason);
  readonly #resolve: () => void;
  readonly #reject: (reason: unknown) => void;
  #controller: Dispatcher.DispatchController | undefined;
  #onChunk: ((chunk: Buffer) => void) | undefined;
  #isDone = false;
  /** The chunks since the last pause: their size, and the time spent on them. */
  #batch = { sizeBytes: 0, busyMs: 0 };

  constructor(signal: AbortSignal, onHead: (head: ResponseHead) => (chunk: Buffer) => void) {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.ended = promise;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#signal = signal;
    this.#onHead = onHead;
    if (signal.aborted) this.#fail(signal.reason);
    else signal.addEventListener("abort", this.#onAbort, { once: true });
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#isDone) controller.abort(new Error("aborted before it was sent"));
  }

  onResponseStart(
    _controller: Dispatcher.DispatchController,
    status: number,
    headers: ResponseHead["headers"],
  ): void {
    if (status < 200) return;
    this.#catchErrors(() => {
      this.#onChunk = this.#onHead({ status, headers });
    });
  }

  /** A socket may deliver two megabytes at once, so the response pauses to let the event loop do other work. */
  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    const startMs = performance.now();
    this.#catchErrors(() => this.#onChunk?.(chunk));
    this.#batch.busyMs += performance.now() - startMs;
    this.#batch.sizeBytes += chunk.length;
    const limitMs = this.#batch.sizeBytes < MIN_BATCH_BYTES ? MAX_BATCH_MS : TURN_BUDGET_MS;
    if (this.#isDone || this.#batch.busyMs < limitMs) return;
    this.#batch = { sizeBytes: 0, busyMs: 0 };
    controller.pause();
    setImmediate(() => controller.resume());
  }

  onResponseEnd(): void {
    this.#finish();
    this.#resolve();
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#fail(error);
  }

  /** Rejects the request if a callback throws. Otherwise, undici would treat the error as an error of the connection. */
  #catchErrors(step: () => void): void {
    if (this.#isDone) return;
    try {
      step();
    } catch (reason) {
      this.#fail(reason);
    }
  }

  #fail(reason: unknown): void {
    if (this.#isDone) return;
    this.#finish();
    this.#reject(reason);
    this.#controller?.abort(reason instanceof Error ? reason : new Error("aborted"));
  }

  #finish(): void {
    this.#isDone = true;
    this.#signal.removeEventListener("abort", this.#onAbort);
  }
}
