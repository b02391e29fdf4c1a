import { Counts } from "../../model/counts.ts";
import { isPlatformNamespace } from "../../model/names.ts";
import { KeyIndex } from "../../runtime/key-index.ts";
import { keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { Lister } from "./lister.ts";
import { isOfSelectedPods, ownerOf } from "./slice-owner.ts";

const MAX_SLICES_OF_SMALL_SERVICE = 4;

/** Finds EndpointSlices by their Service or ServiceImport. Stores only keys, because the cache has the slices. */
export class SliceIndex {
  readonly #slices: Lister<EndpointSliceObject>;
  readonly #keysByOwner = { service: new KeyIndex(), import: new KeyIndex(), attached: new KeyIndex() };
  readonly #platformServices = new Counts<string>();

  constructor(slices: Lister<EndpointSliceObject>) {
    this.#slices = slices;
  }

  /** Must be called for each change of a slice. */
  change(next: EndpointSliceObject | undefined, previous: EndpointSliceObject | undefined): void {
    if (previous !== undefined) this.#update("delete", previous);
    if (next !== undefined) this.#update("add", next);
    this.#platformServices.replace(previous && platformServiceOf(previous), next && platformServiceOf(next));
  }

  /** The slices that Kubernetes maintains for a Service. */
  ofService(key: string): readonly EndpointSliceObject[] {
    return this.of("service", key);
  }

  /** Whether a Service has so many slices that one failed node can cause a burst of events. */
  isLarge(key: string): boolean {
    return this.ofService(key).length > MAX_SLICES_OF_SMALL_SERVICE;
  }

  /** Whether a Service has a ready endpoint of its own. */
  hasReadyEndpoint(key: string): boolean {
    return this.ofService(key).some(({ endpoints }) => endpoints.some(({ ready }) => ready));
  }

  /** The slices that Causeway writes for a ServiceImport. */
  ofImport(key: string): readonly EndpointSliceObject[] {
    return this.of("import", key);
  }

  /** Keys of all ServiceImports with slices. */
  imports(): IterableIterator<string> {
    return this.#keysByOwner.import.values();
  }

  /** Keys of all Services to which Causeway has added slices. */
  attached(): IterableIterator<string> {
    return this.#keysByOwner.attached.values();
  }

  /** Keys of the Services that select pods in the namespaces of the platform. */
  platformServices(): IterableIterator<string> {
    return this.#platformServices.values();
  }

  #update(action: "add" | "delete", slice: EndpointSliceObject): void {
    const owner = ownerOf(slice);
    if (owner.kind !== "neither") this.#keysByOwner[owner.kind][action](owner.key, keyOf(slice.meta));
  }

  of(kind: "service" | "import" | "attached", key: string): readonly EndpointSliceObject[] {
    const slices: EndpointSliceObject[] = [];
    for (const sliceKey of this.#keysByOwner[kind].keysOf(key)) {
      const slice = this.#slices.get(sliceKey);
      if (slice !== undefined) slices.push(slice);
    }
    return slices;
  }
}

function platformServiceOf(slice: EndpointSliceObject): readonly string[] {
  if (!isPlatformNamespace(slice.meta.namespace) || !isOfSelectedPods(slice)) return [];
  const owner = ownerOf(slice);
  return owner.kind === "service" ? [owner.key] : [];
}
