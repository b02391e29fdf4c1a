import { hasPolicy } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { primaryOf } from "../../model/term.ts";
import { NO_SELECTOR_ANNOTATION, OWN_ENDPOINTS_LABEL } from "../../model/well-known-labels.ts";
import type { DesiredService } from "../../resolve/outputs/desired-import-and-service.ts";
import { isIgnored, isRead, Pauses } from "../endpoint-slice/endpoint-moves.ts";
import { removeSlice } from "../endpoint-slice/remove-slice.ts";
import type { ReturningEndpoints } from "../endpoint-slice/returning-endpoints.ts";
import { sourceOf } from "../endpoint-slice/write-slices.ts";
import { isBuiltIn } from "../informer/slice-owner.ts";
import { ENDPOINT_SLICES, ENDPOINTS, keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { hasSelector } from "./derived-object.ts";
import { derivedKey } from "./derived-service.ts";
import { compareWithExport, exportsSelectedPods, whyNoSelector } from "./selected-pods.ts";

/**
 * How long an endpoint may differ between the export and the built-in slices. Kubernetes updates the slices of the exported
 * Service and of the derived Service one after the other, so each change of a pod causes a short difference.
 */
const DIFFERENCE_MS = 10_000;
/** After a longer difference, the derived Service has no selector for this time. */
const SUSPENDED_MS = 300_000;
const SUSPENDED_REASON = "The EndpointSlices that Kubernetes wrote for the selector differed from the export";
const NO_SELECTOR_REASON = "The exported Service has no selector";
const POLICY_REASON =
  "The policy does not always use all ready pods of this cluster, for example because of minReady, a weight, a drain or a hold";
const PRIMARY_REASON = "The service has a primary, and a promotion must not wait for a write of this Service";
const DELETED_REASON = "Kubernetes creates no EndpointSlices for a deleted Service";
const USES_ALL_REASON =
  "With publishNotReadyAddresses, OVN-Kubernetes would also use reserves and failed clusters";

/**
 * Gives the derived Service (the Service that Causeway creates for an import) the selector of the exported Service, if a
 * FailoverPolicy prefers this cluster. Kubernetes then writes the EndpointSlices of the local pods, so failover to other clusters
 * works even while no daemon runs. These slices are called "built-in". Those that Causeway writes are called "imported".
 *
 * The selector is used only while the built-in slices have the same endpoints as this cluster's export.
 */
export class LocalSelector {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #returning: ReturningEndpoints;
  readonly #pauses: Pauses;
  /** Since when each endpoint differs between the export and the built-in slices (monotonic). */
  readonly #differingSinceMs = new Map<ServiceName, ReadonlyMap<string, number>>();
  readonly #suspendedUntilMs = new Map<ServiceName, number>();

  constructor(context: ControllerContext, returning: ReturningEndpoints, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#returning = returning;
    this.#pauses = new Pauses(context.clock, queue);
  }

  /** Adds the selector and target ports to the derived Service, or else the reason why it cannot have them. */
  apply(desired: DesiredService, imported: ImportedService): DesiredService {
    const { service, failover } = imported;
    const { services, sliceIndex } = this.#context.informers;
    const exported = services.get(service);
    const target = failover?.keepsOwn === true ? exported?.target : undefined;
    if (target === undefined) {
      this.forget(service);
      if (exported === undefined || !isOwnInFirstTier(imported)) return desired;
      if (primaryOf(imported.terms?.followed) !== undefined) return withReason(desired, PRIMARY_REASON);
      return withReason(desired, exported.target === undefined ? NO_SELECTOR_REASON : POLICY_REASON);
    }
    const derived = services.get(derivedKey(service));
    const isInUse = derived !== undefined && hasSelector(derived);
    if (isInUse) this.#trackDifferences(imported);
    else this.#differingSinceMs.delete(service);
    const slices = sliceIndex.ofService(service);
    const usesAll =
      target.publishNotReadyAddresses && this.#context.local.dataPlane.name === "ovn-kubernetes";
    const reason =
      (usesAll ? USES_ALL_REASON : undefined) ??
      (derived?.meta.deleting ? DELETED_REASON : undefined) ??
      whyNoSelector(imported, slices) ??
      (this.#isSuspended(service) ? SUSPENDED_REASON : undefined);
    if (reason !== undefined) return withReason(desired, reason);
    if (!isInUse && !this.#mayBegin(imported, slices)) return desired;
    const label = this.#labelOf(service);
    const labels = label === undefined ? desired.labels : { ...desired.labels, [OWN_ENDPOINTS_LABEL]: label };
    return { ...desired, labels, target };
  }

  /**
   * Whether the slices that Kubernetes maintains for the derived Service have this cluster's endpoints. If so, kube-proxy can
   * ignore the slices that Causeway writes for the same endpoints.
   */
  hasBuiltInSlices(imported: ImportedService): boolean {
    const builtIn = this.builtInSlices(imported.service);
    if (builtIn.length === 0) return false;
    // A short difference changes nothing, and after a longer one `apply` removes the selector.
    return (
      this.#areImportedIgnored(imported.service) || compareWithExport(imported, builtIn).missing.size === 0
    );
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
    const left = this.builtInSlices(service).filter(({ meta }) =>
      writer.cacheHasOwnWrites(ENDPOINT_SLICES, keyOf(meta), meta),
    );
    if (left.length === 0) return;
    // Delete the Endpoints object first: the built-in controller would create new slices from it.
    outcome.addUnlessGone(`Endpoints ${key}`, await writer.remove(ENDPOINTS, key, undefined, signal));
    for (const slice of left) await removeSlice(slice, writer, outcome, signal);
  }

  forget(service: ServiceName): void {
    this.#pauses.forget(service);
    this.#differingSinceMs.delete(service);
    this.#suspendedUntilMs.delete(service);
  }

  /** @param slices the EndpointSlices of the exported Service */
  #mayBegin(imported: ImportedService, slices: readonly EndpointSliceObject[]): boolean {
    // Built-in slices would list a returning endpoint while it has to be absent from all slices.
    const isReturning = this.#returning.isReturning(imported, this.#importedSlices(imported.service));
    return !isReturning && exportsSelectedPods(imported, slices);
  }

  /** Suspends the selector if kube-proxy has read a wrong endpoint, or lacked an exported one, for {@link DIFFERENCE_MS}. */
  #trackDifferences(imported: ImportedService): void {
    const { service } = imported;
    const nowMs = this.#context.clock.now();
    const { missing, extra } = compareWithExport(imported, this.builtInSlices(service));
    const wrong = this.#areImportedIgnored(service) ? extra.union(missing) : extra;
    const before = this.#differingSinceMs.get(service);
    this.#differingSinceMs.delete(service);
    if (wrong.size === 0) return;
    const sinceMs = new Map(Array.from(wrong, (key) => [key, before?.get(key) ?? nowMs]));
    this.#differingSinceMs.set(service, sinceMs);
    const leftMs = sinceMs.values().reduce((a, b) => Math.min(a, b)) + DIFFERENCE_MS - nowMs;
    if (leftMs > 0) this.#queue.add(service, { afterMs: leftMs });
    else this.#suspendedUntilMs.set(service, nowMs + SUSPENDED_MS);
  }

  /** Whether the selector is suspended. If so, requeues the service for when that ends. */
  #isSuspended(service: ServiceName): boolean {
    const nowMs = this.#context.clock.now();
    const leftMs = (this.#suspendedUntilMs.get(service) ?? nowMs) - nowMs;
    if (leftMs > 0) this.#queue.add(service, { afterMs: leftMs });
    else this.#suspendedUntilMs.delete(service);
    return leftMs > 0;
  }

  /** Value of {@link OWN_ENDPOINTS_LABEL} on the derived Service; undefined while kube-proxy reads the imported slices. */
  #labelOf(service: ServiceName): string | undefined {
    const isAnyRead = this.#importedSlices(service).some(({ meta }) => isRead(meta.labels));
    if (isAnyRead || this.builtInSlices(service).length === 0) return undefined;
    const before = this.#context.informers.services.get(derivedKey(service))?.meta.labels[
      OWN_ENDPOINTS_LABEL
    ];
    if (before === "kubernetes") return before;
    if (before === undefined) this.#pauses.forget(service);
    return before === "moving" && this.#pauses.isOver(service) ? "kubernetes" : "moving";
  }

  /** Whether kube-proxy reads this cluster's endpoints only from the built-in slices. */
  #areImportedIgnored(service: ServiceName): boolean {
    const own = this.#importedSlices(service);
    return own.length > 0 && own.every(({ meta }) => isIgnored(meta.labels));
  }

  /** The imported slices that hold the endpoints of this cluster. */
  #importedSlices(service: ServiceName): readonly EndpointSliceObject[] {
    const { cluster, informers } = this.#context;
    return informers.sliceIndex.ofImport(service).filter((slice) => sourceOf(slice) === cluster);
  }
}

function withReason(desired: DesiredService, reason: string): DesiredService {
  return { ...desired, annotations: { ...desired.annotations, [NO_SELECTOR_ANNOTATION]: reason } };
}

/** Whether a policy applies, and ranks no exporting cluster above this one. */
function isOwnInFirstTier({ failover, clusters }: ImportedService): boolean {
  const own = clusters.find((each) => each.own)?.policyTier;
  if (own === undefined || !hasPolicy(failover)) return false;
  return clusters.every(({ policyTier }) => policyTier === undefined || policyTier.index >= own.index);
}
