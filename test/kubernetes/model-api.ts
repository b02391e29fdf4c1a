import type { ApiHealth } from "../../src/kubernetes/client/api-health.ts";
import type { KubeClient, StreamRequest } from "../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../src/kubernetes/client/response.ts";
import { KindVersions } from "../../src/kubernetes/objects/resources.ts";

export interface ModelObject {
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly uid: string;
    readonly resourceVersion: string;
  };
  readonly value: number;
}

interface LogEntry {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly object: ModelObject;
  readonly version: number;
}

interface OpenWatch {
  readonly tell: (event: unknown) => void;
  readonly end: (response: ApiResponse | Error) => void;
  muted: boolean;
}

export interface ModelRequest {
  readonly verb: "list" | "watch";
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly accept: string | undefined;
}

/** Returns a response or a network error in place of the normal answer. */
export type ModelFault = (request: ModelRequest) => ApiResponse | Error | undefined;

/** An API server with one kind of objects, and with the faults that an informer has to survive. */
export class ModelApi implements KubeClient {
  readonly server = "model";
  readonly versions = new KindVersions();
  readonly requests: ModelRequest[] = [];
  readonly #backListeners = new Set<() => void>();
  readonly #watches = new Set<OpenWatch>();
  #objects = new Map<string, ModelObject>();
  #log: LogEntry[] = [];
  #version = 10;
  #compactedTo = 0;
  #uids = 0;
  fault: ModelFault = () => undefined;
  /** Number of items after which each list breaks off. */
  breakListsAfter: number | undefined;
  /** Whether the next event is dropped. */
  loseNext = false;
  health: ApiHealth = {
    isDown: false,
    downSinceMs: undefined,
    lastAnswerMs: undefined,
    consecutiveFailures: 0,
    lastError: undefined,
    onRecovery: (listener) => {
      this.#backListeners.add(listener);
      return () => this.#backListeners.delete(listener);
    },
  };

