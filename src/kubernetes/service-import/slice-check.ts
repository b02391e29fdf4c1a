import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { SERVICE_NAME_LABEL } from "../../model/well-known-labels.ts";
import { inSlices } from "../../runtime/event-loop.ts";
import { KeyIndex } from "../informer/key-index.ts";
import type { ClusterWarning } from "../informer/other-controllers.ts";
import { ownerOf } from "../informer/slice-owner.ts";
import { keyOf, objectKey } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";
import { derivedKey, importOf, isDerivedName } from "./derived-service.ts";
import { findDifferences } from "./slice-differences.ts";

const TICK_MS = 1_000;
/** Delay of a comparison after a change, and interval of comparisons while there is a difference that is not reported yet. */
const DELAY_MS = 4_000;
/** A difference is reported once it has lasted this long. Writes and watches cause shorter ones with every change. */
const LASTING_MS = 8_000;
/** The queue has a backlog if a key has waited this long. */
const BACKLOG_MS = 1_000;
/** Maximum number of differences of one service that are tracked. */
const MAX_DIFFERENCES = 100;

interface Finding {
  /** Monotonic time at which each difference was first seen. */
  readonly sinceMs: ReadonlyMap<string, number>;
  readonly warning: ClusterWarning | undefined;
}

/**
 * Checks that the backends which a data plane reads for each ClusterSet IP are those of the plan: see deploy/manual/checks.md.
 * A service is compared only after a change of its plan or its objects. Only the leader checks, because only it knows which plan
 * should have been written by now.
 */
export class SliceCheck implements Disposable {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  /** Slices with the label of a derived Service that `SliceIndex` omits, such as those of other multi-cluster controllers. */
  readonly #otherSlices = new KeyIndex();
  /** The services to compare, in the order of their times. */
  readonly #due = new Map<ServiceName, { readonly atMs: number; imported: ImportedService }>();
  readonly #findings = new Map<ServiceName, Finding>();
  #timer: Disposable | undefined;
  #successCount = 0;
  #isClosed = false;

  /** @param queue the queue of the controller that writes the imports */
  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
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
    if (imported !== undefined && imported.ips.length > 0) {
      this.#schedule(imported);
    } else {
      this.#due.delete(service);
      this.#findings.delete(service);
    }
  }

  warnings(): readonly ClusterWarning[] {
    if (!this.#context.isLeader()) return [];
    return [...this.#findings.values()].flatMap(({ warning }) => warning ?? []);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #index(slice: EndpointSliceObject, action: "add" | "delete"): void {
    const parent = parentOf(slice);
    if (!isDerivedName(parent) || ownerOf(slice).kind !== "neither") return;
    this.#otherSlices[action](parent, keyOf(slice.meta));
    const service = importOf(this.#context.informers.services.get(parent));
    if (service !== undefined) this.#queue.add(service);
  }

  #schedule(imported: ImportedService): void {
    const atMs = this.#context.clock.now() + DELAY_MS;
    this.#due.getOrInsert(imported.service, { atMs, imported }).imported = imported;
    this.#startTimer();
  }

  #startTimer(): void {
    if (this.#isClosed || this.#due.size === 0) return;
    this.#timer ??= this.#context.clock.setTimer(TICK_MS, () => void this.#tick());
  }

  async #tick(): Promise<void> {
    if (!this.#isCatchingUp()) await inSlices((untilMs) => this.#compareDue(untilMs));
    this.#timer = undefined;
    this.#startTimer();
  }

  /** Whether the controller is working off a backlog, as in a large failover. A check would delay it, and find only its delay. */
  #isCatchingUp(): boolean {
    const { runs, retries, refusals } = this.#queue.stats;
    const before = this.#successCount;
    this.#successCount = runs - retries - refusals;
    return this.#successCount > before && this.#queue.oldestAgeMs >= BACKLOG_MS;
  }

  /** @returns whether more services are due */
  #compareDue(untilMs: number): boolean {
    for (const [service, { atMs, imported }] of this.#due) {
      if (atMs > this.#context.clock.now()) return false;
      this.#due.delete(service);
      this.#compare(imported);
      if (performance.now() >= untilMs) return true;
    }
    return false;
  }

  #compare(imported: ImportedService): void {
    const { informers, clock } = this.#context;
    const { service } = imported;
    const key = derivedKey(service);
    const derived = informers.services.get(key);
    const slices = [
      ...informers.sliceIndex.ofImport(service).filter((slice) => parentOf(slice) === key),
      ...informers.sliceIndex.ofService(key),
      ...Array.from(this.#otherSlices.keysOf(key)).flatMap((each) => informers.slices.get(each) ?? []),
    ];
    const differences = [...(derived === undefined ? [] : findDifferences(imported, derived, slices))]
      .sort(([, a], [, b]) => Number(b.isHarmful) - Number(a.isHarmful))
      .slice(0, MAX_DIFFERENCES);
    if (differences.length === 0) {
      this.#findings.delete(service);
      return;
    }
    const nowMs = clock.now();
    const before = this.#findings.get(service)?.sinceMs;
    const sinceMs = new Map(differences.map(([each]) => [each, before?.get(each) ?? nowMs]));
    const lasting = differences.filter(([each]) => nowMs - sinceMs.get(each)! >= LASTING_MS);
    const first = lasting[0]?.[1];
    const warning: ClusterWarning | undefined = first && {
      reason: first.isHarmful ? "WrongEndpoints" : "EndpointsMissing",
      object: service,
      message: `The objects in Kubernetes differ from the plan: ${first.message}. Look for another controller or an admission webhook that changes or refuses them`,
    };
    this.#findings.set(service, { sinceMs, warning });
    if (lasting.length < differences.length) this.#schedule(imported);
  }
}

/** Key of the Service for which data planes read a slice. */
function parentOf({ meta }: EndpointSliceObject): string {
  return objectKey(meta.namespace, meta.labels[SERVICE_NAME_LABEL] ?? "");
}
