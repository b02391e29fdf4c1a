/** Lets a command print a result once, although several clusters report it, or many objects have it. */
import { byText } from "../../model/names.ts";
import { namesText } from "../../problems/incident-text.ts";

/** What one cluster reports about one object. */
export interface Result {
  /** The cluster or context that reports it. */
  readonly source: string;
  /** Results about the same object are similar even if their texts differ, for example by a time. */
  readonly object: string;
  readonly text: string;
}

/** Results that share a line. The first one provides the text. */
export type ResultGroup<T extends Result> = readonly [T, ...T[]];

/** Groups the results about each object. */
export function groupByObject<T extends Result>(results: readonly T[]): readonly ResultGroup<T>[] {
  return Array.from(
    Map.groupBy(results, ({ object }) => object).values(),
    (same) => same.sort((a, b) => byText(a.source, b.source)) as [T, ...T[]],
  );
}

/** Like {@link groupByObject}, and then joins the objects that have the same text. */
export function groupByText<T extends Result>(results: readonly T[]): readonly ResultGroup<T>[] {
  return Array.from(
    Map.groupBy(groupByObject(results), ([{ text }]) => text).values(),
    (same) => same.flat() as [T, ...T[]],
  );
}

/**
 * Names the sources of a group, for example ` (in all clusters)` or ` (in east; similar in north and west)`.
 * @param sourceCount the number of all sources. With one, the result is empty.
 */
export function sourcesText(group: ResultGroup<Result>, sourceCount: number): string {
  if (sourceCount === 1) return "";
  const equal = new Set(group.flatMap(({ source, text }) => (text === group[0].text ? source : [])));
  if (equal.size === sourceCount) return " (in all clusters)";
  const similar = [...new Set(group.map(({ source }) => source)).difference(equal)];
  return ` (in ${namesText([...equal])}${similar.length === 0 ? "" : `; similar in ${namesText(similar)}`})`;
}
