import type { GossipLimits } from "../context/limits.ts";

/** Bans one peer after repeated protocol violations, because each costs this daemon a handshake or a signature check. */
export class Ban {
  readonly #limits: GossipLimits;
  #violationsAtMs: readonly number[] = [];
  #untilMs = Number.NEGATIVE_INFINITY;
  #lengthMs = 0;

  constructor(limits: GossipLimits) {
    this.#limits = limits;
  }

  /** @returns whether a ban begins with this violation */
  recordViolation(nowMs: number): boolean {
    const { violationsMax, violationWindowMs, banMs, banMaxMs } = this.#limits;
    const recent = this.#violationsAtMs.filter((atMs) => nowMs - atMs < violationWindowMs);
    this.#violationsAtMs = [...recent, nowMs];
    if (this.#violationsAtMs.length < violationsMax) return false;
    this.#violationsAtMs = [];
    const isRepeated = nowMs - this.#untilMs < banMaxMs;
    this.#lengthMs = isRepeated ? Math.min(2 * this.#lengthMs, banMaxMs) : banMs;
    this.#untilMs = nowMs + this.#lengthMs;
    return true;
  }

  /** Remaining time of the current ban; zero or negative if there is none. */
  leftMs(nowMs: number): number {
    return this.#untilMs - nowMs;
  }
}
