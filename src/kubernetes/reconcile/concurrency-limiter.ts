import { nextTurn } from "../../runtime/event-loop.ts";

/**
 * - `critical`: like `urgent`, for a service whose name clients have recently queried.
 * - `urgent`: endpoints that must get no more traffic.
 * - `default`: other changes.
 * - `background`: resyncs and statistics.
 */
export type Priority = "critical" | "urgent" | "default" | "background";

export const PRIORITIES: readonly Priority[] = ["critical", "urgent", "default", "background"];
export const URGENT_PRIORITIES: readonly Priority[] = ["critical", "urgent"];

/**
 * Events, log lines and the status of policies wait at most this long for urgent writes: long enough for a failover of thousands
 * of services. They check at this interval whether the writes have ended.
 */
export const URGENT_WAIT = { maxMs: 30_000, intervalMs: 100 } as const;

/** The part of a work queue that the limiter uses. */
interface LimitedQueue {
  /**
   * @param hasCapacity whether a group may have another run
   * @returns the group of the next key with this priority; undefined if none is ready
   */
  nextGroup(priority: Priority, hasCapacity: (group: string) => boolean): string | undefined;
  /** Runs the next key with this priority in a group. Resolves when the run has ended, and never rejects. */
  start(priority: Priority, group: string): Promise<void>;
}

/** Maximum number of runs that start in one turn of the event loop. Thousands of short runs would block it otherwise. */
const MAX_STARTS_PER_TURN = 32;

/** After this many consecutive runs with the highest priority, one run with a lower priority starts, to prevent starvation. */
const MAX_RUNS_IN_A_ROW = 16;

/**
 * Limits the concurrent runs of all queues that write to one API server. Keys start in the order of their priority, whichever
 * queue they are in. The limit is halved when the server responds 429. A limit of n grows by one after about n successful writes.
 *
 * Keys form groups: one for each namespace and each cluster-scoped kind. A group gets another run only while it has fewer runs
 * than the free capacity, which is the limit minus the runs of all groups. If no other group is active, the group gets up to half
 * of the limit. So an admission webhook that delays all writes in one namespace does not block other namespaces (dynamic
 * thresholds: Choudhury and Hahne, IEEE/ACM Transactions on Networking 6(2), 1998).
 */
export class ConcurrencyLimiter {
  readonly #maxRuns: number;
  readonly #maxStartsPerTurn: number;
  readonly #queues: LimitedQueue[] = [];
  readonly #runsByGroup = new Map<string, number>();
  #runCount = 0;
  /** Current limit of concurrent runs. It is not an integer, because it grows in small steps. */
  #limit: number;
  #highestInARow = 0;
  /** Number of runs that started to prevent starvation. This count makes the lower priorities take turns. */
  #lowerRuns = 0;
  #lastQueue = 0;
  #startsThisTurn = 0;

  constructor(maxRuns = 8, maxStartsPerTurn = MAX_STARTS_PER_TURN) {
    this.#maxRuns = maxRuns;
    this.#maxStartsPerTurn = maxStartsPerTurn;
    this.#limit = maxRuns;
  }

  get runCount(): number {
    return this.#runCount;
  }

  /** Maximum number of concurrent runs at present. */
  get limit(): number {
    return Math.floor(this.#limit);
  }

  /** Whether a key with the priority `critical` or `urgent` is ready to run. */
  get hasUrgentKeys(): boolean {
    return URGENT_PRIORITIES.some((priority) =>
      this.#queues.some((queue) => queue.nextGroup(priority, () => true) !== undefined),
    );
  }

  /** @returns a function that removes the queue */
  add(queue: LimitedQueue): () => void {
    this.#queues.push(queue);
    return () => {
      const index = this.#queues.indexOf(queue);
      if (index !== -1) this.#queues.splice(index, 1);
    };
  }

  /** Starts ready keys up to the limit. Must be called when a key may have become ready. */
  startReady(): void {
    while (this.#runCount < this.limit && this.#startsThisTurn < this.#maxStartsPerTurn) {
      const ready = PRIORITIES.filter((priority) =>
        this.#queues.some((queue) => queue.nextGroup(priority, this.#hasCapacity) !== undefined),
      );
      const isLowerTurn = ready.length > 1 && this.#highestInARow >= MAX_RUNS_IN_A_ROW;
      if (isLowerTurn) this.#lowerRuns += 1;
      const priority = ready[isLowerTurn ? 1 + (this.#lowerRuns % (ready.length - 1)) : 0];
      if (priority === undefined) return;
      this.#highestInARow = ready.length > 1 && priority === ready[0] ? this.#highestInARow + 1 : 0;
      this.#startNext(priority);
    }
  }

  /** Must be called when the server has responded 429. */
  decrease(): void {
    this.#limit = Math.max(1, this.#limit / 2);
  }

  /** Must be called when a write has succeeded. */
  increase(): void {
    this.#limit = Math.min(this.#maxRuns, this.#limit + 1 / this.#limit);
  }

  readonly #hasCapacity = (group: string): boolean =>
    (this.#runsByGroup.get(group) ?? 0) < this.limit - this.#runCount;

  #startNext(priority: Priority): void {
    for (;;) {
      this.#lastQueue = (this.#lastQueue + 1) % this.#queues.length;
      const queue = this.#queues[this.#lastQueue]!;
      const group = queue.nextGroup(priority, this.#hasCapacity);
      if (group === undefined) continue;
      void this.#run(queue, priority, group);
      return;
    }
  }

  async #run(queue: LimitedQueue, priority: Priority, group: string): Promise<void> {
    if (this.#startsThisTurn === 0) void nextTurn().then(() => this.#endTurn());
    this.#startsThisTurn += 1;
    this.#count(group, 1);
    try {
      await queue.start(priority, group);
    } finally {
      this.#count(group, -1);
      this.startReady();
    }
  }

  #endTurn(): void {
    const wasLimited = this.#startsThisTurn >= this.#maxStartsPerTurn;
    this.#startsThisTurn = 0;
    if (wasLimited) this.startReady();
  }

  #count(group: string, change: 1 | -1): void {
    this.#runCount += change;
    const count = (this.#runsByGroup.get(group) ?? 0) + change;
    if (count > 0) this.#runsByGroup.set(group, count);
    else this.#runsByGroup.delete(group);
  }
}
