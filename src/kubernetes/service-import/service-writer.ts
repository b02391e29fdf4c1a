import type { ServiceName } from "../../model/names.ts";
import { decodeService } from "../objects/decode.ts";
import { SERVICES } from "../objects/resources.ts";
import type { ServiceObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WriteResult } from "../reconcile/write-result.ts";
import { type AdmissionDefaults, findDefaults } from "./admission-defaults.ts";
import type { ClusterSetIps } from "./clusterset-ip-lookup.ts";
import {
  type DerivedOptions,
  derivedObject,
  derivedSpec,
  isDerivedAsDesired,
  isOurs,
  refusedDistributionOf,
  unusedObject,
  unusedSinceMs,
} from "./derived-object.ts";
import type { ServiceFamilies } from "./service-families.ts";
import type { ServiceRecords } from "./service-records.ts";
import type { ServiceGoal, UsedGoal } from "./service-view.ts";

/** One attempt to reach a goal. */
interface Attempt<Goal = ServiceGoal> {
  readonly key: string;
  readonly service: ServiceName;
  readonly goal: Goal;
  readonly outcome: ReconcileOutcome;
  readonly signal: AbortSignal;
}

/** Maximum time during which the former addresses of a deleted or edited Service are requested again. */
const REALLOCATE_MS = 5_000;
/**
 * Delay before each of these requests. The API server releases the two addresses of a dual-stack Service one after the other. A
 * request that comes too early fails, and leaves the first address allocated for minutes (kubernetes
 * pkg/registry/core/service/ipallocator).
 */
const REALLOCATE_RETRY_MS = 250;

/** Sends the requests that take a derived Service from its confirmed state to a {@link ServiceGoal}. */
export class ServiceWriter {
  readonly #context: ControllerContext;
  readonly #records: ServiceRecords;
  readonly #clusterSetIps: ClusterSetIps;
  readonly #families: ServiceFamilies;
  readonly #defaults = new Map<ServiceName, AdmissionDefaults>();
  /** When each service began to wait for the release of its former addresses (monotonic). */
  readonly #requestedSinceMs = new Map<ServiceName, number>();

  constructor(context: ControllerContext, clusterSetIps: ClusterSetIps, families: ServiceFamilies) {
    this.#families = families;
    this.#records = clusterSetIps.records;
    this.#context = context;
    this.#clusterSetIps = clusterSetIps;
  }

  /** False if the goal is reached, or if the Service belongs to another controller. */
  needsWrite(observed: ServiceObject | undefined, service: ServiceName, goal: ServiceGoal): boolean {
    const { writer, clock } = this.#context;
    if (observed === undefined) return goal.kind === "used";
    const { meta, isManaged } = observed;
    if (goal.kind === "deleted") return isManaged && meta.uid === goal.uid && !meta.deleting;
    if (goal.kind === "unused") return isManaged && unusedSinceMs(observed, clock.wall()) === undefined;
    const clusterIps = this.#clusterSetIps.former(service);
    if (!isOurs(observed, clusterIps)) return false;
    const options = {
      clusterIps,
      refusedDistribution: refusedDistributionOf(observed),
      addedFamily: goal.addedFamily,
      defaults: this.#defaults.get(service),
    };
    return !isDerivedAsDesired(observed, goal.desired, options) || !writer.generated.isAppliedTo(meta);
  }

