import assert from "node:assert/strict";
import { SLICE_MANAGED_BY, SLICE_MANAGED_BY_LABEL } from "../../../src/model/well-known-labels.ts";
import { fields, items, type JsonObject, text } from "../../../src/text/json.ts";
import type { MemoryApi } from "../../kubernetes/memory-api.ts";
import { CRDS, labelsOf, SLICES } from "../../kubernetes/world.ts";
import { LinkerdModel } from "./judge/linkerd.ts";

export const LINKERD_CRD = { metadata: { name: "serviceprofiles.linkerd.io" } };
const NAMESPACE = "shop";
/**
 * The number of ordinals (0, 1, 2) at which the search for a free Pod name `<app>-<ordinal>` can start. The start changes with each new
 * Pod, so that an old name often gets a different address.
 */
const ORDINAL_OFFSETS = 3;
const FIRST_UNIQUE_ORDINAL = 1_000;

/** Simulates Linkerd in a cluster. It tracks which Pods exist, and which backends a running client of each Service has. */
export class LinkerdMesh {
  readonly model = new LinkerdModel((pod) => this.#pods.has(pod));
  /**
   * Whether new Pods reuse the names of deleted Pods, as in a StatefulSet. Set it to false if the test delays the daemon so much that it
   * can miss the replacement of a Pod. Linkerd may then keep the Pod's old address, which is a known limit (src/kubernetes/README.md).
   */
  reusesNames = true;
  readonly #api: MemoryApi;
  /** The existing Pods, as `<namespace>/<name>`. */
  readonly #pods = new Set<string>();
  /** Pod names by app and IPv4 address. */
  readonly #names = new Map<string, Map<string, string>>();
  #createdCount = 0;

  constructor(api: MemoryApi, signal: AbortSignal) {
    this.#api = api;
    const { resourceVersion } = fields(api.put(CRDS, LINKERD_CRD).metadata);
    for (const key of api.keys(SLICES)) this.model.put(api.get(SLICES, key)!);
    void this.#follow(text(resourceVersion), signal);
  }

  /** Gives an app exactly one Pod for each of `addresses`, by deleting and creating Pods. */
  setPods(app: string, addresses: readonly string[]): void {
    const names = this.#names.getOrInsert(app, new Map());
    for (const [address, name] of names) {
      if (addresses.includes(address)) continue;
      names.delete(address);
      this.#pods.delete(`${NAMESPACE}/${name}`);
    }
    for (const address of addresses) names.getOrInsertComputed(address, () => this.#createPod(app));
  }

  /** The `targetRef` that Kubernetes writes for a pod. */
  referenceTo(app: string, address: string): JsonObject {
    return {
      kind: "Pod",
      namespace: NAMESPACE,
      name: this.#names.get(app)?.get(address) ?? assert.fail(address),
    };
  }

  /**
   * Asserts that Linkerd's clients have exactly the ready endpoints, for each TCP port of each Service that is not headless. Call it only
   * after the daemon has finished writing.
   */
  check(): void {
    for (const key of this.#api.keys("services")) {
      const { metadata, spec } = this.#api.get("services", key)!;
      if (fields(spec).clusterIP === "None") continue;
      const service = text(fields(metadata).name);
      for (const { name, protocol } of items(fields(spec).ports).map(fields)) {
        if (protocol !== "TCP") continue;
        const [used, ready] = [
          this.model.backendsOf(service, text(name)),
          this.model.readyBackendsOf(service, text(name)),
        ];
        const message = `Linkerd's client has exactly the ready endpoints: ${key}, port ${text(name)}: it has [${used.join(", ")}], and not [${ready.join(", ")}]`;
        assert.deepEqual(used, ready, message);
      }
    }
  }

  #createPod(app: string): string {
    this.#createdCount += 1;
    let ordinal = this.reusesNames
      ? this.#createdCount % ORDINAL_OFFSETS
      : FIRST_UNIQUE_ORDINAL + this.#createdCount;
    while (this.#pods.has(`${NAMESPACE}/${app}-${ordinal}`)) ordinal += 1;
    this.#pods.add(`${NAMESPACE}/${app}-${ordinal}`);
    return `${app}-${ordinal}`;
  }

  /** Passes EndpointSlice events to the model. After an API server outage, the watch resumes without losing events. */
  async #follow(firstVersion: string, signal: AbortSignal): Promise<void> {
    const path = "/apis/discovery.k8s.io/v1/endpointslices";
    let resourceVersion = firstVersion;
    const onEvent = (event: unknown): void => {
      const slice = fields(fields(event).object);
      resourceVersion = text(fields(slice.metadata).resourceVersion);
      if (fields(event).type !== "DELETED") this.model.put(slice);
      // Exempt the slices that Causeway does not manage, because the daemon is not allowed to empty them before it deletes them. This is a
      // known limit (src/kubernetes/README.md).
      else this.model.delete(slice, labelsOf(slice)[SLICE_MANAGED_BY_LABEL] !== SLICE_MANAGED_BY);
    };
    while (!signal.aborted) {
      await this.#api.watch({ path, query: { resourceVersion }, signal }, onEvent).catch(() => {});
      await new Promise<void>((resolve) => {
        signal.addEventListener("abort", () => resolve(), { once: true });
        this.#api.health.onRecovery(resolve);
      });
    }
  }
}
