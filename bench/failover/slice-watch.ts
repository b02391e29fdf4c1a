import type { RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";
import type { ResourceName } from "../../src/embedded-kubernetes/api/objects.ts";

export const SLICES: ResourceName<EndpointSlice> = "endpointslices.discovery.k8s.io";
export const IMPORT = "multicluster.kubernetes.io/service-name";
const SOURCE = "multicluster.kubernetes.io/source-cluster";

/** Records when the slices of one source cluster become ready or unready. */
export class SliceWatch implements Disposable {
  readonly #subscription: Disposable;
  readonly #ready = new Map<string, boolean>();
  readonly changedAt = new Map<string, number>();
  /** The written slices of all clusters, in order. */
  readonly written: EndpointSlice[] = [];
  deletes = 0;

  constructor({ api }: RunningCluster, source: string) {
    for (const slice of api.storage.list(SLICES, { labelSelector: `${SOURCE}=${source}` })) this.#note(slice);
    this.changedAt.clear();
    this.#subscription = api.storage.subscribe(SLICES, ({ object, type }) => {
      if (object.metadata.labels?.[IMPORT] === undefined) return;
      if (type === "DELETED") this.deletes += 1;
      else this.written.push(object);
      if (object.metadata.labels[SOURCE] === source) this.#note(object);
    });
  }

  get writes(): number {
    return this.written.length;
  }

  get readyCount(): number {
    return [...this.#ready.values()].filter(Boolean).length;
  }

  #note({ metadata, endpoints }: EndpointSlice): void {
    const name = metadata.labels?.[IMPORT] ?? "";
    const isReady = (endpoints ?? []).some(({ conditions }) => conditions?.ready === true);
    if (this.#ready.get(name) === isReady) return;
    this.#ready.set(name, isReady);
    this.changedAt.set(name, performance.now());
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }
}
