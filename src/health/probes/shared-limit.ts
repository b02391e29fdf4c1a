/** A namespace may take more of the limit while it uses less than this many times the amount that is still free. */
const SHARE_OF_FREE = 4;

/** A limit that all namespaces share. One namespace alone can use 80 % of it, and leaves room for those that use less. */
export class SharedLimit {
  readonly #used = new Map<string, number>();
  #free: number;

  constructor(max: number) {
    this.#free = max;
  }

  hasRoom(namespace: string): boolean {
    return (this.#used.get(namespace) ?? 0) < SHARE_OF_FREE * this.#free;
  }

  /** @param count negative to release */
  add(namespace: string, count: number): void {
    const used = (this.#used.get(namespace) ?? 0) + count;
    this.#free -= count;
    if (used > 0) this.#used.set(namespace, used);
    else this.#used.delete(namespace);
  }
}
