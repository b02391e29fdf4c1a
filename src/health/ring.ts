/** A set that returns its items in round-robin order. */
export class Ring<T> extends Set<T> {
  #cursor = this.values();

  /** @returns undefined if the ring is empty */
  next(): T | undefined {
    const { done, value } = this.#cursor.next();
    if (!done) return value;
    this.#cursor = this.values();
    return this.#cursor.next().value;
  }

  /**
   * Yields each item once. If the caller stops early, the next round continues where this round stopped. After a complete round, the next
   * round starts one item later: a, b, c is followed by b, c, a.
   */
  *round(): Generator<T> {
    for (let left = this.size; left > 0; left -= 1) yield this.next()!;
    this.next();
  }
}

/** Yields the first item of each lane, then the second item of each, and so on. */
export function* interleave<T>(lanes: Iterable<Iterator<T>>): Generator<T> {
  for (let open = lanes, left: Iterator<T>[] = []; ; open = left, left = []) {
    for (const lane of open) {
      const next = lane.next();
      if (next.done) continue;
      left.push(lane);
      yield next.value;
    }
    if (left.length === 0) return;
  }
}
