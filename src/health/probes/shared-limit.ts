/** A namespace may take more only while its usage is below this factor times the free amount. With 4, one namespace alone stops at 80 %. */
const SHARE_OF_FREE = 4;

/** A limit that all namespaces share. One namespace alone can use at most 80 %, so that room is left for namespaces that use less. */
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
