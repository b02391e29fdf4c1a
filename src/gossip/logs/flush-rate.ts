import { TokenBucket } from "../../runtime/token-bucket.ts";
import type { GossipLimits } from "../context/limits.ts";

/** A flush of this many services or more uses one token. A smaller flush uses a fraction of a token. */
const FULL_SERVICES = 4;

/**
 * Limits the rate of flushes. A flush adds pending changes to this cluster's log and signs the log. The first flush after a pause
 * is not delayed. If many services change all the time, flushes soon become fewer and larger.
 */
export class FlushRate {
  readonly #limits: GossipLimits;
  readonly #fullFlushes: TokenBucket;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(limits: GossipLimits, nowMs: number) {
    this.#limits = limits;
    this.#fullFlushes = new TokenBucket(limits.fullFlushesPerSecond, limits.fullFlushesBurst, nowMs);
  }

  /** When the next flush may follow. */
  nextMs(nowMs: number): number {
    const quotaMs = this.#fullFlushes.hasSome(nowMs) ? nowMs : this.#fullFlushes.nextMs;
    return Math.max(nowMs, this.#lastMs + this.#limits.flushMs, quotaMs);
  }

  flushed(nowMs: number, serviceCount: number): void {
    this.#lastMs = nowMs;
    this.#fullFlushes.spend(nowMs, Math.min(serviceCount / FULL_SERVICES, 1));
  }
}
