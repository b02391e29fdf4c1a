import type { Clock } from "../../runtime/clock.ts";
import type { DesiredCondition } from "../objects/conditions.ts";
import type { Condition } from "../objects/types.ts";
import type { WorkQueue } from "./workqueue.ts";

/** How long a change must last before it is written. Most rollouts replace a missing pod within this time. */
const SETTLE_MS = 2_000;
/** Like {@link SETTLE_MS}, for a change of the message alone, such as a different number of endpoints. */
const REWORD_MS = 30_000;

type State = Pick<Condition, "status" | "reason">;

/** Delays changes of the condition `EndpointsAvailable` of ServiceImports or ServiceExports, so that a rollout causes no writes. */
export class EndpointsConditions {
  readonly #clock: Clock;
  readonly #queue: Pick<WorkQueue, "add">;
  /** Changes that are not written yet. */
  readonly #pending = new Map<string, State & { readonly sinceMs: number }>();
  /** The clusters that the written message names as receiving traffic. */
  readonly #targets = new Map<string, string>();

  constructor(clock: Clock, queue: Pick<WorkQueue, "add">) {
    this.#clock = clock;
    this.#queue = queue;
  }

  clear(key: string): void {
    this.#pending.delete(key);
    this.#targets.delete(key);
  }

  /**
   * @param observed conditions of the object
   * @param target the clusters that receive traffic. A change of them is no mere change of the message
   * @returns the condition to write: the observed condition until a change has lasted long enough
   */
  next(
    key: string,
    wanted: DesiredCondition,
    observed: readonly Condition[],
    target?: string,
  ): DesiredCondition {
    const before = observed.find(({ type }) => type === wanted.type);
    const hasMoved = (this.#targets.get(key) ?? target) !== target;
    if (
      before !== undefined &&
      !isSameText(before, wanted) &&
      !this.#hasLasted(key, wanted, before, hasMoved)
    )
      return before;
    this.#pending.delete(key);
    if (target !== undefined) this.#targets.set(key, target);
    return wanted;
  }

  #hasLasted(key: string, wanted: DesiredCondition, before: Condition, hasMoved: boolean): boolean {
    const { status, reason } = wanted;
    const nowMs = this.#clock.now();
    const known = this.#pending.get(key);
    const sinceMs = known !== undefined && isSameState(known, wanted) ? known.sinceMs : nowMs;
    const isReworded = isSameState(before, wanted);
    const leftMs = sinceMs + (isReworded && !hasMoved ? REWORD_MS : SETTLE_MS) - nowMs;
    if (leftMs <= 0) return true;
    this.#pending.set(key, { status, reason, sinceMs });
    this.#queue.add(key, { afterMs: leftMs, priority: isReworded ? "background" : "default" });
    return false;
  }
}

function isSameState(a: State, b: State): boolean {
  return a.status === b.status && a.reason === b.reason;
}

function isSameText(a: Condition, b: DesiredCondition): boolean {
  return isSameState(a, b) && a.message === b.message;
}
