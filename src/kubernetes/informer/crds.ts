import { DaemonError } from "../../model/errors.ts";
import type { Clock } from "../../runtime/clock.ts";
import { fields, text, textOrNone, timeMs } from "../../text/json.ts";
import type { KubeClient } from "../client/client.ts";
import { isTransient } from "../client/response.ts";
import { type CrdSchema, readVersionSchema } from "../objects/crd-schema.ts";
import { CRDS, type KindRef, objectPath, resourceName } from "../objects/resources.ts";
import type { CrdMetadata } from "../objects/types.ts";
import type { Lister } from "./lister.ts";

/** `missing`: the CRD does not exist, or is being deleted. */
export type CrdState =
  | { readonly kind: "installed"; readonly uid: string; readonly createdAtMs: number }
  | { readonly kind: "missing" };

export interface KindSchema {
  readonly spec: CrdSchema;
  readonly status: CrdSchema;
}

interface CrdsOptions {
  readonly client: KubeClient;
  /** Cached metadata of the CRDs, which shows when a schema must be read again. */
  readonly metadata: Lister<CrdMetadata>;
  readonly clock: Clock;
  /** Ends the retries. */
  readonly signal: AbortSignal;
  /** Called when a schema was read after a transient failure. Objects that were written without it may lack fields. */
  onSchemaRecovered(): void;
}

interface CachedSchema {
  /** Uid, generation and API version of the CRD. A change of this text makes the cached schema invalid. */
  readonly version: string;
  expiresMs: number;
  readonly schema: Promise<KindSchema | undefined>;
}

/** How long to wait before a schema is read again after a failure. */
const RETRY_MS = 60_000;
/** The same for a transient failure. After this time, the schema is read again even if no caller requests it. */
const TRANSIENT_RETRY_MS = 30_000;

export class Crds {
  readonly #options: CrdsOptions;
  readonly #stateReads = new Map<string, SharedRead<CrdState>>();
  readonly #schemas = new Map<string, CachedSchema>();

  constructor(options: CrdsOptions) {
    this.#options = options;
  }

  /**
   * Reads the state from the API server, because an informer may be behind.
   * @throws DaemonError API_UNAVAILABLE without a response, API_REFUSED without permission
   */
  readState(kind: KindRef): Promise<CrdState> {
    const name = resourceName(kind);
    return this.#stateReads
      .getOrInsertComputed(name, () => new SharedRead(() => this.#readState(name)))
      .read();
  }

  /**
   * Returns the schema of the API version in use, which is cached until the CRD changes.
   * @returns undefined if the CRD cannot be read
   */
  async schemaOf(kind: KindRef): Promise<KindSchema | undefined> {
    const { client, metadata, clock } = this.#options;
    const name = resourceName(kind);
    const meta = metadata.get(name)?.meta;
    const version = `${meta?.uid} ${meta?.generation} ${client.versions.inUse(kind)}`;
    const cached = this.#schemas.get(name);
    if (cached?.version === version && clock.now() < cached.expiresMs) return cached.schema;
    const read: CachedSchema = {
      version,
      expiresMs: Number.POSITIVE_INFINITY,
      schema: this.#readSchema(kind).catch(() => {
        void this.#retry(kind, read);
        return undefined;
      }),
    };
    this.#schemas.set(name, read);
    const schema = await read.schema;
    if (schema === undefined) read.expiresMs = clock.now() + RETRY_MS;
    return schema;
  }

  async #retry(kind: KindRef, failed: CachedSchema): Promise<void> {
    const { clock, signal } = this.#options;
    await clock.sleep(TRANSIENT_RETRY_MS, signal);
    if (signal.aborted) return;
    failed.expiresMs = Number.NEGATIVE_INFINITY;
    if ((await this.schemaOf(kind)) !== undefined) this.#options.onSchemaRecovered();
  }

  async #readState(name: string): Promise<CrdState> {
    const { client } = this.#options;
    const { status, body } = await client.request({
      method: "GET",
      path: objectPath(CRDS, client.versions.inUse(CRDS), name),
      accept: "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json",
    });
    if (status === 404) return { kind: "missing" };
    if (status !== 200) throw unreadable(name, status, body);
    const { uid, creationTimestamp, deletionTimestamp } = fields(fields(body).metadata);
    if (textOrNone(deletionTimestamp) !== undefined) return { kind: "missing" };
    return { kind: "installed", uid: text(uid), createdAtMs: timeMs(creationTimestamp) ?? 0 };
  }

  /** @throws if the failure is transient */
  async #readSchema(kind: KindRef): Promise<KindSchema | undefined> {
    const { client } = this.#options;
    const path = objectPath(CRDS, client.versions.inUse(CRDS), resourceName(kind));
    const { status, body } = await client.request({ method: "GET", path });
    if (isTransient(status)) throw unreadable(resourceName(kind), status, body);
    return status === 200 ? readKindSchema(body, client.versions.inUse(kind)) : undefined;
  }
}

/**
 * Lets concurrent callers share one read. A call during a read gets the result of the next read, because the current read may
 * return a state from before the call.
 */
class SharedRead<T> {
  readonly #start: () => Promise<T>;
  #current: Promise<T> | undefined;
  #next: Promise<T> | undefined;

  constructor(start: () => Promise<T>) {
    this.#start = start;
  }

  read(): Promise<T> {
    if (this.#current === undefined) return this.#begin();
    const begin = () => this.#begin();
    this.#next ??= this.#current.then(begin, begin);
    return this.#next;
  }

  #begin(): Promise<T> {
    this.#next = undefined;
    const current = this.#start().finally(() => {
      if (this.#current === current) this.#current = undefined;
    });
    this.#current = current;
    return current;
  }
}

function readKindSchema(crd: unknown, version: string): KindSchema | undefined {
  const root = readVersionSchema(crd, version);
  if (root === undefined) return undefined;
  const part = (name: string) => (root.fields === undefined ? root : (root.fields.get(name) ?? NO_FIELDS));
  return { spec: part("spec"), status: part("status") };
}

const NO_FIELDS: CrdSchema = { fields: new Map() };

function unreadable(name: string, status: number, body: unknown): DaemonError {
  const { message } = fields(body);
  return new DaemonError(
    status >= 500 || status === 429 ? "API_UNAVAILABLE" : "API_REFUSED",
    `Cannot read the CRD ${name}: HTTP ${status} ${text(message)}; expected 200 or 404`,
  );
}
