import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { sliceNamePrefix, sliceNumber } from "../../resolve/outputs/object-names.ts";
import { planEmptySlice, type SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { isIgnored } from "./endpoint-moves.ts";

/**
 * Clears what Cilium up to 1.17 remembers of slices from which Causeway 0.1 removed the Service label. Cilium keeps the
 * endpoints that such a slice had at that time, under the slice's name (pkg/k8s/service_cache.go, UpdateEndpoints). So once the
 * slice is deleted, an empty slice with the same name and with the label is created, and then deleted too.
 */
export class RelabelledSlices {
  /** The empty slices that are not written yet, by service and name. */
  readonly #pending = new Map<ServiceName, Map<string, SlicePlan>>();

  /**
   * Adds the empty slices whose names are free.
   * @param observed the present slices of the import
   */
  addEmptySlices(
    imported: ImportedService,
    plans: readonly SlicePlan[],
    observed: readonly EndpointSliceObject[],
  ): readonly SlicePlan[] {
    const { service, type } = imported;
    if (type === "Headless") return plans;
    const pending = this.#pending.get(service) ?? new Map<string, SlicePlan>();
    for (const plan of observed.flatMap((slice) => emptySlicesFor(imported, slice)))
      pending.set(plan.name, plan);
    if (pending.size === 0) return plans;
    for (const { meta } of observed) if (!isIgnored(meta.labels)) pending.delete(meta.name);
    if (pending.size === 0) this.forget(service);
    else this.#pending.set(service, pending);
    const taken = new Set([...observed.map(({ meta }) => meta.name), ...plans.map(({ name }) => name)]);
    return [...plans, ...[...pending.values()].filter(({ name }) => !taken.has(name))];
  }

  forget(service: ServiceName): void {
    this.#pending.delete(service);
  }
}

/**
 * Plans the empty slices for a slice that may have lost its label. They include the first slice of each IP family, which may
 * have been deleted without the label.
 */
function emptySlicesFor(
  imported: ImportedService,
  { meta: { name, labels }, addressType }: EndpointSliceObject,
): readonly SlicePlan[] {
  if (!isIgnored(labels) || addressType === "other") return [];
  const { service, clusters, ipFamilies } = imported;
  const source = clusters.find(
    ({ cluster }) => sliceNumber(name, sliceNamePrefix(service, cluster, addressType)) !== undefined,
  );
  if (source === undefined) return [];
  const { cluster } = source;
  return [
    planEmptySlice(imported, cluster, addressType, name),
    ...ipFamilies.map((family) =>
      planEmptySlice(imported, cluster, family, `${sliceNamePrefix(service, cluster, family)}0`),
    ),
  ];
}
