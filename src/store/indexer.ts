import { Backlog, type Step } from "./backlog.ts";
import type { RecordChange } from "./hash-tree.ts";
import type { ImportedObjects, MemoryBudget } from "./memory-budget.ts";
import { PostponedExports } from "./postponed-exports.ts";
import type { ServiceIndex } from "./service-index.ts";

/**
 * Applies the changes of other clusters' logs to the index of services. Many changes wait in the backlog, so that they do not
 * block the event loop. Changes for which there is no memory are postponed.
 */
export class Indexer {
  readonly backlog = new Backlog();
  readonly postponed: PostponedExports;
  /** Called when {@link indexMore} has work to do again. Without it, all changes are applied at once. */
  onBacklog: (() => void) | undefined;
  readonly #index: ServiceIndex;
  readonly #maxAtOnce: number;

  constructor(index: ServiceIndex, memory: MemoryBudget, objects: ImportedObjects, maxAtOnce: number) {
    this.postponed = new PostponedExports(index, memory, objects);
    this.#index = index;
    this.#maxAtOnce = maxAtOnce;
  }

  add(step: Step): void {
    const changes = this.#changesAtOnce(step);
    if (changes !== undefined) {
      this.#apply(step, changes, true);
      return;
    }
    const isFirst = this.backlog.isEmpty;
    this.backlog.add(step);
    if (isFirst) this.onBacklog?.();
  }

  /** @returns whether there is more to index */
  indexMore(isEnough: () => boolean): boolean {
    for (let next = this.backlog.take(); next !== undefined; next = this.backlog.take()) {
      this.#apply(next.step, next.changes, next.isEnd);
      if (isEnough()) break;
    }
    return !this.backlog.isEmpty;
  }

  /** @returns undefined if the changes must wait: there are too many, or earlier changes of the origin are waiting */
  #changesAtOnce({ origin, before, after }: Step): readonly RecordChange[] | undefined {
    if (this.onBacklog === undefined) return after.changesSince(before);
    if (this.backlog.has(origin)) return undefined;
    const changes = after.changesSince(before, this.#maxAtOnce + 1);
    return changes.length > this.#maxAtOnce ? undefined : changes;
  }

  /** Passes on only a part of the step, because its trees would keep old records in memory. */
  #apply(step: Step, changes: readonly RecordChange[], isEnd: boolean): void {
    const { origin, version, evidence, isPinned, refused } = step;
    this.postponed.apply(origin, changes, { version, isPinned, refused, ...(evidence && { evidence }) });
    if (isEnd) this.#index.dropRestored(origin);
  }
}
