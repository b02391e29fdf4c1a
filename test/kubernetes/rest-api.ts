import assert from "node:assert/strict";
import type { KubeClient } from "../../src/kubernetes/client/client.ts";
import type { ApiResponse } from "../../src/kubernetes/client/response.ts";
import {
  apiVersionOf,
  collectionPath,
  type KindRef,
  objectPath,
  resourceName,
} from "../../src/kubernetes/objects/resources.ts";
import type { JsonObject } from "../../src/text/json.ts";
import { fields, items } from "../../src/text/json.ts";
import type { Json } from "./memory-api.ts";

/** Reads and writes objects like kubectl, with the client of the daemon. */
export class RestApi {
  readonly #client: KubeClient;

  constructor(client: KubeClient) {
    this.#client = client;
  }

  /** Returns undefined if the object does not exist. */
  async get(kind: KindRef, key: string): Promise<Json | undefined> {
    const { status, body } = await this.#send("GET", objectPath(kind, this.#version(kind), key));
    if (status === 404) return undefined;
    assert.equal(status, 200, `GET ${key}: ${JSON.stringify(body)}`);
    return { ...fields(body) };
  }

  async list(kind: KindRef, namespace: string, labelSelector = ""): Promise<readonly Json[]> {
    const path = collectionPath(kind, this.#version(kind), namespace);
    const { status, body } = await this.#client.request({ method: "GET", path, query: { labelSelector } });
    assert.equal(status, 200, `LIST ${path}: ${JSON.stringify(body)}`);
    return items(fields(body).items).map((item) => ({ ...fields(item) }));
  }

  async create(kind: KindRef, object: JsonObject): Promise<Json> {
    const { namespace } = fields(object.metadata);
    const path = collectionPath(
      kind,
      this.#version(kind),
      typeof namespace === "string" ? namespace : undefined,
    );
    const { status, body } = await this.#send("POST", path, this.#typed(kind, object));
    assert.equal(status, 201, `POST ${path}: ${JSON.stringify(body)}`);
    return { ...fields(body) };
  }

  /** Reads, changes and writes an object, and repeats that after a conflict. */
  async edit(
    kind: KindRef,
    key: string,
    change: (object: Json) => void,
    subresource?: "status",
  ): Promise<void> {
    for (;;) {
      const object = await this.get(kind, key);
      assert.ok(object, `${resourceName(kind)} ${key} is not there`);
      change(object);
      const path = objectPath(kind, this.#version(kind), key, subresource);
      const { status, body } = await this.#send("PUT", path, object);
      if (status === 409) continue;
      assert.equal(status, 200, `PUT ${path}: ${JSON.stringify(body)}`);
      return;
    }
  }

  async remove(kind: KindRef, key: string): Promise<void> {
    const { status, body } = await this.#send("DELETE", objectPath(kind, this.#version(kind), key));
    assert.ok(status === 200 || status === 202, `DELETE ${key}: ${JSON.stringify(body)}`);
  }

  #send(method: "GET" | "POST" | "PUT" | "DELETE", path: string, body?: unknown): Promise<ApiResponse> {
    return this.#client.request({ method, path, ...(body === undefined ? {} : { body }) });
  }

  #typed(kind: KindRef, object: JsonObject): JsonObject {
    return { ...object, apiVersion: apiVersionOf(kind, this.#version(kind)), kind: kind.kind };
  }

  #version(kind: KindRef): string {
    return this.#client.versions.inUse(kind);
  }
}
