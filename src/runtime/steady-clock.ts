import type { Clock } from "./clock.ts";

/** The wall clock counts as having jumped if it moves this far against the monotonic clock. */
const MIN_JUMP_MS = 1_000;

export interface SteadyTime {
  /** Monotonic time, in whole ms. */
  readonly nowMs: number;
  /** Add this to a monotonic time to get the wall clock. */
  readonly wallOffsetMs: number;
}

/** Converts a monotonic time to the same wall clock time until that clock jumps, so that a stored time is not rewritten. */
export class SteadyClock {
  readonly #clock: Pick<Clock, "now" | "wall">;
  #wallOffsetMs = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, "now" | "wall">) {
    this.#clock = clock;
  }

  read(): SteadyTime {
    const nowMs = Math.floor(this.#clock.now());
    const offsetMs = Math.round(this.#clock.wall()) - nowMs;
    if (Math.abs(offsetMs - this.#wallOffsetMs) >= MIN_JUMP_MS) this.#wallOffsetMs = offsetMs;
    return { nowMs, wallOffsetMs: this.#wallOffsetMs };
  }
}
