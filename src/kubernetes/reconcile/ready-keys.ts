/** Entries that are ready to run, by group. Groups take turns, so that many entries in one group do not delay the others. */
export class ReadyKeys<T> {
  /** Groups are in the order of their next turn. Within a group, the oldest entry is first. */
  readonly #groups = new Map<string, Set<T>>();

  add(group: string, entry: T): void {
    this.#groups.getOrInsertComputed(group, () => new Set()).add(entry);
  }

  delete(group: string, entry: T): void {
    const entries = this.#groups.get(group);
    if (entries?.delete(entry) && entries.size === 0) this.#groups.delete(group);
  }

  clear(): void {
    this.#groups.clear();
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  *values(): Iterable<T> {
    for (const entries of this.#groups.values()) yield* entries;
  }

  nextGroup(hasCapacity: (group: string) => boolean): string | undefined {
    for (const group of this.#groups.keys()) if (hasCapacity(group)) return group;
    return undefined;
  }

  /** Removes and returns the oldest entry of a group, and ends the group's turn. */
  take(group: string): T | undefined {
    const entries = this.#groups.get(group);
    if (entries === undefined) return undefined;
    const [entry] = entries;
    this.#groups.delete(group);
    if (entry !== undefined) entries.delete(entry);
    if (entries.size > 0) this.#groups.set(group, entries);
    return entry;
  }
}
