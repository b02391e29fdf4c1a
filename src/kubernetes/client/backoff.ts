import type { Random } from "../../runtime/random.ts";

export interface BackoffLimits {
  readonly initialMs: number;
  readonly maxMs: number;
}

/**
 * Exponential back-off with jitter, as in client-go's reflector: doubled each time up to the maximum, then multiplied by
 * a random factor from 1 to 2, so that clients that failed together do not retry together.
 * @param failures 0 after the first failure, 1 after the second
 */
export function backoffMs(failures: number, { initialMs, maxMs }: BackoffLimits, random: Random): number {
  return Math.min(maxMs, initialMs * 2 ** Math.min(failures, 30)) * (1 + random());
}

export class Backoff {
  #count = 0;
  #dueMs = 0;

  /** Consecutive failures. */
  get count(): number {
    return this.#count;
  }

  /**
   * Must be called after a failure. A failure before the previous delay has ended does not increase the delay.
   * @returns delay of the next attempt
   */
  next(nowMs: number, limits: BackoffLimits, random: Random): number {
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + backoffMs(this.#count, limits, random);
      this.#count += 1;
    }
    return this.#dueMs - nowMs;
  }

  reset(): void {
    this.#count = 0;
    this.#dueMs = 0;
  }
}
