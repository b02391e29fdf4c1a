/** Bytes that may still be sent on one stream before the peer grants more. */
export class Credit {
  #leftBytes: number;

  constructor(initialBytes: number) {
    this.#leftBytes = initialBytes;
  }

  /** Whether one more frame may be sent. The frame may be larger than the remaining credit. */
  get hasLeft(): boolean {
    return this.#leftBytes > 0;
  }

  spend(sizeBytes: number): void {
    this.#leftBytes -= sizeBytes;
  }

  add(sizeBytes: number): void {
    this.#leftBytes = Math.min(this.#leftBytes + sizeBytes, Number.MAX_SAFE_INTEGER);
  }
}

/**
 * The receive window: how many bytes the peer may send on one stream. The peer gets new credit when it has used half of the
 * window. If that took less than two round trips, the window is too small for the link, and its size is doubled.
 */
export class Window {
  readonly #maxBytes: number;
  readonly #overdraftBytes: number;
  #sizeBytes: number;
  #usedBytes = 0;
  #grantedAtMs: number;

  /** @param overdraftBytes how far the last frame may exceed the window */
  constructor(initialBytes: number, maxBytes: number, overdraftBytes: number, nowMs: number) {
    this.#sizeBytes = initialBytes;
    this.#maxBytes = maxBytes;
    this.#overdraftBytes = overdraftBytes;
    this.#grantedAtMs = nowMs;
  }

  receive(sizeBytes: number): boolean {
    this.#usedBytes += sizeBytes;
    return this.#usedBytes <= this.#sizeBytes + this.#overdraftBytes;
  }

  grant(rttMs: number, nowMs: number): number {
    if (this.#usedBytes < this.#sizeBytes / 2) return 0;
    const isTooSmall = nowMs - this.#grantedAtMs < 2 * rttMs;
    const grownBytes = isTooSmall ? Math.min(2 * this.#sizeBytes, this.#maxBytes) : this.#sizeBytes;
    const grantBytes = this.#usedBytes + grownBytes - this.#sizeBytes;
    this.#sizeBytes = grownBytes;
    this.#usedBytes = 0;
    this.#grantedAtMs = nowMs;
    return grantBytes;
  }
}
