import { type Clock, TIMER_STOPPED } from "./clock.ts";
import { DeadlineHeap } from "./deadline-heap.ts";

/** Calls a function when items are due. All items share one timer. */
export class Timers<T> implements Disposable {
  readonly #clock: Clock;
  readonly #onDue: (due: readonly T[]) => void;
  readonly #nowMs: () => number;
  readonly #deadlines = new DeadlineHeap<T>();
  #timer: { readonly atMs: number; readonly stop: AbortController } | undefined;

  /** @param time the clock function that all times refer to */
  constructor(clock: Clock, onDue: (due: readonly T[]) => void, time: "wall" | "now" = "wall") {
    this.#clock = clock;
    this.#onDue = onDue;
    this.#nowMs = () => clock[time]();
  }

  has(item: T): boolean {
    return this.#deadlines.has(item);
  }

  set(item: T, atMs: number | undefined): void {
    if (atMs === undefined) this.#deadlines.delete(item);
    else this.#deadlines.set(item, atMs);
    this.#schedule();
  }

  [Symbol.dispose](): void {
    this.#deadlines.clear();
    this.#schedule();
  }

  #schedule(): void {
    const atMs = this.#deadlines.nextMs;
    if (this.#timer?.atMs === atMs) return;
    this.#timer?.stop.abort(TIMER_STOPPED);
    this.#timer = undefined;
    if (atMs === undefined) return;
    const timer = { atMs, stop: new AbortController() };
    this.#timer = timer;
    void this.#clock.sleep(atMs - this.#nowMs(), timer.stop.signal).then(() => {
      if (this.#timer === timer) this.#fire();
    });
  }

  #fire(): void {
    this.#timer = undefined;
    const nowMs = this.#nowMs();
    const due: T[] = [];
    for (let item = this.#deadlines.takeDue(nowMs); item !== undefined; item = this.#deadlines.takeDue(nowMs))
      due.push(item);
    if (due.length > 0) this.#onDue(due);
    this.#schedule();
  }
}
