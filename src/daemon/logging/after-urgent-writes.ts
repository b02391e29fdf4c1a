import { type ConcurrencyLimiter, URGENT_WAIT } from "../../kubernetes/reconcile/concurrency-limiter.ts";
import type { Clock } from "../../runtime/clock.ts";

/** Above this number of waiting tasks, the oldest ones run at once. */
const MAX_WAITING = 10_000;
/** Number of delayed tasks that run in one turn of the event loop. */
const TASKS_PER_TURN = 32;

/** Runs short tasks in order, and delays them while a failover needs the CPU for its writes. */
export class AfterUrgentWrites implements Disposable {
  readonly #limiter: Pick<ConcurrencyLimiter, "hasUrgentKeys">;
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #latestMs = 0;
  #timer: Disposable | undefined;

  constructor(limiter: Pick<ConcurrencyLimiter, "hasUrgentKeys">, clock: Clock) {
    this.#limiter = limiter;
    this.#clock = clock;
  }

  run(task: () => void): void {
    if (this.#timer === undefined && this.#limiter.hasUrgentKeys) {
      this.#latestMs = this.#clock.now() + URGENT_WAIT.maxMs;
      this.#checkAfter(URGENT_WAIT.intervalMs);
    }
    this.#waiting.push(task);
    if (this.#timer === undefined || this.#waiting.length > MAX_WAITING) this.#runOldest(TASKS_PER_TURN);
  }

  /** Runs all waiting tasks. */
  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#runOldest(this.#waiting.length);
  }

  #checkAfter(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => {
      const mustWait = this.#limiter.hasUrgentKeys && this.#clock.now() < this.#latestMs;
      if (!mustWait) this.#runOldest(TASKS_PER_TURN);
      if (this.#waiting.length === 0) this.#timer = undefined;
      else this.#checkAfter(mustWait ? URGENT_WAIT.intervalMs : 0);
    });
  }

  #runOldest(count: number): void {
    for (const task of this.#waiting.splice(0, count)) task();
  }
}
