/** A process that has started during a failover knows of it only from the stored entries. */
import { type Change, type Entry, isFailure, type Subject, subjectKey } from "../../history/entry.ts";
import { LastEntries } from "../../history/last-entries.ts";
import type { ImportedCluster } from "../../model/imported-service.ts";

export const CONTINUES = "; the failover continues";

export interface ObservedChange extends Change {
  /** Present for a move that follows no failure known to this process: the clusters that still lack traffic after it. */
  readonly displaced?: readonly ImportedCluster[] | undefined;
}

/** The failovers that a history has begun and not ended. */
export class StoredFailovers {
  /** The messages of each failover since its beginning, by {@link subjectKey}. */
  readonly #messages = new Map<string, readonly string[]>();

  constructor(entries: readonly Entry[]) {
    const moves = entries.filter(({ kind }) => kind === "move");
    const all = new Map<string, string[]>();
    for (const entry of moves)
      for (const service of entry.services) {
        const key = subjectKey({ ...entry, service });
        if (isFailure(entry)) all.getOrInsert(key, []).push(entry.message);
        else all.delete(key);
      }
    for (const { subject } of new LastEntries(moves).open())
      this.#messages.set(subjectKey(subject), all.get(subjectKey(subject)) ?? []);
  }

  /** A cluster without any endpoint may never have had one, so it counts as failed only if an entry names it. */
  selectFailed(subject: Subject, clusters: readonly ImportedCluster[]): readonly ImportedCluster[] {
    const messages = this.#messages.get(subjectKey(subject)) ?? [];
    const words = new Set(messages.flatMap((message) => message.split(/[\s,:;()]+/)));
    return clusters.filter(({ cluster, endpoints }) => words.has(cluster) || endpoints.length > 0);
  }

  /** Whether the last entry of a failover names the loss of a cluster, also in the words of version 0.10.0. */
  namesLoss(subject: Subject, cluster: string): boolean {
    const message = this.#messages.get(subjectKey(subject))?.at(-1) ?? "";
    return ["is", "has been"].some((verb) => message.includes(` ${cluster} ${verb} unreachable`));
  }

  /** Turns a planned move into the continuation or the end of a stored failover, if there is one. Pass the changes in their order. */
  follow(change: ObservedChange): Change {
    const key = subjectKey(change);
    const { displaced, message } = change;
    if (!this.#messages.has(key)) return change;
    if (displaced && this.selectFailed(change, displaced).length > 0)
      return { ...change, level: "warning", message: message + CONTINUES };
    this.#messages.delete(key);
    return displaced ? { ...change, level: "ok" } : change;
  }
}
