/** Time in which the count of late heartbeats falls by one. */
const RECOVERY_MS = 60_000;
const TOLERATED_COUNT = 3;
const REMEMBERED_COUNT = 10;

/** Counts the late heartbeats of one peer in a leaky bucket. A high count indicates packet loss or an overloaded machine. */
export class LateHeartbeats {
  #emptyAtMs = Number.NEGATIVE_INFINITY;

  record(nowMs: number): void {
    const emptyAtMs = Math.max(this.#emptyAtMs, nowMs) + RECOVERY_MS;
    this.#emptyAtMs = Math.min(emptyAtMs, nowMs + REMEMBERED_COUNT * RECOVERY_MS);
  }

  areFrequent(nowMs: number): boolean {
    return this.#emptyAtMs > nowMs + TOLERATED_COUNT * RECOVERY_MS;
  }
}
