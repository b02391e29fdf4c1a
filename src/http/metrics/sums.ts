export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Adds up numbers by their labels. */
export class Sums {
  readonly #samples = new Map<string, Sample>();

  add(labels: Sample[0], value = 1): void {
    this.#add(JSON.stringify(labels), labels, value);
  }

  /** @param times factor for the added values; -1 subtracts them */
  addAll(others: Sums, times = 1): void {
    for (const [key, [labels, value]] of others.#samples) this.#add(key, labels, value * times);
  }

  get samples(): readonly Sample[] {
    return [...this.#samples.values()].filter(([, value]) => value !== 0);
  }

  #add(key: string, labels: Sample[0], value: number): void {
    this.#samples.set(key, [labels, value + (this.#samples.get(key)?.[1] ?? 0)]);
  }
}

export function countBy<T>(items: Iterable<T>, labelsOf: (item: T) => Sample[0]): readonly Sample[] {
  const sums = new Sums();
  for (const item of items) sums.add(labelsOf(item));
  return sums.samples;
}
