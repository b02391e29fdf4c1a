import type { Informers } from "../informer/informers.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import type { EndpointSliceObject } from "../objects/types.ts";

/**
 * The pods of this daemon, as the Service of the replicas has last listed them. An empty list is ignored, because this replica is
 * running: the Service or its slices have been deleted, for example. Without the pods' addresses, this daemon would forget the ranges of
 * Calico and Cilium, and its peers would conclude that its check is off. Both would end the refusal of overlapping endpoints.
 */
export class ReplicaPods {
  onChange: () => void = () => {};
  #slices: readonly EndpointSliceObject[] = [];

  /** @param service `<namespace>/<name>` of the Service of the replicas */
  constructor({ slices, sliceIndex }: Pick<Informers, "slices" | "sliceIndex">, service = "") {
    slices.onChange((_key, next, previous) => {
      const owner = ownerOf((next ?? previous)!);
      if (owner.kind !== "service" || owner.key !== service) return;
      const listed = sliceIndex.ofService(service);
      if (listed.every(({ endpoints }) => endpoints.length === 0)) return;
      this.#slices = listed;
      this.onChange();
    });
  }

  get slices(): readonly EndpointSliceObject[] {
    return this.#slices;
  }
}
