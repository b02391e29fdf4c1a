import type { Clock } from "../../src/runtime/clock.ts";

interface Sleeper {
  readonly atMs: number;
  readonly wake: () => void;
}

/** A clock that only tests advance. Sleeps end in the order of their times, then in the order of their calls. */
export class VirtualClock implements Clock {
  #nowMs: number;
  #epochMs: number;
  #sleepers: Sleeper[] = [];

  constructor(nowMs = 0, epochMs = Date.UTC(2026, 0, 1)) {
    this.#nowMs = nowMs;
    this.#epochMs = epochMs - nowMs;
  }

  now(): number {
    return this.#nowMs;
  }

  wall(): number {
    return this.#epochMs + this.#nowMs;
  }

  /** Sets the wall clock forward, or back for a negative time. Timers are not affected. */
  jump(ms: number): void {
    this.#epochMs += ms;
  }

  /** Lets time pass without ending any sleep, as code does that blocks the event loop. */
  block(ms: number): void {
    this.#nowMs += ms;
  }

  /** Number of pending sleeps. */
  get sleeperCount(): number {
    return this.#sleepers.length;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted || ms <= 0) return Promise.resolve();
    return new Promise((resolve) => {
      const sleeper: Sleeper = { atMs: this.#nowMs + ms, wake: resolve };
      this.#sleepers.push(sleeper);
      signal?.addEventListener("abort", () => this.#wake(sleeper), { once: true });
    });
  }

  setTimer(ms: number, onExpired: () => void): Disposable {
    const sleeper: Sleeper = { atMs: this.#nowMs + ms, wake: onExpired };
    this.#sleepers.push(sleeper);
    return { [Symbol.dispose]: () => this.#remove(sleeper) };
  }

  /** Advances the time. Each pending sleep ends at its time, and the code that waited for it runs before the next sleep ends. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await settle();
    for (let next = this.#next(endMs); next !== undefined; next = this.#next(endMs)) {
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      this.#wake(next);
      await settle();
    }
    this.#nowMs = Math.max(this.#nowMs, endMs); // A concurrent call may have advanced the clock further.
  }

  #next(endMs: number): Sleeper | undefined {
    let first: Sleeper | undefined;
    for (const sleeper of this.#sleepers) {
      if (sleeper.atMs <= endMs && (first === undefined || sleeper.atMs < first.atMs)) first = sleeper;
    }
    return first;
  }

  #wake(sleeper: Sleeper): void {
    this.#remove(sleeper);
    sleeper.wake();
  }

  #remove(sleeper: Sleeper): void {
    this.#sleepers = this.#sleepers.filter((other) => other !== sleeper);
  }
}

/** Waits for all pending microtasks. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}
