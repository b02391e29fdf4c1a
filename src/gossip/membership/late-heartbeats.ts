/** After each such interval, one late heartbeat is forgotten. */
const RECOVERY_MS = 60_000;
const REMEMBERED_COUNT = 10;
const TOLERATED_COUNT = 3;
/** Number of heartbeats that the network may delay without an effect on timeouts. Each short outage delays one. */
const TOLERATED_DELAYS = 2;
const LOSS_MULTIPLIER_MAX = 6;

/** Remembers how often the heartbeats of one peer were late in the last minutes. */
export class LateHeartbeats {
  readonly #late = new LeakyCounter();
  readonly #delayed = new LeakyCounter();

  /** Records a late heartbeat, whatever the cause: packet loss, or an overloaded peer. */
  record(nowMs: number): void {
    this.#late.add(nowMs);
  }

  /** Records a heartbeat that the peer sent on time, but that the network delayed. */
  recordNetworkDelay(nowMs: number): void {
    this.#delayed.add(nowMs);
  }

  areFrequent(nowMs: number): boolean {
    return this.#late.count(nowMs) > TOLERATED_COUNT;
  }

  /** Factor for suspicion timeouts: on a path that loses packets, probes and new connections need several attempts. */
  lossMultiplier(nowMs: number): number {
    const excess = Math.max(this.#delayed.count(nowMs) - TOLERATED_DELAYS, 0);
    return Math.min(1 + excess, LOSS_MULTIPLIER_MAX);
  }
}

class LeakyCounter {
  #emptyAtMs = Number.NEGATIVE_INFINITY;

  add(nowMs: number): void {
    const emptyAtMs = Math.max(this.#emptyAtMs, nowMs) + RECOVERY_MS;
    this.#emptyAtMs = Math.min(emptyAtMs, nowMs + REMEMBERED_COUNT * RECOVERY_MS);
  }

  count(nowMs: number): number {
    return Math.ceil(Math.max(this.#emptyAtMs - nowMs, 0) / RECOVERY_MS);
  }
}
