import assert from "node:assert/strict";
import { SLICE_MANAGED_BY, SLICE_MANAGED_BY_LABEL } from "../../../src/model/well-known-labels.ts";
import { fields, items, type JsonObject, text } from "../../../src/text/json.ts";
import type { MemoryApi } from "../../kubernetes/memory-api.ts";
import { CRDS, labelsOf, SLICES } from "../../kubernetes/world.ts";
import { LinkerdModel } from "./judge/linkerd.ts";

export const LINKERD_CRD = { metadata: { name: "serviceprofiles.linkerd.io" } };
const NAMESPACE = "shop";
/** The search for the ordinal of a new Pod begins below this number, so that names return with other addresses, as in a StatefulSet. */
const ORDINAL_OFFSETS = 3;
const FIRST_UNIQUE_ORDINAL = 1_000;

/** Linkerd in a simulated cluster: the Pods that it looks up, and a running client of each Service. */
export class LinkerdMesh {
  readonly model = new LinkerdModel((pod) => this.#pods.has(pod));
  /**
   * Whether new Pods get the names of former ones. Must be false while the daemon's writes can lag behind a whole replacement of a
   * Pod. That is a stated limit: if the derived Service then gets its selector, Linkerd keeps the old address of the Pod.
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

  /** Deletes the Pods of an app whose addresses are not listed, and creates one for each new address. */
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

  /** Checks the TCP ports of all Services that have a ClusterIP. Call it when the daemon has written everything. */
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

  /** Watches the slices. After an outage of the API server, the watch continues with the events that it has missed. */
  async #follow(firstVersion: string, signal: AbortSignal): Promise<void> {
    const path = "/apis/discovery.k8s.io/v1/endpointslices";
    let resourceVersion = firstVersion;
    const onEvent = (event: unknown): void => {
      const slice = fields(fields(event).object);
      resourceVersion = text(fields(slice.metadata).resourceVersion);
      if (fields(event).type !== "DELETED") this.model.put(slice);
      // A stated limit: the daemon may not empty a slice of Kubernetes before it deletes that slice.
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
