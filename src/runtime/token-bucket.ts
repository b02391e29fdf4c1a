export class TokenBucket {
  readonly #perMs: number;
  readonly #burst: number;
  #tokens: number;
  #atMs: number;

  constructor(perSecond: number, burst: number, nowMs: number) {
    this.#perMs = perSecond / 1_000;
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = nowMs;
  }

  take(nowMs: number, count = 1): boolean {
    if (!this.hasSome(nowMs) || this.#tokens < count) return false;
    this.#tokens -= count;
    return true;
  }

  /** Takes tokens even if there are too few. The number can become negative. */
  spend(nowMs: number, count: number): void {
    this.hasSome(nowMs);
    this.#tokens -= count;
  }

  hasSome(nowMs: number): boolean {
    this.#tokens = Math.min(this.#burst, this.#tokens + (nowMs - this.#atMs) * this.#perMs);
    this.#atMs = nowMs;
    return this.#tokens >= 1;
  }

  /**
   * Time at which the next token is available. While the bucket is empty, the wait is at least 1 ms: otherwise a rounding
   * error could make the caller wait 0 ms again and again.
   */
  get nextMs(): number {
    return this.#tokens >= 1 ? this.#atMs : this.#atMs + Math.max((1 - this.#tokens) / this.#perMs, 1);
  }
}
