/** Pass this reason to `abort()` on hot paths. Without a reason, Node creates an exception with a stack trace, which is slow. */
export const TIMER_STOPPED = "timer stopped";

/** Longest delay of a Node.js timer. A longer one would fire immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** Source of time. Tests and simulations use a virtual clock. */
export interface Clock {
  /** Monotonic time in ms, for intervals. */
  now(): number;
  /** Wall clock: ms since the Unix epoch. It can jump, so use `now` to measure intervals. */
  wall(): number;
  /** Resolves after `ms`, or when the signal fires. Never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  /** Calls the function after `ms` (at most 24 days). Dispose of the result to cancel the timer. Cheaper than `sleep`. */
  setTimer(ms: number, onExpired: () => void): Disposable;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  async sleep(ms, signal) {
    if (signal?.aborted || ms <= 0) return;
    await sleep(Math.min(ms, MAX_TIMER_MS), signal);
    if (ms > MAX_TIMER_MS) await systemClock.sleep(ms - MAX_TIMER_MS, signal);
  },
  setTimer: (ms, onExpired) => setTimeout(onExpired, Math.min(ms, MAX_TIMER_MS)),
};

/** Like `setTimeout` of `node:timers/promises`, but creates no exception on abort. Almost every timeout ends by an abort. */
function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal?.addEventListener("abort", wake);
  });
}
