import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import { ApiError, messageIn } from "../../../src/setup/api-error.ts";
import { type ApiTransport, FIELD_MANAGER, ObjectApi } from "../../../src/setup/object-api.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";

/** Lets a test stage and inspect any object by its path, independently of the commands' table of kinds. A missing one is no error. */
export class PathApi {
  /** The commands' client for the same server. */
  readonly objects: ObjectApi;
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.objects = new ObjectApi(transport);
    this.#transport = transport;
  }

  get<T extends KubeObject>(path: string): Promise<T | undefined> {
    return this.#send({ method: "GET", path });
  }

  /** Creates the object, or updates it if it has a `resourceVersion`. */
  async save(path: string, body: KubeObject): Promise<void> {
    const isNew = body.metadata.resourceVersion === undefined;
    const collection = path.slice(0, path.lastIndexOf("/"));
    const saved = await this.#send(
      isNew ? { method: "POST", path: collection, body } : { method: "PUT", path, body },
    );
    if (saved === undefined) throw new ApiError(404, `Cannot write ${path}`);
  }

  patch(path: string, body: object): Promise<KubeObject | undefined> {
    const contentType = "application/merge-patch+json";
    return this.#send({ method: "PATCH", path, query: { fieldManager: FIELD_MANAGER }, body, contentType });
  }

  async delete(path: string): Promise<void> {
    await this.#send({ method: "DELETE", path, body: { propagationPolicy: "Background" } });
  }

  async #send<T>(request: ApiRequest): Promise<T | undefined> {
    const { status, body } = await this.#transport.request(request);
    if (status < 300) return body as T;
    if (status === 404) return undefined;
    throw new ApiError(status, `Cannot ${request.method} ${request.path}: HTTP ${status} ${messageIn(body)}`);
  }
}

export function secretPath(name: string, namespace: string): string {
  return `/api/v1/namespaces/${namespace}/secrets/${name}`;
}
