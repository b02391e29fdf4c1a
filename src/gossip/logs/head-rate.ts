import { TokenBucket } from "../../runtime/token-bucket.ts";
import type { GossipLimits } from "../context/limits.ts";

/** `later` and `tooOften` both postpone the head. Only `tooOften` is reported as a fault of the origin. */
export type HeadAllowance = "now" | "later" | "tooOften";

/** An origin is reported once it has exceeded the rate for this long. */
const REPORT_AFTER_MS = 10_000;
/** After this time within the rate, the next excess counts as a new one. */
const CALM_MS = 3_000;

/**
 * Limits how often the heads of one origin are accepted. After a pause of this process or of the
 * network, the heads of a correct origin arrive all at once, so a short excess proves nothing about the origin.
 */
export class HeadRate {
  readonly #tokens: TokenBucket;
  #excess = { fromMs: 0, toMs: Number.NEGATIVE_INFINITY };

  constructor({ headsPerSecond, headsBurst }: GossipLimits, nowMs: number) {
    this.#tokens = new TokenBucket(headsPerSecond, headsBurst, nowMs);
  }

  take(nowMs: number): HeadAllowance {
    if (this.#tokens.take(nowMs)) return "now";
    const fromMs = nowMs - this.#excess.toMs > CALM_MS ? nowMs : this.#excess.fromMs;
    this.#excess = { fromMs, toMs: nowMs };
    return nowMs - fromMs < REPORT_AFTER_MS ? "later" : "tooOften";
  }
}
