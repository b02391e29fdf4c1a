/** A set whose items take turns. */
export class Ring<T> extends Set<T> {
  #cursor = this.values();

  /** @returns undefined if the ring is empty */
  next(): T | undefined {
    const { done, value } = this.#cursor.next();
    if (!done) return value;
    this.#cursor = this.values();
    return this.#cursor.next().value;
  }

  /** Yields each item once. The next round continues where this one was left, and after a full round it starts one item later. */
  *round(): Generator<T> {
    for (let left = this.size; left > 0; left -= 1) yield this.next()!;
    this.next();
  }
}
