import type { Clock } from "../../runtime/clock.ts";
import { TICK_MS } from "../sampler.ts";

/** If two ticks are further apart than this, the process was paused. The excess does not count as running time. */
const MAX_GAP_MS = 2 * TICK_MS;

/** A monotonic clock that stands still while this process is paused or lacks CPU time. */
export class RunningTime {
  readonly #clock: Clock;
  #tickMs: number;
  #runningMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#tickMs = clock.now();
  }

  now(): number {
    return this.#runningMs + Math.min(this.#clock.now() - this.#tickMs, MAX_GAP_MS);
  }

  /** Must be called every {@link TICK_MS}. */
  tick(): void {
    this.#runningMs = this.now();
    this.#tickMs = this.#clock.now();
  }
}
