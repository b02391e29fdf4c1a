const SCORE_MAX = 8;
/** The health score (see {@link LocalHealth}) falls by one after each such interval. */
const RECOVERY_MS = 30_000;
/** A process counts as busy for this time after a stall. */
export const BUSY_MS = 10_000;

/**
 * Local health score of Lifeguard (arXiv:1707.00788): 0 is healthy, 8 is worst. The score rises when:
 * - a timer fires much too late. This says nothing about the network, so it counts only while the process is busy,
 * - a relay does not answer a request for an indirect probe, or
 * - a peer that this cluster cannot reach proves that it is alive.
 */
export class LocalHealth {
  #score = 0;
  #recoveredAtMs = 0;
  #stallCount = 0;
  #lastStallMs = Number.NEGATIVE_INFINITY;

  recordStall(nowMs: number): void {
    this.#stallCount = this.#recentStalls(nowMs) + 1;
    this.#lastStallMs = nowMs;
  }

  recordProblem(nowMs: number): void {
    this.#recover(nowMs);
    this.#score = Math.min(this.#score + 1, SCORE_MAX);
  }

  /** Factor for suspicion timeouts: an unhealthy process gives its peers more time. */
  multiplier(nowMs: number): number {
    this.#recover(nowMs);
    return 1 + Math.min(this.#score + this.#recentStalls(nowMs), SCORE_MAX);
  }

  #recentStalls(nowMs: number): number {
    return nowMs - this.#lastStallMs < BUSY_MS ? this.#stallCount : 0;
  }

  #recover(nowMs: number): void {
    const points = Math.floor((nowMs - this.#recoveredAtMs) / RECOVERY_MS);
    this.#score = Math.max(this.#score - points, 0);
    this.#recoveredAtMs += points * RECOVERY_MS;
  }
}
