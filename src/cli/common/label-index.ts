/** The labels in a file of manifests can have any type. */
type Labels = Readonly<Record<string, unknown>>;

/** Finds the pods or workloads that a Service selects, without comparing each Service of a namespace with each of them. */
export class LabelIndex<Item> {
  readonly #labelsOf: (item: Item) => Labels;
  /** By the namespace and the key of a label, and then by its value. */
  readonly #items = new Map<string, Map<unknown, Item[]>>();

  constructor(
    items: Iterable<Item>,
    labelsOf: (item: Item) => Labels,
    namespaceOf: (item: Item) => string | undefined,
  ) {
    this.#labelsOf = labelsOf;
    for (const item of items)
      for (const [key, value] of Object.entries(labelsOf(item))) {
        const byValue = this.#items.getOrInsertComputed(`${namespaceOf(item)} ${key}`, () => new Map());
        byValue.getOrInsertComputed(value, () => []).push(item);
      }
  }

  /** Returns the selected items in their original order. A Service with an empty selector selects none. */
  select(namespace: string | undefined, selector: Labels = {}): readonly Item[] {
    const required = Object.entries(selector);
    const [fewest = []] = required
      .map(([key, value]) => this.#items.get(`${namespace} ${key}`)?.get(value) ?? [])
      .sort((a, b) => a.length - b.length);
    return fewest.filter((item) => required.every(([key, value]) => this.#labelsOf(item)[key] === value));
  }
}
