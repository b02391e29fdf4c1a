import { DAY_MS, isFailure, LEVELS, type Level, MAX_AGE_MS } from "../../history/entry.ts";
import { lengthText, listNotes, messageText, servicesText, shownLevel } from "../../history/history-text.ts";
import { type HistoryDocument, reaches } from "../../history/report.ts";
import { combineHistories, type Row } from "../../history/rows.ts";
import { listText } from "../../text/printable.ts";
import { escapeStrings } from "../../text/safe-text.ts";
import { findSpans, type Period, type Span } from "./spans.ts";

/** Failures with less time between them are one incident. */
const CALM_MS = 300_000;
const MAX = { incidents: 4, headlines: 3, clusterLanes: 12, serviceLanes: 6, rows: 100 } as const;
const RANGES_MS: ReadonlyMap<string, number> = new Map([
  ["day", DAY_MS],
  ["month", MAX_AGE_MS],
]);

export interface Lane {
  readonly name: string;
  readonly isCluster: boolean;
  readonly spans: readonly (Span & { readonly length: string })[];
}

/** The response of `/page/history`. */
export interface Timeline extends Period {
  /** `day`, `month`, or the start of an incident. */
  readonly range: string;
  readonly nowMs: number;
  /** Nothing is known about the time before this. */
  readonly beganMs: number;
  /** The starts of the latest incidents. */
  readonly incidents: readonly number[];
  readonly headlines: Lane["spans"];
  readonly lanes: readonly Lane[];
  readonly rows: readonly {
    readonly atMs: number;
    readonly level: Level;
    readonly services: string;
    readonly message: string;
    readonly seenIn: string;
  }[];
  readonly notes: readonly string[];
}

/**
 * @param histories at least one
 * @param range see {@link Timeline.range}. By default the last incident of the last day, or else that day
 */
export function buildTimeline(histories: readonly HistoryDocument[], range: string): Timeline {
  const nowMs = Math.max(...histories.map((each) => each.nowMs));
  const beganMs = Math.min(...histories.map((each) => each.beganMs));
  const allRows = combineHistories(histories);
  const allSpans = findSpans(allRows, histories, nowMs);
  const incidents = findIncidents(allSpans);
  const shown = choosePeriod(range, incidents, beganMs, nowMs);
  const rows = allRows.filter((row) => row.atMs <= shown.toMs && reaches(row, shown.fromMs));
  const spans = allSpans
    .filter(({ fromMs, toMs }) => fromMs <= shown.toMs && toMs >= shown.fromMs)
    .map(withLength);
  const clusters = toLanes(
    spans,
    true,
    histories.flatMap(({ cluster, peers }) => [cluster, ...peers]),
  );
  const services = toLanes(spans, false, []);
  const lanes = [...clusters.slice(0, MAX.clusterLanes), ...services.slice(0, MAX.serviceLanes)];
  const hiddenCount = clusters.length + services.length - lanes.length;
  // Nothing is known about any lane while no cluster recorded. The lanes of those clusters have their own gaps.
  const recorders = histories.map(({ cluster }) => cluster);
  const unrecorded = findCommonGaps(spans, recorders).map(withLength);
  return escapeStrings({
    ...shown,
    nowMs,
    beganMs,
    incidents: incidents.slice(-MAX.incidents).map(({ fromMs }) => fromMs),
    headlines: lanes.flatMap((lane) => findWorst(lane.spans) ?? []).slice(0, MAX.headlines),
    lanes: lanes.map((lane) =>
      recorders.includes(lane.name) ? lane : { ...lane, spans: [...lane.spans, ...unrecorded] },
    ),
    rows: rows.slice(-MAX.rows).map(showRow),
    notes: [
      ...(hiddenCount > 0 ? [`${hiddenCount} more bars are not shown`] : []),
      ...(rows.length > MAX.rows
        ? [`kubectl causeway history lists ${rows.length - MAX.rows} earlier entries`]
        : []),
      ...listNotes(histories.map((each) => ({ ...each, sinceSeconds: (nowMs - shown.fromMs) / 1_000 }))),
    ],
  });
}

