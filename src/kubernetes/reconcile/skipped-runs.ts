import { moreUrgent, type Priority, URGENT_PRIORITIES } from "./priority.ts";
import type { WorkQueue } from "./workqueue.ts";

/**
 * Remembers the urgent changes that a replica could not write because it was not the leader, until the objects show them. If the
 * replica gets the Lease before that, it writes them in the order that the former leader would have used.
 */
export class SkippedRuns {
  readonly #queue: Pick<WorkQueue, "add">;
  readonly #priorities = new Map<string, Priority>();

  constructor(queue: Pick<WorkQueue, "add">) {
    this.#queue = queue;
  }

  /**
   * Must be called for each run of a follower.
   * @param isApplied whether the objects send no traffic to a wrong place
   */
  record(key: string, priority: Priority, isApplied: () => boolean): void {
    const highest = moreUrgent(priority, this.#priorities.get(key) ?? priority);
    if (!URGENT_PRIORITIES.includes(highest)) return;
    if (isApplied()) this.#priorities.delete(key);
    else this.#priorities.set(key, highest);
  }

  /** Must be called when this replica has become the leader. */
  enqueue(): void {
    const skipped = [...this.#priorities];
    this.#priorities.clear();
    // A key starts at once if the limiter has room, so the most urgent ones must be added first.
    for (const wanted of URGENT_PRIORITIES)
      for (const [key, priority] of skipped) if (priority === wanted) this.#queue.add(key, { priority });
  }
}
