import assert from "node:assert/strict";
import { SOURCE_CLUSTER_LABEL } from "../../../src/model/well-known-labels.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { fields, items, type JsonObject } from "../../../src/text/json.ts";
import { addServiceDefaults, FINALIZER } from "../../kubernetes/admission.ts";
import { isDeleting, type MemoryApi, type MemoryRequest } from "../../kubernetes/memory-api.ts";
import { IMPORTS, labelsOf, SLICES } from "../../kubernetes/world.ts";
import { pick } from "../world/random.ts";

const HELD_RESOURCES = ["services", SLICES, IMPORTS];

/** In some seeds, admission adds defaults to Services, or a finalizer to each object that the daemon creates. */
export class OtherControllers {
  readonly addsDefaults: boolean;
  readonly #addsFinalizers: boolean;
  readonly #api: MemoryApi;
  readonly #random: Random;
  readonly #withoutFinalizer: string[] = [];

  constructor(api: MemoryApi, random: Random, chance: number) {
    this.#api = api;
    this.#random = random;
    this.addsDefaults = random() < chance;
    this.#addsFinalizers = random() < chance;
    api.mutate = (request) => this.#admit(request);
  }

  /** Sometimes deletes an object that has the finalizer, or releases a slice that the daemon has emptied. @returns what it did */
  act(): string | undefined {
    if (!this.#addsFinalizers || this.#random() >= 0.2) return undefined;
    const held = HELD_RESOURCES.flatMap((resource) =>
      this.#api.keys(resource).map((key) => ({ resource, key, object: this.#api.get(resource, key)! })),
    ).filter(({ object }) => hasFinalizer(object));
    const { resource, key, object } = pick(this.#random, held);
    if (!isDeleting(object)) {
      this.#api.remove(resource, key);
      return `${resource} ${key} is deleted, and a finalizer holds it`;
    }
    if (resource !== SLICES || items(object.endpoints).length > 0 || SOURCE_CLUSTER_LABEL in labelsOf(object))
      return undefined;
    this.#api.setFinalizers(resource, key, []);
    return `the finalizer releases ${key}`;
  }

  check(): void {
    assert.deepEqual(this.#withoutFinalizer, [], "no update removes a finalizer");
  }

  #admit(request: MemoryRequest): JsonObject {
    const { verb, resource, name } = request;
    const body = this.addsDefaults ? addServiceDefaults(request) : request.body;
    if (!this.#addsFinalizers || !HELD_RESOURCES.includes(resource)) return body;
    if (verb === "create")
      return { ...body, metadata: { ...fields(body.metadata), finalizers: [FINALIZER] } };
    if (!hasFinalizer(body)) this.#withoutFinalizer.push(name);
    return body;
  }
}

function hasFinalizer({ metadata }: JsonObject): boolean {
  return items(fields(metadata).finalizers).includes(FINALIZER);
}
