import type { End } from "./watch-expiry-and-errors.ts";

/** A watch that ends sooner than this counts as failed, so that the back-off prevents a busy loop of new watches. */
const MIN_WATCH_MS = 1_000;

export class WatchSession {
  readonly #stopped = new AbortController();
  /** Why this client stopped the watch. Only the first call of {@link stop} sets it. */
  end: End | undefined;
  openedMs: number | undefined;
  /** The time of the last event, or else of the request. */
  heardMs: number;
  eventCount = 0;

  constructor(nowMs: number) {
    this.heardMs = nowMs;
  }

  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  stop(end: End): void {
    this.end ??= end;
    this.#stopped.abort();
  }

  /** Stops the watch without an {@link end}, because another one continues it. */
  replace(): void {
    this.#stopped.abort();
  }

  /** Returns the result of a watch that the server ended. */
  ended(nowMs: number): End {
    const isShort = nowMs - (this.openedMs ?? nowMs) < MIN_WATCH_MS;
    return {
      reason: "ended",
      relist: false,
      ...(isShort && { problem: "the server ended the watch immediately" }),
    };
  }

  hasSucceeded(nowMs: number): boolean {
    const { openedMs, eventCount } = this;
    if (openedMs === undefined || this.end?.problem !== undefined) return false;
    return eventCount > 0 || nowMs - openedMs >= MIN_WATCH_MS;
  }
}
