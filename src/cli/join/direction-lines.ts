/** The result for one direction between two clusters. */
export interface Direction {
  readonly line: string;
  /** What the line says without the names of the clusters, before and after their number. Absent if it must be printed. */
  readonly shared?: readonly [before: string, after: string] | undefined;
}

/** Three clusters have six directions, and eight have 56. */
const MAX_EQUAL_LINES = 6;

/** Prints many equal results as one line, except with `-o wide`. */
export function directionLines(directions: readonly Direction[], isWide: boolean): readonly string[] {
  const groups = Map.groupBy(directions, ({ line, shared }) => shared?.join() ?? line);
  const printed = new Set<readonly Direction[]>();
  return directions.flatMap(({ line, shared }) => {
    const same = groups.get(shared?.join() ?? line)!;
    if (isWide || shared === undefined || same.length <= MAX_EQUAL_LINES) return line;
    if (printed.has(same)) return [];
    printed.add(same);
    return `${shared[0]} in ${same.length} of ${directions.length} directions${shared[1]}`;
  });
}
