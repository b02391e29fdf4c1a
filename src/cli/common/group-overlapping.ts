/** Groups the items that share a key, directly or through other items. The groups are in the order of their first items. */
export function groupOverlapping<T>(
  items: readonly T[],
  keysOf: (item: T) => Iterable<string>,
): readonly (readonly T[])[] {
  const groups = new Set<{ readonly items: T[]; keys: ReadonlySet<string> }>();
  for (const item of items) {
    const keys = new Set(keysOf(item));
    const own = { items: [item], keys };
    const [first = own, ...others] = [...groups.add(own)].filter((group) => !group.keys.isDisjointFrom(keys));
    for (const other of others) {
      first.items.push(...other.items);
      first.keys = first.keys.union(other.keys);
      groups.delete(other);
    }
  }
  return Array.from(groups, (group) => group.items);
}
