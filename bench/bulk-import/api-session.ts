import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { ApiFacts } from "../../test/cluster/harness/facts.ts";
import type { KubeObject } from "../../test/cluster/support/api-client.ts";

const CONTENT_TYPES = {
  POST: "application/json",
  PUT: "application/json",
  PATCH: "application/apply-patch+yaml",
} as const;

/** One HTTP/2 connection to an API server, without retries, caches or rate limits. It lasts until the process ends. */
export class ApiSession {
  readonly #session: ClientHttp2Session;
  readonly #authorization: string;

  constructor({ url, caPem, token }: ApiFacts) {
    this.#session = connect(url, { ca: caPem });
    this.#authorization = `Bearer ${token}`;
  }

  /** @returns the object as the server stored it */
  async write<T extends object>(method: keyof typeof CONTENT_TYPES, path: string, body: T): Promise<T> {
    const stream = this.#session.request({
      ":method": method,
      ":path": path,
      authorization: this.#authorization,
      "content-type": CONTENT_TYPES[method],
    });
    stream.end(JSON.stringify(body));
    await expectSuccess(stream, `${method} ${path}`);
    return JSON.parse(await text(stream)) as T;
  }

  /** Resolves when the watch is open. A watch that ends is an error. */
  async watch(path: string, onObject: (object: KubeObject) => void): Promise<void> {
    const stream = this.#session.request({
      ":path": `${path}?watch=true&timeoutSeconds=86400`,
      authorization: this.#authorization,
    });
    await expectSuccess(stream, `watch ${path}`);
    createInterface({ input: stream })
      .on("line", (line) => onObject((JSON.parse(line) as { readonly object: KubeObject }).object))
      .on("close", () => stream.emit("error", new Error(`watch ${path} has ended`)));
  }
}

async function expectSuccess(stream: ClientHttp2Stream, request: string): Promise<void> {
  const [headers] = (await once(stream, "response")) as [{ readonly ":status": number }];
  if (headers[":status"] >= 300) throw new Error(`${request}: ${await text(stream)}`);
}

/** Returns a function that starts tasks in the order of its calls, with at most `count` of them running. */
export function limitTo(count: number): <T>(task: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let free = count;
  return async (task) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free += 1;
      else next();
    }
  };
}
