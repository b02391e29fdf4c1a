/**
 * Finds a minimal list that still fails: removes halves first, then smaller and smaller parts (delta debugging, Zeller and
 * Hildebrandt 2002).
 * @param fails whether a part of the list still fails. It must be true for the whole list.
 */
export function shrink<T>(all: readonly T[], fails: (some: readonly T[]) => boolean): readonly T[] {
  if (all.length > 0 && fails([])) return [];
  let left = all;
  for (let size = Math.ceil(left.length / 2); left.length > 1;) {
    const smaller = withoutOne(left, size, fails);
    if (smaller !== undefined) left = smaller;
    else if (size === 1) break;
    else size = Math.ceil(size / 2);
    size = Math.min(size, Math.ceil(left.length / 2));
  }
  return left;
}

/** Removes the first run of `size` items without which the list still fails. Returns undefined if there is no such run. */
function withoutOne<T>(
  left: readonly T[],
  size: number,
  fails: (some: readonly T[]) => boolean,
): readonly T[] | undefined {
  for (let at = 0; at < left.length; at += size) {
    const rest = [...left.slice(0, at), ...left.slice(at + size)];
    if (fails(rest)) return rest;
  }
  return undefined;
}
