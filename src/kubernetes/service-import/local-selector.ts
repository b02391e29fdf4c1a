import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { HEADLESS_LABEL, OWN_ENDPOINTS_LABEL } from "../../model/well-known-labels.ts";
import type { LocalTarget } from "../../resolve/slices/desired-import-and-service.ts";
import { isRead, Pauses } from "../endpoint-slice/endpoint-moves.ts";
import { sourceOf } from "../endpoint-slice/write-slices.ts";
import { isBuiltIn } from "../informer/slice-owner.ts";
import { ENDPOINT_SLICES, ENDPOINTS, keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { hasSelector } from "./derived-object.ts";
import { derivedKey } from "./derived-service.ts";

/**
 * Gives the derived Service (the Service that Causeway creates for an import) the selector of the exported Service, if a
 * FailoverPolicy prefers this cluster. Kubernetes then writes the EndpointSlices of the local pods, so failover to other clusters
 * works even while no daemon runs. These slices are called "built-in". Those that Causeway writes are called "imported".
 */
export class LocalSelector {
  readonly #context: ControllerContext;
  readonly #pauses: Pauses;

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#pauses = new Pauses(context.clock, queue);
  }

  /** The selector and target ports for the derived Service; undefined if it shall have no selector. */
  targetOf({ failover, service }: ImportedService): LocalTarget | undefined {
    return failover?.keepsOwn === true ? this.#context.informers.services.get(service)?.target : undefined;
  }

  /**
   * Whether the slices that Kubernetes maintains for the derived Service have this cluster's endpoints. If so, kube-proxy can
   * ignore the slices that Causeway writes for the same endpoints.
   */
  hasBuiltInSlices(imported: ImportedService): boolean {
    const { sliceIndex } = this.#context.informers;
    const builtIn = sliceIndex.ofService(derivedKey(imported.service)).filter(isBuiltIn);
    if (builtIn.length === 0) return false;
    // HEADLESS_LABEL means that kube-proxy already ignores the imported slices. Keep it so, even if the built-in slices do not
    // have a new pod yet.
    const own = this.#importedSlices(imported.service);
    return own.some(({ meta }) => HEADLESS_LABEL in meta.labels) || isCovered(imported, builtIn);
  }

  /** Value of {@link OWN_ENDPOINTS_LABEL} on the derived Service; undefined while kube-proxy reads the imported slices. */
  labelOf(service: ServiceName): string | undefined {
    const own = this.#importedSlices(service);
    if (own.length === 0 || own.some(({ meta }) => isRead(meta.labels))) return undefined;
    const before = this.#context.informers.services.get(derivedKey(service))?.meta.labels[
      OWN_ENDPOINTS_LABEL
    ];
    if (before === "kubernetes") return before;
    if (before === undefined) this.#pauses.forget(service);
    return before === "moving" && this.#pauses.isOver(service) ? "kubernetes" : "moving";
  }

  /**
   * Returns the slices that Kubernetes wrote for the derived Service. Empty if the Service belongs to another controller: its
   * endpoints may have been written by hand.
   */
  builtInSlices(service: ServiceName): readonly EndpointSliceObject[] {
    const { services, sliceIndex } = this.#context.informers;
    const key = derivedKey(service);
    return services.get(key)?.isManaged === true ? sliceIndex.ofService(key).filter(isBuiltIn) : [];
  }

  /**
   * Deletes the Endpoints and EndpointSlices that Kubernetes wrote while the derived Service had a selector. Kubernetes keeps
   * these objects when the selector is removed, and part of the traffic would go to outdated endpoints.
   */
  async removeBuiltInSlices(
    service: ServiceName,
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<void> {
    const { informers, writer } = this.#context;
    const key = derivedKey(service);
    const derived = informers.services.get(key);
    // While the Service has a selector, Kubernetes would write the slices again. Removing the selector triggers a new reconcile.
    if (derived === undefined || hasSelector(derived)) return;
    const left = this.builtInSlices(service).filter(({ meta }) => !meta.deleting);
    if (left.length === 0) return;
    // Delete the Endpoints object first: the built-in controller would create new slices from it.
    outcome.addUnlessGone(`Endpoints ${key}`, await writer.remove(ENDPOINTS, key, undefined, signal));
    for (const { meta } of left) {
      const sliceKey = keyOf(meta);
      outcome.addUnlessGone(
        `EndpointSlice ${sliceKey}`,
        await writer.remove(ENDPOINT_SLICES, sliceKey, meta, signal),
      );
    }
  }

  forget(service: ServiceName): void {
    this.#pauses.forget(service);
  }

  /** The imported slices that hold the endpoints of this cluster. */
  #importedSlices(service: ServiceName): readonly EndpointSliceObject[] {
    const { cluster, informers } = this.#context;
    return informers.sliceIndex.ofImport(service).filter((slice) => sourceOf(slice) === cluster);
  }
}

/** Whether the slices of Kubernetes have every ready endpoint of this cluster. */
function isCovered({ clusters }: ImportedService, builtIn: readonly EndpointSliceObject[]): boolean {
  // Compare the number of endpoints for each address: pods in the host network of one node share an address.
  const counts = new Map<string, number>();
  for (const { endpoints } of builtIn)
    for (const { address } of endpoints) counts.set(address, (counts.get(address) ?? 0) + 1);
  const own = clusters.find((cluster) => cluster.own)?.endpoints ?? [];
  return own.every(({ endpoint: { ready, address } }) => {
    if (!ready) return true;
    const count = counts.get(address) ?? 0;
    counts.set(address, count - 1);
    return count > 0;
  });
}
