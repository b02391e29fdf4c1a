const NO_KEYS: ReadonlySet<never> = new Set();

/** Maps a value to the keys of the cached objects that have this value, like an index of client-go's `Indexer`. */
export class KeyIndex<Value extends string = string, Key extends string = string> {
  readonly #keys = new Map<Value, Set<Key>>();

  add(value: Value, key: Key): void {
    this.#keys.getOrInsertComputed(value, () => new Set()).add(key);
  }

  delete(value: Value, key: Key): void {
    const keys = this.#keys.get(value);
    if (keys?.delete(key) && keys.size === 0) this.#keys.delete(value);
  }

  keysOf(value: Value): ReadonlySet<Key> {
    return this.#keys.get(value) ?? NO_KEYS;
  }

  /** All values that have at least one key. */
  values(): IterableIterator<Value> {
    return this.#keys.keys();
  }
}
