/** Lets a command print a result once, although several clusters report it, or many objects have it. */
import { byText } from "../../model/names.ts";
import { namesText } from "../../problems/incident-text.ts";
import type { Health } from "./health.ts";
import { countText } from "./text.ts";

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

/** These codes are reported for each service, although their cause is usually its namespace. */
const NAMESPACE_CODES: readonly string[] = ["NamespaceMissing", "NotImportedEverywhere"];

/** If one cluster reports several texts about an object, they stay in different groups, so that none is lost. */
function groupByObject<T extends Result>(
  results: readonly T[],
  keyOf = ({ object }: T): string => object,
): readonly ResultGroup<T>[] {
  const texts = new Map<string, Map<string, number>>();
  const groups = Map.groupBy(results, (result) => {
    const known = texts.getOrInsertComputed(`${result.source} ${keyOf(result)}`, () => new Map());
    return `${known.getOrInsert(result.text, known.size)} ${keyOf(result)}`;
  });
  return Array.from(
    groups.values(),
    (same) => same.sort((a, b) => byText(a.source, b.source)) as [T, ...T[]],
  );
}

/** One line for each object, with the clusters that report it. */
export function linesByObject(results: readonly Result[], sourceCount: number): readonly string[] {
  return groupByObject(results).map((group) => group[0].text + sourcesText(group, sourceCount));
}

/**
 * Groups the problems of one code: those about one object, and then the objects for which the same clusters report the same text.
 * @param isWide whether each problem is a group of its own
 * @returns first the group that most clusters report, because a cluster that is cut off reports all others
 */
export function groupProblems<T extends Result>(
  code: string,
  problems: readonly T[],
  isWide: boolean,
): readonly ResultGroup<T>[] {
  if (isWide) return problems.map((problem) => [problem]);
  const byObject = NAMESPACE_CODES.includes(code)
    ? groupByObject(problems, (problem) => `${namespaceOf(problem)} ${problem.text}`)
    : groupByObject(problems);
  const byCause = Map.groupBy(byObject, (group) => [group[0].text, ...sourcesOf(group)].join());
  return Array.from(byCause.values(), (same) => same.flat() as [T, ...T[]]).sort(
    (a, b) => sourcesOf(b).size - sourcesOf(a).size,
  );
}

/** For example `shop/cart and shop/db`, or `20 services in shop`. */
export function describeObjects(code: string, group: ResultGroup<Result>): string {
  const objects = [...new Set(group.map(({ object }) => object))];
  return NAMESPACE_CODES.includes(code) && objects.length > 1
    ? `${countText(objects.length, "service")} in ${namesText(group.map(namespaceOf))}`
    : namesText(objects);
}

/**
 * Names the sources of a group, for example ` (in east; similar in north and west)`. Empty if all sources report the same.
 * @param sourceCount the number of all sources
 */
export function sourcesText(group: ResultGroup<Result>, sourceCount: number): string {
  const equal = sourcesOf(group.filter(({ text }) => text === group[0].text));
  if (equal.size === sourceCount) return "";
  const similar = [...sourcesOf(group).difference(equal)];
  return ` (in ${namesText([...equal])}${similar.length === 0 ? "" : `; similar in ${namesText(similar)}`})`;
}

/** Adds the name by which the output refers to each cluster: its id, which is often much shorter than its context, if that is unique. */
export function withSources<T extends { readonly context: string }>(
  reports: readonly T[],
  idOf: (report: T) => string | undefined,
): readonly (T & Pick<Result, "source">)[] {
  const byId = Map.groupBy(reports, idOf);
  return reports.map((report) => {
    const id = idOf(report);
    return { ...report, source: id !== undefined && byId.get(id)!.length === 1 ? id : report.context };
  });
}

const HEALTH_TEXTS: Readonly<Record<Health, string>> = {
  critical: "critical",
  warning: "with warnings",
  ok: "healthy",
  unknown: "unknown",
};

const NO_ANSWER = "without an answer";

/** For example `all healthy`, or `2 critical, 5 healthy, 1 without an answer`. */
export function countHealth(
  answers: readonly { readonly health: Health; readonly error?: string | undefined }[],
): string {
  const counts = Map.groupBy(answers, ({ health, error }) =>
    error === undefined ? HEALTH_TEXTS[health] : NO_ANSWER,
  );
  return [...Object.values(HEALTH_TEXTS), NO_ANSWER]
    .flatMap((text) =>
      counts.has(text) ? `${counts.size === 1 ? "all" : counts.get(text)!.length} ${text}` : [],
    )
    .join(", ");
}

function sourcesOf(results: readonly Result[]): ReadonlySet<string> {
  return new Set(results.map(({ source }) => source));
}

function namespaceOf({ object }: Result): string {
  return object.split("/", 1)[0]!;
}
