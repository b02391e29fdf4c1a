import { DeadlineHeap } from "../../runtime/deadline-heap.ts";

/** Runs a function once at a set time. The time can be changed until then. */
export class Timer {
  readonly #deadlines: DeadlineHeap<Timer>;
  readonly #run: () => void;
  #atMs: number | undefined;

  constructor(deadlines: DeadlineHeap<Timer>, run: () => void) {
    this.#deadlines = deadlines;
    this.#run = run;
  }

  get isSet(): boolean {
    return this.#atMs !== undefined;
  }

  get atMs(): number | undefined {
    return this.#atMs;
  }

  set(atMs: number): void {
    if (atMs === this.#atMs) return;
    this.#atMs = atMs;
    this.#deadlines.set(this, atMs);
  }

  clear(): void {
    if (this.#atMs !== undefined) this.#deadlines.delete(this);
    this.#atMs = undefined;
  }

  /** Runs the function. Only {@link TimerQueue} may call this, after it has removed the timer from the queue. */
  expire(): void {
    this.#atMs = undefined;
    this.#run();
  }
}

/** The timers of the gossip protocol. After each event, `Core` calls {@link runDue} and then reads {@link nextMs}. */
export class TimerQueue {
  readonly #deadlines = new DeadlineHeap<Timer>();

  create(run: () => void): Timer {
    return new Timer(this.#deadlines, run);
  }

  get nextMs(): number | undefined {
    return this.#deadlines.nextMs;
  }

  /** Runs all timers that are due, including those that other timers set for this time. */
  runDue(nowMs: number): void {
    for (let due = this.#deadlines.takeDue(nowMs); due !== undefined; due = this.#deadlines.takeDue(nowMs))
      due.expire();
  }
}
