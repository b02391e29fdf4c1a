import { type Clock, systemClock } from "../runtime/clock.ts";
import { nextTurn } from "../runtime/event-loop.ts";
import { TokenBucket } from "../runtime/token-bucket.ts";
import { BusyError } from "./listener.ts";

/** Time that the work of one queue may use in each second, on average. */
const WORK_MS_PER_SECOND = 250;
const WORK_BURST_MS = 2_000;
const MAX_WAITING = 256;

/**
 * Runs the expensive work of HTTP requests one at a time, and pauses when the work exceeds its share of the time. Heartbeats,
 * the Lease and probes are then served whatever clients request.
 */
export class RequestQueue {
  readonly #clock: Clock;
  readonly #budget: TokenBucket;
  #last: Promise<unknown> = Promise.resolve();
  #waitingCount = 0;

  constructor(clock: Clock = systemClock) {
    this.#clock = clock;
    this.#budget = new TokenBucket(WORK_MS_PER_SECOND, WORK_BURST_MS, clock.now());
  }

  run<T>(work: () => T | Promise<T>): Promise<T> {
    this.#waitingCount += 1;
    const result = this.#last.then(() => this.#runInTurn(work));
    this.#last = result.then(
      () => {},
      () => {},
    );
    return result;
  }

  /**
   * Runs the work of a request, unless its client has disconnected before its turn.
   * @throws BusyError if the queue is full
   */
  runFor<T>(
    { socket }: { readonly socket: { readonly destroyed: boolean } },
    work: () => T | Promise<T>,
  ): Promise<T> {
    if (this.#waitingCount >= MAX_WAITING)
      return Promise.reject(new BusyError("Too many requests are waiting"));
    return this.run(() => {
      if (socket.destroyed) throw new BusyError("The connection has closed");
      return work();
    });
  }

  async #runInTurn<T>(work: () => T | Promise<T>): Promise<T> {
    const clock = this.#clock;
    if (!this.#budget.hasSome(clock.now())) await clock.sleep(this.#budget.nextMs - clock.now());
    await nextTurn();
    this.#waitingCount -= 1;
    const startMs = clock.now();
    try {
      return await work();
    } finally {
      // Limit the pause to one second: a long duration includes the time of other tasks, and clients have timeouts.
      this.#budget.spend(clock.now(), Math.min(clock.now() - startMs, WORK_MS_PER_SECOND));
    }
  }
}

/**
 * Returns a function whose callers share the next result of `render`. A result is never older than the call, and any number of
 * requests adds only one entry to the queue.
 */
export function shareNext<T>(queue: RequestQueue, render: () => T | Promise<T>): () => Promise<T> {
  let next: Promise<T> | undefined;
  return () => {
    next ??= queue.run(() => {
      next = undefined;
      return render();
    });
    return next;
  };
}
