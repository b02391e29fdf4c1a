import type { ResponseHead } from "./http-request.ts";

export interface ApiResponse {
  readonly status: number;
  /** Parsed JSON, which is a metav1.Status for an error. A string if an error is not JSON. */
  readonly body: unknown;
  readonly retryAfterMs?: number;
}

/** Whether the cause of an error status is the server or the credentials, and not the object. */
export function isTransient(status: number): boolean {
  return status === 401 || status === 408 || status === 429 || status >= 500;
}

export interface BodyParser {
  push(chunk: Buffer): void;
  end(): unknown;
}

interface ResponseReaderOptions {
  readonly maxBodyBytes: number;
  readonly maxRetryAfterMs: number;
  /** Whether a successful response may be text instead of JSON. An error response may always be text. */
  readonly textAllowed: boolean;
  /** Reads the body of a response with status 200. Default: reads all of it, then parses it. */
  readonly reader?: () => BodyParser;
}

export class ResponseReader {
  readonly #options: ResponseReaderOptions;
  #status = 0;
  #retryAfterMs: number | undefined;
  #reader: BodyParser | undefined;

  constructor(options: ResponseReaderOptions) {
    this.#options = options;
  }

  get hasBegun(): boolean {
    return this.#status !== 0;
  }

  begin({ status, headers }: ResponseHead): void {
    this.#status = status;
    this.#retryAfterMs = retryAfterMs(headers["retry-after"], this.#options.maxRetryAfterMs);
    const reader = status === 200 ? this.#options.reader?.() : undefined;
    this.#reader =
      reader ?? new WholeBody(this.#options.maxBodyBytes, status >= 400 || this.#options.textAllowed);
  }

  push(chunk: Buffer): void {
    this.#reader?.push(chunk);
  }

  end(): ApiResponse {
    return {
      status: this.#status,
      body: this.#reader?.end(),
      ...(this.#retryAfterMs !== undefined && { retryAfterMs: this.#retryAfterMs }),
    };
  }
}

/** Collects a body up to a limit, and parses it at the end. */
class WholeBody implements BodyParser {
  readonly #maxBytes: number;
  readonly #textAllowed: boolean;
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(maxBytes: number, textAllowed: boolean) {
    this.#maxBytes = maxBytes;
    this.#textAllowed = textAllowed;
  }

  push(chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#bytes > this.#maxBytes)
      throw new RangeError(`the response has more than ${this.#maxBytes} bytes`);
    this.#chunks.push(chunk);
  }

  end(): unknown {
    const text = Buffer.concat(this.#chunks, this.#bytes).toString();
    if (text === "") return undefined;
    try {
      return JSON.parse(text);
    } catch (cause) {
      if (this.#textAllowed) return text.slice(0, MAX_ERROR_TEXT);
      throw cause;
    }
  }
}

/** Maximum length of an error text that is not JSON, such as the page of a proxy. */
const MAX_ERROR_TEXT = 1_000;

/**
 * Reads a Retry-After header with seconds. Dates are not supported, because the API server does not use them. Zero is ignored, so
 * that the caller's back-off prevents a busy loop.
 */
function retryAfterMs(header: string | string[] | undefined, maxMs: number): number | undefined {
  if (typeof header !== "string" || !/^\d{1,9}$/.test(header) || Number(header) === 0) return undefined;
  return Math.min(Number(header) * 1_000, maxMs);
}