function withLength(span: Span): Lane["spans"][number] {
  return { ...span, length: lengthText(span.toMs - span.fromMs) };
}

/** @param clusters at least one */
function findCommonGaps(spans: readonly Span[], clusters: readonly string[]): readonly Span[] {
  return clusters
    .map((cluster) => spans.filter(({ level, lane }) => level === "unknown" && lane === cluster))
    .reduce((common, gaps) => common.flatMap((a) => gaps.flatMap((b) => overlapOf(a, b) ?? [])));
}

function overlapOf(a: Span, b: Span): Span | undefined {
  const [fromMs, toMs] = [Math.max(a.fromMs, b.fromMs), Math.min(a.toMs, b.toMs)];
  return fromMs < toMs ? { ...a, fromMs, toMs } : undefined;
}

function findIncidents(spans: readonly Span[]): readonly Period[] {
  const incidents: { fromMs: number; toMs: number }[] = [];
  let calmFromMs = -Infinity;
  for (const { fromMs, toMs, isLasting } of spans.filter(isFailure)) {
    if (fromMs > calmFromMs + CALM_MS) incidents.push({ fromMs, toMs });
    else incidents.at(-1)!.toMs = Math.max(incidents.at(-1)!.toMs, toMs);
    // A service that has been broken for weeks must not make one incident of all later failures.
    calmFromMs = Math.max(calmFromMs, isLasting ? fromMs : toMs);
  }
  return incidents;
}

function choosePeriod(
  range: string,
  incidents: readonly Period[],
  beganMs: number,
  nowMs: number,
): Period & Pick<Timeline, "range"> {
  const incident =
    incidents.find(({ fromMs }) => Math.abs(fromMs - Number.parseInt(range, 10)) < CALM_MS) ??
    incidents.findLast(({ toMs }) => toMs >= nowMs - DAY_MS);
  if (RANGES_MS.has(range) || incident === undefined) {
    const name = RANGES_MS.has(range) ? range : "day";
    const fromMs = Math.max(nowMs - RANGES_MS.get(name)!, Math.min(beganMs, nowMs - 60_000));
    return { range: name, fromMs, toMs: nowMs };
  }
  const { fromMs, toMs } = incident;
  const marginMs = Math.max((toMs - fromMs) / 4, 10_000);
  return { range: String(fromMs), fromMs: fromMs - marginMs, toMs: Math.min(toMs + marginMs, nowMs) };
}

/** The lanes with the worst spans come first. */
function toLanes(spans: Lane["spans"], isCluster: boolean, names: readonly string[]): readonly Lane[] {
  const byName = Map.groupBy(
    spans.filter((span) => span.isCluster === isCluster),
    ({ lane }) => lane,
  );
  return [...new Set([...byName.keys(), ...names])]
    .sort()
    .map((name) => ({ name, isCluster, spans: byName.get(name) ?? [] }))
    .sort((a, b) => byGravity(findWorst(a.spans), findWorst(b.spans)));
}

/** Gaps do not count. */
function findWorst(spans: Lane["spans"]): Lane["spans"][number] | undefined {
  return spans.filter(({ level }) => level !== "unknown").sort(byGravity)[0];
}

/** The worst level first, then a span that has not ended, and then the longest. */
function byGravity(a: Span | undefined, b: Span | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
  return (
    LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) ||
    Number(b.isLasting) - Number(a.isLasting) ||
    b.toMs - b.fromMs - (a.toMs - a.fromMs)
  );
}

function showRow(row: Row): Timeline["rows"][number] {
  return {
    atMs: row.atMs,
    level: shownLevel(row),
    services: row.count === 0 ? "" : servicesText(row, "", 3),
    message: messageText(row),
    seenIn: listText(row.seenIn),
  };
}