  async write(attempt: Attempt, observed: ServiceObject | undefined): Promise<void> {
    const { key, service, goal, outcome, signal } = attempt;
    if (!this.needsWrite(observed, service, goal)) return;
    if (goal.kind === "used") return this.#save({ ...attempt, goal }, observed);
    const { writer, clock } = this.#context;
    const now = new Date(clock.wall()).toISOString();
    const request =
      goal.kind === "deleted"
        ? writer.remove(SERVICES, key, observed!.meta, signal)
        : writer.replace(SERVICES, unusedObject(observed!, now), observed!.meta, signal);
    outcome.addUnlessGone(`Service ${key}`, await this.#track(attempt, observed, request));
  }

  forget(service: ServiceName): void {
    this.#families.forget(service);
    this.#defaults.delete(service);
    this.endWaitForAddresses(service);
  }

  /** Must be called if a Service needs no write, so that its next loss of an address gets the whole waiting time. */
  endWaitForAddresses(service: ServiceName): void {
    this.#requestedSinceMs.delete(service);
  }

  /** Records a request as in flight, and then its result. */
  async #track(
    { key, goal }: Attempt,
    replaced: ServiceObject | undefined,
    request: Promise<WriteResult>,
  ): Promise<WriteResult> {
    this.#records.setSent(key, goal);
    try {
      const result = await request;
      if (result.kind === "unavailable")
        this.#records.recordUnanswered(key, goal, replaced?.meta.resourceVersion);
      if (result.kind !== "written") return result;
      const stored = this.#decode(result.object);
      if (stored !== undefined) this.#records.recordStored(key, stored);
      else if (goal.kind === "deleted") this.#records.recordDeleted(key, goal.uid);
      return result;
    } finally {
      this.#records.setSent(key, undefined);
    }
  }

  /** Creates or updates a Service. If it has lost addresses that clients know, it requests them again. */
  async #save(attempt: Attempt<UsedGoal>, observed: ServiceObject | undefined): Promise<void> {
    const { key, service, goal, outcome } = attempt;
    const { clock } = this.#context;
    const formerIps = this.#clusterSetIps.former(service);
    const hasLostAddress = this.#clusterSetIps.of(service).some((ip) => !observed?.clusterIps.includes(ip));
    if (hasLostAddress && !this.#requestedSinceMs.has(service)) {
      this.#requestedSinceMs.set(service, clock.now());
      outcome.retry(
        `Waiting until the former addresses of the Service ${key} are released`,
        REALLOCATE_RETRY_MS,
      );
      return;
    }
    const result = await this.#writeAccepted(attempt, observed, formerIps);
    const written = result && this.#decode(outcome.add(`Service ${key}`, result));
    if (written === undefined) return;
    const wanted = derivedSpec(goal.desired, written, {
      refusedDistribution: refusedDistributionOf(written),
    });
    const defaults = findDefaults(wanted, written.spec ?? {});
    if (defaults === undefined) this.#defaults.delete(service);
    else this.#defaults.set(service, defaults);
    this.#clusterSetIps.onChange(service);
  }

  /** Writes a Service. Fields that the API server refuses are left out if the Service works without them. */
  async #writeAccepted(
    attempt: Attempt<UsedGoal>,
    observed: ServiceObject | undefined,
    clusterIps: readonly string[],
  ): Promise<WriteResult | undefined> {
    const { service, goal, outcome, signal } = attempt;
    const { desired, addedFamily } = goal;
    const { trafficDistribution } = desired;
    let options: DerivedOptions = { clusterIps, addedFamily, defaults: this.#defaults.get(service) };
    let before = observed;
    for (;;) {
      const object = derivedObject(desired, before, options);
      const request = this.#context.writer.save(SERVICES, object, before?.meta, signal);
      const result = await this.#track(attempt, before, request);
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
        const lostIps = clusterIps.filter((ip) => !observed?.clusterIps.includes(ip));
        if (lostIps.length > 0 && this.#mayBeReleased(service, lostIps)) {
          outcome.retry(`Service ${desired.name}: ${result.message}`, REALLOCATE_RETRY_MS);
          return undefined;
        }
        options = { ...options, clusterIps: [] };
      } else if (options.addedFamily !== undefined) {
        if (isFamilyUnavailable(result)) this.#families.recordUnavailable();
        else this.#families.recordRefusal(service);
        options = { ...options, addedFamily: undefined };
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

function isFamilyUnavailable(result: Extract<WriteResult, { kind: "refused" }>): boolean {
  return namesField(result, "spec.ipFamilies") || result.message.includes("range is full");
}

function namesField(result: Extract<WriteResult, { kind: "refused" }>, field: string): boolean {
  return result.fields.some((path) => path.startsWith(field));
}
