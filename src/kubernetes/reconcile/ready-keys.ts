/** The ready entries of one group. In both sets, the oldest entry is first. */
interface Group<T> {
  /** These entries run before the others. */
  readonly continuations: Set<T>;
  readonly others: Set<T>;
}

/** Entries that are ready to run, by group. Groups take turns, so that many entries in one group do not delay the others. */
export class ReadyKeys<T> {
  /** Groups are in the order of their next turn. None is empty. */
  readonly #groups = new Map<string, Group<T>>();

  /** An entry that is already present keeps its place, unless it becomes a continuation. */
  add(group: string, entry: T, isContinuation: boolean): void {
    const { continuations, others } = this.#groups.getOrInsertComputed(group, () => ({
      continuations: new Set(),
      others: new Set(),
    }));
    if (isContinuation) others.delete(entry);
    (isContinuation ? continuations : others).add(entry);
  }

  delete(group: string, entry: T): void {
    const entries = this.#groups.get(group);
    if (entries === undefined) return;
    entries.continuations.delete(entry);
    entries.others.delete(entry);
    if (entries.continuations.size + entries.others.size === 0) this.#groups.delete(group);
  }

  clear(): void {
    this.#groups.clear();
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  *values(): Iterable<T> {
    for (const { continuations, others } of this.#groups.values()) {
      yield* continuations;
      yield* others;
    }
  }

  nextGroup(hasCapacity: (group: string) => boolean): string | undefined {
    if (this.isEmpty) return undefined; // The usual case needs no iterator.
    for (const group of this.#groups.keys()) if (hasCapacity(group)) return group;
    return undefined;
  }

  /** Removes and returns the next entry of a group, and ends the group's turn. */
  take(group: string): T | undefined {
    const entries = this.#groups.get(group);
    if (entries === undefined) return undefined;
    const [entry] = entries.continuations.size > 0 ? entries.continuations : entries.others;
    if (entry !== undefined) this.delete(group, entry);
    if (this.#groups.delete(group)) this.#groups.set(group, entries);
    return entry;
  }
}
