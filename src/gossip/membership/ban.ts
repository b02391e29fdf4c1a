import type { Context } from "../context/context.ts";

/** Bans one peer after repeated protocol violations, because each costs this daemon a handshake or a signature check. */
export class Ban {
  readonly #context: Context;
  #violationsAtMs: readonly number[] = [];
  #untilMs = Number.NEGATIVE_INFINITY;
  #lengthMs = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  /** @returns whether a ban begins with this violation */
  recordViolation(): boolean {
    const { nowMs, limits } = this.#context;
    const { violationsMax, violationWindowMs, banMs, banMaxMs } = limits;
    const recent = this.#violationsAtMs.filter((atMs) => nowMs - atMs < violationWindowMs);
    this.#violationsAtMs = [...recent, nowMs];
    if (this.#violationsAtMs.length < violationsMax) return false;
    this.#violationsAtMs = [];
    const isRepeated = nowMs - this.#untilMs < banMaxMs;
    this.#lengthMs = isRepeated ? Math.min(2 * this.#lengthMs, banMaxMs) : banMs;
    this.#untilMs = nowMs + this.#lengthMs;
    return true;
  }

  get isInEffect(): boolean {
    return this.#context.nowMs < this.#untilMs;
  }

  /** The end of the ban, as a date. */
  get untilText(): string {
    return this.#context.timeText(this.#untilMs);
  }
}
