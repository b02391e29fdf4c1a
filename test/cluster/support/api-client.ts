import { Agent, request } from "node:https";
import type { ApiFacts } from "../harness/facts.ts";

/** The fields that all Kubernetes objects have. */
export interface KubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
  };
}

/** The API server refused a request. The message contains its reason. */
export class ApiError extends Error {
  readonly status: number;

  constructor(method: string, path: string, status: number, responseText: string) {
    super(`${method} ${path}: ${status} ${responseText}`);
    this.name = "ApiError";
    this.status = status;
  }
}

const TIMEOUT_MS = 15_000;

/** Sends requests to one API server as the administrator. Tests that poll use this class. Others use kubectl, as users do. */
export class ApiClient implements Disposable {
  readonly #facts: ApiFacts;
  readonly #agent: Agent;

  constructor(facts: ApiFacts) {
    this.#facts = facts;
    this.#agent = new Agent({ keepAlive: true, ca: facts.caPem });
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  /** @returns undefined when there is no such object */
  async find<T extends KubeObject>(path: string): Promise<T | undefined> {
    try {
      return (await this.#request("GET", path)) as T;
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return undefined;
      throw error;
    }
  }

  /** @param query query string, such as `labelSelector=…` */
  async list<T extends KubeObject>(path: string, query = ""): Promise<readonly T[]> {
    const list = (await this.#request("GET", `${path}?${query}`)) as { readonly items: readonly T[] };
    return list.items;
  }

  async create<T extends KubeObject>(path: string, object: T): Promise<T> {
    return (await this.#request("POST", path, object)) as T;
  }

  async replace<T extends KubeObject>(path: string, object: T): Promise<T> {
    return (await this.#request("PUT", path, object)) as T;
  }

  /** Merges `patch` into the object (RFC 7386). */
  async merge<T extends KubeObject>(path: string, patch: object): Promise<T> {
    return (await this.#request("PATCH", path, patch, "application/merge-patch+json")) as T;
  }

  /** Deletes an object. Does nothing if the object does not exist. */
  async delete(path: string): Promise<void> {
    try {
      await this.#request("DELETE", path);
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 404)) throw error;
    }
  }

  #request(method: string, path: string, body?: object, contentType = "application/json"): Promise<unknown> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const outgoing = request(
      `${this.#facts.url}${path}`,
      {
        method,
        agent: this.#agent,
        timeout: TIMEOUT_MS,
        headers: { authorization: `Bearer ${this.#facts.token}`, "content-type": contentType },
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.once("error", reject);
        response.once("end", () => {
          const text = Buffer.concat(chunks).toString();
          const { statusCode = 0 } = response;
          if (statusCode < 300) resolve(JSON.parse(text));
          else reject(new ApiError(method, path, statusCode, messageOf(text)));
        });
      },
    );
    outgoing.once("timeout", () =>
      outgoing.destroy(new Error(`${method} ${path}: no answer in ${TIMEOUT_MS} ms`)),
    );
    outgoing.once("error", reject);
    outgoing.end(body && JSON.stringify(body));
    return promise;
  }
}

/** The message of a Status, or the text itself if it is not a Status. */
function messageOf(text: string): string {
  try {
    return (JSON.parse(text) as { readonly message?: string }).message ?? text;
  } catch {
    return text;
  }
}
