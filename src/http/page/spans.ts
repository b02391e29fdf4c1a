import { beginsState, type Level } from "../../history/entry.ts";
import { servicesText } from "../../history/history-text.ts";
import { SAME_CHANGE_MS } from "../../history/merge.ts";
import type { HistoryDocument } from "../../history/report.ts";
import type { Row } from "../../history/rows.ts";
import { kindOf, type ProblemCode } from "../../model/problems.ts";
import { listText } from "../../text/printable.ts";

const OUTAGES: ReadonlySet<string> = new Set<ProblemCode>([
  "NothingReady",
  "NoReachableEndpoint",
  "AttachedServiceDown",
]);

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A time in which a cluster or some services were not in their normal state. */
export interface Span extends Period {
  readonly lane: string;
  readonly isCluster: boolean;
  readonly level: Level;
  /** For example `unreachable`. */
  readonly label: string;
  readonly isLasting: boolean;
  /** The clusters that recorded it. */
  readonly seenIn: readonly string[];
}

/** @returns the oldest first. Equal spans that overlap are joined, because each cluster records its own. */
export function findSpans(
  rows: readonly Row[],
  histories: readonly HistoryDocument[],
  nowMs: number,
): readonly Span[] {
  const clusters = new Set(histories.flatMap(({ cluster, peers }) => [cluster, ...peers]));
  const joined = new Map<string, Span[]>();
  for (const span of rows.flatMap((row) => spansOf(row, clusters, nowMs))) {
    const same = joined.getOrInsert(`${span.lane} ${span.label}`, []);
    const last = same.at(-1);
    if (last === undefined || last.toMs < span.fromMs) same.push(span);
    else
      same[same.length - 1] = {
        ...last,
        toMs: Math.max(last.toMs, span.toMs),
        isLasting: last.isLasting || span.isLasting,
        seenIn: [...new Set([...last.seenIn, ...span.seenIn])].sort(),
      };
  }
  const spans = [...joined.values()].flat();
  const losses = Map.groupBy(
    spans.filter(({ label }) => label === "unreachable"),
    ({ lane }) => lane,
  );
  return spans
    .filter((span) => span.label !== "unreachable" || !isSeenOnlyByLost(span, losses))
    .map(withObservers)
    .sort((a, b) => a.fromMs - b.fromMs);
}

function withObservers(span: Span): Span {
  const observers = listText(span.seenIn);
  if (span.label === "unreachable") return { ...span, label: `unreachable from ${observers}` };
  return span.isCluster || span.level === "info"
    ? span
    : { ...span, label: `${span.label} (clients in ${observers})` };
}

/** A cluster that is cut off records all others as unreachable. The side with more observers decides which bar shows the loss. */
function isSeenOnlyByLost(span: Span, losses: ReadonlyMap<string, readonly Span[]>): boolean {
  const explains = ({ seenIn, fromMs, toMs }: Span): boolean =>
    seenIn.length > span.seenIn.length &&
    fromMs <= span.fromMs + SAME_CHANGE_MS &&
    toMs >= span.toMs - SAME_CHANGE_MS;
  return span.seenIn.every((observer) => losses.get(observer)?.some(explains));
}

function spansOf(row: Row, clusters: ReadonlySet<string>, nowMs: number): readonly Span[] {
  if (!beginsState(row) && row.kind !== "gap") return [];
  const { atMs, endMs = atMs, lasting = false, count, seenIn, kind } = row;
  return lanesOf(row, clusters).map((lane) => ({
    lane,
    isCluster: count === 0,
    // As in the list of clusters, a lost one is red.
    level: kind === "peer" ? "critical" : row.level,
    label: labelOf(row),
    fromMs: atMs,
    toMs: lasting ? nowMs : endMs,
    isLasting: lasting,
    seenIn,
  }));
}

function lanesOf(row: Row, clusters: ReadonlySet<string>): readonly string[] {
  const { count, kind, object, seenIn } = row;
  if (count > 0) return [servicesText(row, "", 1)];
  return object !== undefined && (kind !== "problem" || clusters.has(object)) ? [object] : seenIn;
}

function labelOf({ kind, code = "", level, object, count, unwritten }: Row): string {
  if (OUTAGES.has(code) || (kind === "move" && level === "critical")) return "no working endpoint";
  switch (kind) {
    case "gap":
      return "not recorded";
    case "peer":
      return "unreachable";
    case "drain":
      return count === 0 ? "drained" : `drained in ${object}`;
    case "pause":
      return "checks paused";
    case "move":
      return unwritten ? "failover not written" : "failed over";
    default:
      return kindOf(code).title;
  }
}
