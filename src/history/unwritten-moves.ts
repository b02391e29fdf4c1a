import { namespaceOf, type ServiceName } from "../model/names.ts";
import type { ProblemCode } from "../model/problems.ts";
import { listText } from "../text/printable.ts";
import { beginsState, type Entry, mayOmit, type ReportedEntry } from "./entry.ts";
import { isOldMove, unwrittenMoveText } from "./old-sentences.ts";

/** The problems that keep a move from the EndpointSlices, and how long after the move each can be detected. */
const DETECTION_MS: ReadonlyMap<string | undefined, number> = new Map<ProblemCode, number>([
  ["ImportRefused", 15_000],
  ["WrongEndpoints", 25_000],
  ["EndpointsMissing", 25_000],
  ["ApiUnavailable", 15_000],
  ["NoSequencer", 25_000],
]);

/** No such problem concerns an older move. */
export const MAX_DETECTION_MS = Math.max(...DETECTION_MS.values());

export function isWriteProblem({ code }: Pick<Entry, "code">): boolean {
  return DETECTION_MS.has(code);
}

/** A move is recorded when it is decided. This corrects its message if writes to the Kubernetes API failed at that time. */
export function markUnwrittenMoves(entries: readonly ReportedEntry[]): readonly ReportedEntry[] {
  const failures = entries.filter((entry) => isWriteProblem(entry) && beginsState(entry));
  const newCauses = entries.filter((entry) => entry.kind === "move" && beginsState(entry) && !isMove(entry));
  return entries.map((move) => {
    if (!isMove(move)) return move;
    const endMs = findEndMs(move, newCauses);
    const found = failures.filter((failure) => isDuring({ ...move, endMs }, failure));
    const message = correctMessage(move, found);
    return message === undefined ? move : { ...move, message, unwritten: true };
  });
}

function isMove(entry: Entry): boolean {
  return entry.to !== undefined || isOldMove(entry);
}

/** An entry that only names a new cause ends the entry of a move, but the move still has to be written. */
function findEndMs(move: Entry, newCauses: readonly Entry[]): number | undefined {
  return newCauses.reduce((endMs, next) => (next.atMs === endMs ? next.endMs : endMs), move.endMs);
}

/** @returns undefined if none of the failures can concern a service of the move */
function correctMessage(move: Entry, failures: readonly Entry[]): string | undefined {
  // Version 0.10.0 did not record whether the moves before a failure of the whole cluster were written.
  const certain = failures.filter((failure) =>
    failure.count === 0
      ? failure.unwrittenSinceMs !== undefined || failure.atMs <= move.atMs
      : move.services.some((each) => affects(failure, move, each)),
  );
  if (certain.length === 0) {
    const possible = failures.filter((failure) => failure.count === 0 || mayAffect(failure, move));
    if (possible.length === 0) return undefined;
    return `${move.message}. Writes to Kubernetes may have failed (${codesText(possible)})`;
  }
  const affected = move.services.filter((each) => certain.some((failure) => affects(failure, move, each)));
  return affected.length === move.services.length
    ? `${unwrittenMoveText(move)}. Writes to Kubernetes failed (${codesText(certain)})`
    : `${move.message}. Writes to Kubernetes failed for ${listText(affected)} (${codesText(certain)})`;
}

function codesText(failures: readonly Entry[]): string {
  return [...new Set(failures.map(({ code }) => code))].join(", ");
}

function isDuring(move: Entry, failure: ReportedEntry): boolean {
  const { code, atMs, endMs = atMs, lasting, unwrittenSinceMs = atMs - DETECTION_MS.get(code)! } = failure;
  const isBeforeNextMove = atMs <= (move.endMs ?? Infinity);
  return move.atMs >= unwrittenSinceMs && (lasting || move.atMs < endMs) && isBeforeNextMove;
}

function affects(failure: Entry, move: Entry, service: ServiceName): boolean {
  return failure.count === 0 || (failure.attached === move.attached && failure.services.includes(service));
}

/** Large entries omit names. In a report on a service that it omits, a move has no names at all. */
function mayAffect(failure: Entry, { attached, services }: Entry): boolean {
  if (failure.attached !== attached) return false;
  return services.length === 0 || services.some((each) => mayOmit(failure, namespaceOf(each)));
}
