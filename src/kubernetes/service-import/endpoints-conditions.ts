import type { ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { type EndpointsCondition, endpointsCondition } from "../../resolve/report/endpoints-condition.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import type { Condition } from "../objects/types.ts";
import type { WorkQueue } from "../reconcile/workqueue.ts";

/** How long a change must last before it is written. Most rollouts replace a missing pod within this time. */
const SETTLE_MS = 2_000;
/** Like {@link SETTLE_MS}, for a change of the message alone, such as a different number of endpoints. */
const REWORD_MS = 30_000;

/** A change that is not written yet. */
interface Pending {
  readonly status: string;
  readonly reason: string;
  readonly sinceMs: number;
}

/** Delays changes of the condition `EndpointsAvailable` of ServiceImports, so that a rollout causes no writes. */
export class EndpointsConditions {
  readonly #clock: Clock;
  readonly #queue: Pick<WorkQueue, "add">;
  readonly #pending = new Map<ServiceName, Pending>();

  constructor(clock: Clock, queue: Pick<WorkQueue, "add">) {
    this.#clock = clock;
    this.#queue = queue;
  }

  clear(service: ServiceName): void {
    this.#pending.delete(service);
  }

  /**
   * @param observed conditions of the ServiceImport
   * @returns the condition to write: the observed condition until a change has lasted long enough
   */
  next(imported: ImportedService, observed: readonly Condition[]): DesiredCondition {
    const wanted = endpointsCondition(imported);
    const before = observed.find(({ type }) => type === wanted.type);
    if (
      before === undefined ||
      isSameText(before, wanted) ||
      this.#hasLasted(imported.service, wanted, before)
    ) {
      this.#pending.delete(imported.service);
      return wanted;
    }
    return before;
  }

  #hasLasted(service: ServiceName, wanted: EndpointsCondition, before: Condition): boolean {
    const { status, reason } = wanted;
    const nowMs = this.#clock.now();
    const known = this.#pending.get(service);
    const sinceMs = known !== undefined && isSameState(known, wanted) ? known.sinceMs : nowMs;
    const leftMs = sinceMs + (isSameState(before, wanted) ? REWORD_MS : SETTLE_MS) - nowMs;
    if (leftMs <= 0) return true;
    this.#pending.set(service, { status, reason, sinceMs });
    this.#queue.add(service, { afterMs: leftMs });
    return false;
  }
}

type State = Pick<Condition, "reason"> & { readonly status: string };

function isSameState(a: State, b: State): boolean {
  return a.status === b.status && a.reason === b.reason;
}

function isSameText(a: Condition, b: EndpointsCondition): boolean {
  return isSameState(a, b) && a.message === b.message;
}
