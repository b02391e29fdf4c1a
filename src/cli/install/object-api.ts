import { pino } from "pino";
import { type ApiRequest, connectKubernetes, type KubeClient } from "../../kubernetes/client/client.ts";
import { fields, text } from "../../kubernetes/objects/json.ts";
import { collectionPath, type KindRef } from "../../kubernetes/objects/resources.ts";
import { DaemonError } from "../../model/errors.ts";
import { systemClock } from "../../runtime/clock.ts";
import type { KubeObject } from "../kubectl.ts";

/** With this option, a response has only the object's metadata, so the keys in a Secret stay in the cluster. */
export const METADATA_ONLY = { accept: "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1" };

type Format = Pick<ApiRequest, "accept">;

/**
 * Reads and writes objects with the daemon's Kubernetes client, because the container image has no kubectl. `get` and `patch`
 * return undefined for a missing object.
 */
export class ObjectApi implements AsyncDisposable {
  readonly client: KubeClient;

  constructor(client: KubeClient) {
    this.client = client;
  }

  /** Without arguments, uses the service account of the pod, or the current context of kubectl. */
  static async open(context = "", kubeconfig = ""): Promise<ObjectApi> {
    const account = { ...(context !== "" && { context }), ...(kubeconfig !== "" && { kubeconfig }) };
    return new ObjectApi(
      await connectKubernetes({ ...account, clock: systemClock, log: pino({ enabled: false }) }),
    );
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
    select = (object: KubeObject): T => object as T,
  ): Promise<readonly T[]> {
    for (const version of kind.versions) {
      const path = collectionPath(kind, version);
      const objects: T[] = [];
      const request = { path, query: { labelSelector }, signal: new AbortController().signal };
      const { status, body } = await this.client.list(request, (item) =>
        objects.push(select(item as KubeObject)),
      );
      if (status === 404) continue;
      if (status !== 200) throw refusal(`GET ${path}`, status, body);
      this.client.versions.use(kind, version);
      return objects;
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
    if (status >= 300) throw refusal(`${request.method} ${request.path}`, status, body);
    return body as T;
  }
}

function refusal(request: string, status: number, body: unknown): DaemonError {
  return new DaemonError("API_REFUSED", `Cannot ${request}: HTTP ${status} ${text(fields(body).message)}`);
}
