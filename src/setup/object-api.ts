import type { ApiRequest, KubeClient } from "../kubernetes/client/client.ts";
import { collectionPath, type KindRef } from "../kubernetes/objects/resources.ts";
import { DaemonError } from "../model/errors.ts";
import { fields, items, text } from "../text/json.ts";
import type { KubeObject } from "./object-types.ts";

/** The user's kubectl (`Kubectl.api`). In a pod it is the daemon's client (`connectInPod`), because the image has no kubectl. */
export type ApiTransport = Pick<KubeClient, "request"> & AsyncDisposable;

/** With this option, a response has only the object's metadata, so the keys in a Secret stay in the cluster. */
export const METADATA_ONLY = { accept: "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1" };

/** Flux removes the fields of every manager whose name begins with `kubectl`, such as a drain. So the commands write under this name. */
export const FIELD_MANAGER = "causeway-cli";

type Format = Pick<ApiRequest, "accept">;

const PAGE_SIZE = 500;

/** A response of the API server with an error status. */
export class ApiRefusal extends DaemonError {
  readonly status: number;

  constructor(request: string, status: number, body: unknown) {
    super("API_REFUSED", `Cannot ${request}: HTTP ${status} ${text(fields(body).message)}`);
    this.status = status;
  }
}

/** Reads and writes objects by their paths. `get` and `patch` return undefined for a missing object. */
export class ObjectApi implements AsyncDisposable {
  readonly client: ApiTransport;

  constructor(client: ApiTransport) {
    this.client = client;
  }

  get<T extends KubeObject>(path: string, format: Format = {}): Promise<T | undefined> {
    return this.#send({ method: "GET", path, ...format });
  }

  /**
   * Lists the objects of all namespaces, in the first version of the kind that the server has.
   * @param select returns the part of each object that is kept in memory
   */
  async list<T = KubeObject>(
    kind: KindRef,
    labelSelector = "",
    select = (object: KubeObject, _version: string): T => object as T,
  ): Promise<readonly T[]> {
    for (const version of kind.versions) {
      const path = collectionPath(kind, version);
      const objects: T[] = [];
      let page: unknown;
      do {
        const query = { labelSelector, limit: String(PAGE_SIZE), continue: continueToken(page) };
        page = await this.#send({ method: "GET", path, query });
        for (const item of items(fields(page).items)) objects.push(select(item as KubeObject, version));
      } while (continueToken(page) !== "");
      if (page !== undefined) return objects;
    }
    return [];
  }

  /** Creates the object if it has no `resourceVersion`. Otherwise updates it, and fails if that version is outdated. */
  async save(path: string, body: KubeObject): Promise<void> {
    const saved = await this.#send(
      body.metadata.resourceVersion === undefined
        ? { method: "POST", path: path.slice(0, path.lastIndexOf("/")), body }
        : { method: "PUT", path, body },
    );
    if (saved === undefined) throw new DaemonError("API_REFUSED", `Cannot write ${path}: not found`);
  }

  patch(path: string, body: object, format: Format = {}): Promise<KubeObject | undefined> {
    return this.#send({
      method: "PATCH",
      path,
      query: { fieldManager: FIELD_MANAGER },
      body,
      contentType: "application/merge-patch+json",
      ...format,
    });
  }

  async delete(path: string, propagationPolicy: "Background" | "Foreground" = "Background"): Promise<void> {
    await this.#send({ method: "DELETE", path, body: { propagationPolicy } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client[Symbol.asyncDispose]();
  }

  async #send<T>(request: ApiRequest): Promise<T | undefined> {
    const { status, body } = await this.client.request(request);
    if (status === 404) return undefined;
    if (status >= 300) throw new ApiRefusal(`${request.method} ${request.path}`, status, body);
    return body as T;
  }
}

function continueToken(page: unknown): string {
  return text(fields(fields(page).metadata).continue);
}
