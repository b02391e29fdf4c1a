import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { SERVICE_NAME_LABEL } from "../../model/well-known-labels.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { KeyIndex } from "../../runtime/key-index.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import { keyOf, objectKey } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { derivedKey, importOf, isDerivedName } from "./derived-service.ts";
import { LastingDifferences } from "./lasting-differences.ts";
import { type Difference, findDifferences } from "./slice-differences.ts";

/**
 * Checks that the backends which a data plane reads for each ClusterSet IP are those of the plan: see ../README.md.
 * A service is compared only after a change of its plan or its objects.
 */
export class SliceCheck implements Disposable {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  /** Slices with the label of a derived Service that `SliceIndex` omits, such as those of other multi-cluster controllers. */
  readonly #otherSlices = new KeyIndex();
  readonly #differences: LastingDifferences;

  /** @param queue the queue of the controller that writes the imports */
  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#differences = new LastingDifferences(context, queue);
    const { slices } = context.informers;
    for (const slice of slices.values()) this.#index(slice, "add");
    slices.onChange((_key, next, previous) => {
      if (previous !== undefined) this.#index(previous, "delete");
      if (next !== undefined) this.#index(next, "add");
    });
  }

  /** Must be called before the controller writes the objects of a service. */
  reconciling(service: ServiceName): void {
    const imported = this.#context.isLeader() ? this.#context.resolver.table.get(service) : undefined;
    if (imported === undefined || imported.ips.length === 0) this.#differences.forget(service);
    else this.#differences.schedule(service, () => this.#compare(imported));
  }

  /** Whether the objects of an import send no traffic to a wrong place now. */
  isApplied(imported: ImportedService): boolean {
    return !this.#compare(imported)
      .values()
      .some(({ isHarmful }) => isHarmful);
  }

  /** Whether the objects of an import have all its endpoints, and no others. */
  isWritten(imported: ImportedService): boolean {
    return this.#compare(imported).size === 0;
  }

  warnings(): readonly ClusterWarning[] {
    return this.#differences.warnings();
  }

  [Symbol.dispose](): void {
    this.#differences[Symbol.dispose]();
  }

  #index(slice: EndpointSliceObject, action: "add" | "delete"): void {
    const parent = parentOf(slice);
    if (!isDerivedName(parent) || ownerOf(slice).kind !== "neither") return;
    this.#otherSlices[action](parent, keyOf(slice.meta));
    const service = importOf(this.#context.informers.services.get(parent));
    if (service !== undefined) this.#queue.add(service);
  }

  #compare(imported: ImportedService): ReadonlyMap<string, Difference> {
    const { informers } = this.#context;
    const { service } = imported;
    const key = derivedKey(service);
    const derived = informers.services.get(key);
    const slices = [
      ...informers.sliceIndex.ofImport(service).filter((slice) => parentOf(slice) === key),
      ...informers.sliceIndex.ofService(key),
      ...Array.from(this.#otherSlices.keysOf(key)).flatMap((each) => informers.slices.get(each) ?? []),
    ];
    return derived === undefined ? new Map() : findDifferences(imported, derived, slices);
  }
}

/** Key of the Service for which data planes read a slice. */
function parentOf({ meta }: EndpointSliceObject): string {
  return objectKey(meta.namespace, meta.labels[SERVICE_NAME_LABEL] ?? "");
}
