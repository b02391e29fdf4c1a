import type { ImportedService } from "../../model/imported-service.ts";
import { countEndpoints } from "../../resolve/table/compact-endpoints.ts";
import { nextTurn } from "../../runtime/event-loop.ts";
import { PRIORITIES, type Priority } from "./priority.ts";

/** A run for this many endpoints takes about as long as one task may block the event loop. */
const MIN_ENDPOINTS = 300;

export function isLargeImport(imported: ImportedService | undefined): boolean {
  const count = imported?.clusters.reduce((sum, cluster) => sum + countEndpoints(cluster, () => true), 0);
  return (count ?? 0) >= MIN_ENDPOINTS;
}

/**
 * Lets one step of the runs for large services proceed in each turn of the event loop. One changed pod starts the runs of an import and
 * of all its attached Services. In one turn, they would delay heartbeats and each other's writes.
 */
export class LargeRuns {
  readonly #waiting: { readonly rank: number; readonly resolve: () => void }[] = [];

  /** Runs begin in the order of their priorities, and then of their calls. */
  waitToBegin(priority: Priority): Promise<void> {
    const rank = PRIORITIES.indexOf(priority);
    return this.#wait(this.#waiting.findLastIndex((each) => each.rank <= rank) + 1, rank);
  }

  /** A run that has begun comes first, so that its write does not wait for the plans of later runs. */
  waitToContinue(): Promise<void> {
    return this.#wait(0, 0);
  }

  #wait(position: number, rank: number): Promise<void> {
    if (this.#waiting.length === 0) void this.#releaseAll();
    return new Promise((resolve) => this.#waiting.splice(position, 0, { rank, resolve }));
  }

  async #releaseAll(): Promise<void> {
    do {
      await nextTurn();
      this.#waiting.shift()!.resolve();
    } while (this.#waiting.length > 0);
  }
}
