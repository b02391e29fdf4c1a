const SCORE_MAX = 8;
/** The health score (see {@link LocalHealth}) falls by one after each such interval. */
const RECOVERY_MS = 30_000;

/**
 * Local health score of Lifeguard (arXiv:1707.00788): 0 is healthy, 8 is worst. The score rises when:
 * - a timer fires much too late,
 * - a relay does not answer a request for an indirect probe, or
 * - a peer that this cluster cannot reach proves that it is alive.
 */
export class LocalHealth {
  #score = 0;
  #recoveredAtMs = 0;

  recordProblem(nowMs: number): void {
    this.#recover(nowMs);
    this.#score = Math.min(this.#score + 1, SCORE_MAX);
  }

  /** Factor for suspicion timeouts: an unhealthy process gives its peers more time. */
  multiplier(nowMs: number): number {
    this.#recover(nowMs);
    return 1 + this.#score;
  }

  #recover(nowMs: number): void {
    const points = Math.floor((nowMs - this.#recoveredAtMs) / RECOVERY_MS);
    this.#score = Math.max(this.#score - points, 0);
    this.#recoveredAtMs += points * RECOVERY_MS;
  }
}