  get state(): Map<string, number> {
    return new Map([...this.#objects].map(([key, { value }]) => [key, value]));
  }

  get openWatches(): number {
    return this.#watches.size;
  }

  put(name: string, value: number): void {
    const before = this.#objects.get(`shop/${name}`);
    const uid = before?.metadata.uid ?? `uid-${++this.#uids}`;
    this.#change(before === undefined ? "ADDED" : "MODIFIED", name, uid, value);
  }

  delete(name: string): void {
    const before = this.#objects.get(`shop/${name}`);
    if (before !== undefined) this.#change("DELETED", name, before.metadata.uid, before.value);
  }

  /** Changes only the resource version of an object. */
  touch(name: string): void {
    const before = this.#objects.get(`shop/${name}`);
    if (before !== undefined) this.put(name, before.value);
  }

  bookmark(): void {
    const object = { metadata: { resourceVersion: String(this.#version) } };
    this.#tellAll({ type: "BOOKMARK", object });
  }

  /** Sends the last `count` events again, as after a restored backup. */
  repeat(count: number): void {
    for (const { type, object } of this.#log.slice(-count)) this.#tellAll({ type, object });
  }

  /** Compacts the history. Watches that start from an earlier version are then answered with 410. */
  compact(): void {
    this.#compactedTo = this.#version;
  }

  /** Makes a backup. @returns a function that restores the objects and the resource version */
  backup(): () => void {
    const objects = new Map(this.#objects);
    const version = this.#version;
    return () => {
      this.#objects = objects;
      this.#version = version;
      this.#log = this.#log.filter((entry) => entry.version <= version);
      this.#compactedTo = Math.min(this.#compactedTo, version);
      this.endWatches(new Error("server restarted"));
    };
  }

  endWatches(how: ApiResponse | Error = { status: 200, body: undefined }): void {
    for (const watch of this.#watches) watch.end(how);
  }

  errorWatches(code: number, details: Readonly<Record<string, unknown>> = {}): void {
    const event = { type: "ERROR", object: { kind: "Status", code, message: "told so", ...details } };
    for (const watch of this.#watches) watch.tell(event);
    this.muteWatches();
  }

  /** Stops sending events to the open watches, but does not close them. */
  muteWatches(): void {
    for (const watch of this.#watches) watch.muted = true;
  }

  comeBack(): void {
    for (const listener of this.#backListeners) listener();
  }

  request(): Promise<ApiResponse> {
    throw new Error("not part of the model");
  }

  async list(request: StreamRequest, onItem: (item: unknown) => void): Promise<ApiResponse> {
    const fault = this.#ask("list", request);
    await Promise.resolve();
    request.signal.throwIfAborted();
    if (fault instanceof Error) throw fault;
    if (fault !== undefined) return fault;
    const [version = String(this.#version), start = "0"] = (request.query.continue ?? "")
      .split(":")
      .filter(Boolean);
    if (Number(request.query.resourceVersion ?? 0) > this.#version) return tooLarge();
    if (Number(version) < this.#compactedTo) return { status: 410, body: { code: 410 } };
    const all = this.#stateAt(Number(version));
    const end = Math.min(all.length, Number(start) + Number(request.query.limit ?? all.length));
    for (const item of all.slice(Number(start), end)) {
      if (this.breakListsAfter === 0) throw new Error("list cut");
      if (this.breakListsAfter !== undefined) this.breakListsAfter -= 1;
      onItem(structuredClone(item));
    }
    const next = end < all.length ? { continue: `${version}:${end}` } : {};
    return { status: 200, body: { metadata: { resourceVersion: version, ...next }, items: [] } };
  }

  async watch(
    request: StreamRequest,
    onEvent: (event: unknown) => void,
    onOpen?: () => void,
  ): Promise<ApiResponse> {
    const fault = this.#ask("watch", request);
    await Promise.resolve();
    request.signal.throwIfAborted();
    if (fault instanceof Error) throw fault;
    if (fault !== undefined) return fault;
    const from = Number(request.query.resourceVersion);
    if (from < this.#compactedTo) return { status: 410, body: { code: 410 } };
    if (from > this.#version) return tooLarge();
    onOpen?.();
    return new Promise<ApiResponse>((resolve, reject) => {
      const watch: OpenWatch = {
        muted: false,
        tell: (event) => onEvent(structuredClone(event)),
        end: (how) => {
          this.#watches.delete(watch);
          if (how instanceof Error) reject(how);
          else resolve(how);
        },
      };
      this.#watches.add(watch);
      request.signal.addEventListener("abort", () => watch.end(new Error("aborted")), { once: true });
      for (const { type, object, version } of this.#log) if (version > from) watch.tell({ type, object });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {}

  #ask(verb: "list" | "watch", { path, query, accept }: StreamRequest): ApiResponse | Error | undefined {
    const request = { verb, path, query, accept };
    this.requests.push(request);
    return this.fault(request);
  }

  #change(type: LogEntry["type"], name: string, uid: string, value: number): void {
    this.#version += 1;
    const metadata = { namespace: "shop", name, uid, resourceVersion: String(this.#version) };
    const object = { metadata, value };
    if (type === "DELETED") this.#objects.delete(`shop/${name}`);
    else this.#objects.set(`shop/${name}`, object);
    this.#log.push({ type, object, version: this.#version });
    if (this.loseNext) this.loseNext = false;
    else this.#tellAll({ type, object });
  }

  #tellAll(event: unknown): void {
    for (const watch of this.#watches) if (!watch.muted) watch.tell(event);
  }

  #stateAt(version: number): ModelObject[] {
    const objects = new Map<string, ModelObject>();
    for (const { type, object, version: at } of this.#log) {
      if (at > version) break;
      if (type === "DELETED") objects.delete(object.metadata.name);
      else objects.set(object.metadata.name, object);
    }
    return [...objects.values()];
  }
}

function tooLarge(): ApiResponse {
  const details = { causes: [{ reason: "ResourceVersionTooLarge", message: "Too large resource version" }] };
  return { status: 504, body: { kind: "Status", code: 504, reason: "Timeout", details } };
}
