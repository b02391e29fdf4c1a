import type { ProblemCode } from "../model/problems.ts";
import { listText } from "../text/printable.ts";
import { beginsState, type Entry, type ReportedEntry } from "./entry.ts";

const MOVED = "Traffic moved";

/** The problems that keep a move from the EndpointSlices, and how long after the move each can be detected. */
const DETECTION_MS: ReadonlyMap<string | undefined, number> = new Map<ProblemCode, number>([
  ["ImportRefused", 15_000],
  ["WrongEndpoints", 25_000],
  ["EndpointsMissing", 25_000],
  ["ApiUnavailable", 15_000],
  ["NoSequencer", 25_000],
]);

export function moveMessage(from: string, to: string, cause: string): string {
  return `${MOVED} from ${from} to ${to}: ${cause}`;
}

/** A move is recorded when it is decided. This corrects its message if writes to the Kubernetes API failed at that time. */
export function markUnwrittenMoves(entries: readonly ReportedEntry[]): readonly ReportedEntry[] {
  const failures = entries.filter((entry) => DETECTION_MS.has(entry.code) && beginsState(entry));
  return entries.map((move) => {
    const found = move.kind === "move" ? failures.filter((failure) => isDuring(move, failure)) : [];
    const relevant = found.filter((failure) => move.services.some((each) => affects(failure, move, each)));
    if (relevant.length === 0) return move;
    const affected = move.services.filter((each) => relevant.some((failure) => affects(failure, move, each)));
    const codes = [...new Set(relevant.map(({ code }) => code))].join(", ");
    const message =
      affected.length === move.services.length
        ? `${move.message.replace(MOVED, "Traffic should have moved")}. Writes to Kubernetes failed (${codes})`
        : `${move.message}. Writes to Kubernetes failed for ${listText(affected)} (${codes})`;
    return { ...move, message, unwritten: true };
  });
}

function isDuring(move: Entry, { code, atMs, endMs = atMs, lasting }: ReportedEntry): boolean {
  const isBeforeNextMove = atMs <= (move.endMs ?? Infinity);
  return move.atMs >= atMs - DETECTION_MS.get(code)! && (lasting || move.atMs < endMs) && isBeforeNextMove;
}

function affects(failure: Entry, move: Entry, service: Entry["services"][number]): boolean {
  return failure.count === 0 || (failure.attached === move.attached && failure.services.includes(service));
}
