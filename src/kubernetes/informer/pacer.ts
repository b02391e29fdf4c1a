import type { BackoffLimits } from "../client/backoff.ts";

/** Allows an action at once, and its repetitions after doubling pauses. It starts over if the action is not needed for `maxMs`. */
export class Pacer {
  /** The earliest time of the next action (monotonic). */
  nextMs = Number.NEGATIVE_INFINITY;
  readonly #limits: BackoffLimits;
  #pauseMs = 0;

  constructor(limits: BackoffLimits) {
    this.#limits = limits;
  }

  record(nowMs: number): void {
    const { initialMs, maxMs } = this.#limits;
    this.#pauseMs = nowMs - this.nextMs > maxMs ? initialMs : Math.min(2 * this.#pauseMs, maxMs);
    this.nextMs = nowMs + this.#pauseMs;
  }

  reset(): void {
    this.nextMs = Number.NEGATIVE_INFINITY;
  }
}
