import { isServiceName, namespaceOf, type ServiceName } from "../../model/names.ts";
import { IMPORT_ANNOTATION, UNUSED_SINCE_ANNOTATION } from "../../model/well-known-labels.ts";
import type { DesiredService } from "../../resolve/outputs/desired-import-and-service.ts";
import { derivedServiceName } from "../../resolve/outputs/object-names.ts";
import { timeMs } from "../../text/json.ts";
import { isCopiedService } from "../objects/copies.ts";
import { decodeService } from "../objects/decode.ts";
import { keyOf, SERVICES } from "../objects/resources.ts";
import type { ServiceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { NameWaiters } from "../reconcile/name-waiters.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import type { WriteResult } from "../reconcile/write-result.ts";
import type { ClusterSetIps } from "./clusterset-ip-lookup.ts";
import {
  type DerivedOptions,
  derivedObject,
  isDerivedAsDesired,
  refusedDistributionOf,
  unusedObject,
} from "./derived-object.ts";

/**
 * - `ready`: the Service exists.
 * - `foreign`: a Service of another controller has the name.
 * - `missing`: the write was refused, or has to be repeated; see the outcome.
 */
type DerivedResult =
  | { readonly kind: "ready"; readonly derived: ServiceObject }
  | { readonly kind: "foreign" }
  | { readonly kind: "missing" };

/** Grace period before an unused ClusterIP is released, so that cached DNS answers expire first. */
const UNUSED_MS = 60_000;
/** Maximum time during which the former addresses of a deleted Service are requested again. */
const REALLOCATE_MS = 5_000;
/**
 * Delay before each of these requests. The API server releases the two addresses of a dual-stack Service one after the other. A
 * request that comes too early fails, and leaves the first address allocated for minutes (kubernetes
 * pkg/registry/core/service/ipallocator).
 */
const REALLOCATE_RETRY_MS = 250;

export function derivedKey(service: ServiceName): string {
  return `${namespaceOf(service)}/${derivedServiceName(service)}`;
}

export function isDerivedName(key: string): boolean {
  return key.slice(key.indexOf("/") + 1).startsWith("derived-");
}

/** Returns the imported service that a derived Service belongs to. Its annotation counts only if it fits its namespace and name. */
export function importOf(derived: ServiceObject | undefined): ServiceName | undefined {
  if (!derived?.isManaged) return undefined;
  const service = derived.meta.annotations[IMPORT_ANNOTATION] ?? "";
  return isServiceName(service) && derivedKey(service) === keyOf(derived.meta) ? service : undefined;
}

/** Writes the derived Services. Each import of type ClusterSetIP has one: its ClusterIPs are the addresses of the import. */
export class DerivedServices {
  readonly #context: ControllerContext;
  readonly #clusterSetIps: ClusterSetIps;
  readonly #queue: WorkQueue;
  readonly #waiters: NameWaiters;
  /** When each service began to wait for the release of its former addresses (monotonic). */
  readonly #requestedSinceMs = new Map<ServiceName, number>();

  constructor(context: ControllerContext, clusterSetIps: ClusterSetIps, queue: WorkQueue) {
    this.#context = context;
    this.#clusterSetIps = clusterSetIps;
    this.#queue = queue;
    this.#waiters = new NameWaiters(context.informers.services, queue);
  }

  /** @param formerIps the addresses that clients know: requested again if the Service is missing */
  async ensure(
    service: ServiceName,
    desired: DesiredService,
    formerIps: readonly string[],
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<DerivedResult> {
    const { informers, writer, clock } = this.#context;
    const key = `${desired.namespace}/${desired.name}`;
    const observed = informers.services.get(key);
    if (observed?.isManaged === false) this.#waiters.add(key, service);
    if (observed !== undefined && !isOurs(observed, formerIps)) return { kind: "foreign" };
    if (!writer.cacheHasOwnWrites(SERVICES, key, observed?.meta)) {
      outcome.retryStale(`Service ${key}`);
      return { kind: "missing" };
    }
    if (observed?.meta.deleting) return { kind: "missing" };
    const refusedDistribution = refusedDistributionOf(observed);
    const options = {
      clusterIps: formerIps,
      ...(refusedDistribution === undefined ? {} : { refusedDistribution }),
    };
    if (
      observed &&
      isDerivedAsDesired(observed, desired, options) &&
      writer.generated.isAppliedTo(observed.meta)
    )
      return { kind: "ready", derived: observed };
    if (observed === undefined && formerIps.length > 0 && !this.#requestedSinceMs.has(service)) {
      this.#requestedSinceMs.set(service, clock.now());
      outcome.retry(
        `Waiting until the addresses of the deleted Service ${key} are released`,
        REALLOCATE_RETRY_MS,
      );
      return { kind: "missing" };
    }
    const result = await this.#writeAccepted(service, desired, observed, formerIps, outcome, signal);
    const written = result && this.#decode(outcome.add(`Service ${key}`, result));
    if (written === undefined) {
      // An existing Service stays usable in its former state.
      return observed === undefined ? { kind: "missing" } : { kind: "ready", derived: observed };
    }
    this.#clusterSetIps.wrote(service, written);
    return { kind: "ready", derived: written };
  }

  /**
   * Marks a derived Service as unused, and deletes it after the grace period.
   * @param keepsAddress whether to keep the derived Service, because the exported service may be imported again
   */
  async retire(
    service: ServiceName,
    keepsAddress: boolean,
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<void> {
    this.#requestedSinceMs.delete(service);
    const { informers, writer, clock } = this.#context;
    const key = derivedKey(service);
    const observed = informers.services.get(key);
    if (observed === undefined || !observed.isManaged || observed.meta.deleting) return;
    const sinceMs = timeMs(observed.meta.annotations[UNUSED_SINCE_ANNOTATION]);
    const nowMs = clock.wall();
    // A time in the future was written before the clock was set back: write it again.
    if (sinceMs === undefined || sinceMs > nowMs) {
      const object = unusedObject(observed, new Date(nowMs).toISOString());
      const result = await writer.replace(SERVICES, object, observed.meta, signal);
      if (result.kind === "gone") return;
      outcome.add(`Service ${key}`, result);
      this.#queue.add(service, { afterMs: UNUSED_MS });
      return;
    }
    const leftMs = sinceMs + UNUSED_MS - nowMs;
    if (leftMs > 0 || keepsAddress) {
      this.#queue.add(service, { afterMs: leftMs > 0 ? leftMs : UNUSED_MS });
      return;
    }
    outcome.addUnlessGone(`Service ${key}`, await writer.remove(SERVICES, key, observed.meta, signal));
  }

  /** Deletes the Service with this key if it is the copy of a derived Service. DNS has never returned its address. */
  async removeCopy(key: string, outcome: ReconcileOutcome, signal: AbortSignal): Promise<void> {
    const { informers, writer } = this.#context;
    const found = informers.services.get(key);
    if (!isCopiedService(found) || found.meta.deleting) return;
    outcome.addUnlessGone(`Service ${key}`, await writer.remove(SERVICES, key, found.meta, signal));
  }

  /** Writes a Service. Fields that the API server refuses are left out if the Service works without them. */
  async #writeAccepted(
    service: ServiceName,
    desired: DesiredService,
    observed: ServiceObject | undefined,
    clusterIps: readonly string[],
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<WriteResult | undefined> {
    const { trafficDistribution } = desired;
    let options: DerivedOptions = { clusterIps };
    let before = observed;
    for (;;) {
      const object = derivedObject(desired, before, options);
      const result = await this.#context.writer.save(SERVICES, object, before?.meta, signal);
      const isRequested = trafficDistribution !== undefined && options.refusedDistribution === undefined;
      if (result.kind !== "refused") {
        this.#requestedSinceMs.delete(service);
        const written = result.kind === "written" ? this.#decode(result.object) : undefined;
        if (!isRequested || written === undefined || written.spec?.trafficDistribution !== undefined)
          return result;
        // Kubernetes 1.30 drops the field without an error. Record this in the annotation, so that the next run does not retry.
        before = written;
        options = { ...options, refusedDistribution: trafficDistribution };
      } else if (isRequested && namesField(result, "spec.trafficDistribution")) {
        options = { ...options, refusedDistribution: trafficDistribution };
      } else if (namesField(result, "spec.clusterIP") && (options.clusterIps?.length ?? 0) > 0) {
        if (this.#mayBeReleased(service, clusterIps)) {
          outcome.retry(`Service ${desired.name}: ${result.message}`, REALLOCATE_RETRY_MS);
          return undefined;
        }
        options = { ...options, clusterIps: [] };
      } else return result;
    }
  }

  /** Whether to keep waiting for the former addresses. False if another Service has one of them, or after `REALLOCATE_MS`. */
  #mayBeReleased(service: ServiceName, clusterIps: readonly string[]): boolean {
    const { informers, clock } = this.#context;
    for (const other of informers.services.values())
      if (other.clusterIps.some((ip) => clusterIps.includes(ip))) return false;
    const sinceMs = this.#requestedSinceMs.get(service) ?? clock.now();
    this.#requestedSinceMs.set(service, sinceMs);
    return clock.now() - sinceMs < REALLOCATE_MS;
  }

  #decode(object: unknown): ServiceObject | undefined {
    return decodeService(object, this.#context.informers.intern);
  }
}

function namesField(result: Extract<WriteResult, { kind: "refused" }>, field: string): boolean {
  return result.fields.some((path) => path.startsWith(field));
}

/** Whether Causeway wrote a Service: it has Causeway's label or, if the label was removed, the IPs of the ServiceImport. */
export function isOurs({ isManaged, clusterIps }: ServiceObject, importIps: readonly string[]): boolean {
  return isManaged || (importIps.length > 0 && importIps.every((ip) => clusterIps.includes(ip)));
}
