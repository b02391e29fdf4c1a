interface Entry<T> {
  readonly item: T;
  readonly atMs: number;
  /** Items with the same time keep the order in which they were set, so that a simulation can be repeated. */
  readonly order: number;
  /** Position in the heap. */
  index: number;
}

/** A priority queue of items by time, earliest first. Each item has one time. */
export class DeadlineHeap<T> {
  readonly #heap: Entry<T>[] = [];
  readonly #entries = new Map<T, Entry<T>>();
  #order = 0;

  get size(): number {
    return this.#heap.length;
  }

  get nextMs(): number | undefined {
    return this.#heap[0]?.atMs;
  }

  has(item: T): boolean {
    return this.#entries.has(item);
  }

  /** Adds the item, or changes its time. O(log n). */
  set(item: T, atMs: number): void {
    this.delete(item);
    const entry = { item, atMs, order: this.#order, index: this.#heap.length };
    this.#order += 1;
    this.#entries.set(item, entry);
    this.#heap.push(entry);
    this.#moveUp(entry);
  }

  delete(item: T): void {
    const entry = this.#entries.get(item);
    if (entry === undefined) return;
    this.#entries.delete(item);
    const last = this.#heap.at(-1)!;
    this.#swap(entry, last);
    this.#heap.pop();
    if (last === entry) return;
    this.#moveUp(last);
    this.#moveDown(last);
  }

  takeDue(nowMs: number): T | undefined {
    const first = this.#heap[0];
    if (first === undefined || first.atMs > nowMs) return undefined;
    this.delete(first.item);
    return first.item;
  }

  clear(): void {
    this.#heap.length = 0;
    this.#entries.clear();
  }

  #moveUp(entry: Entry<T>): void {
    while (entry.index > 0) {
      const parent = this.#heap[(entry.index - 1) >> 1]!;
      if (!isBefore(entry, parent)) return;
      this.#swap(entry, parent);
    }
  }

  #moveDown(entry: Entry<T>): void {
    while (2 * entry.index + 1 < this.#heap.length) {
      const left = this.#heap[2 * entry.index + 1]!;
      const right = this.#heap[2 * entry.index + 2];
      const child = right !== undefined && isBefore(right, left) ? right : left;
      if (!isBefore(child, entry)) return;
      this.#swap(entry, child);
    }
  }

  #swap(a: Entry<T>, b: Entry<T>): void {
    const { index } = a;
    a.index = b.index;
    b.index = index;
    this.#heap[a.index] = a;
    this.#heap[b.index] = b;
  }
}

function isBefore<T>(a: Entry<T>, b: Entry<T>): boolean {
  return a.atMs === b.atMs ? a.order < b.order : a.atMs < b.atMs;
}
