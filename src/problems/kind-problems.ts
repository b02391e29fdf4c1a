import { CRD_REMOVAL_GRACE_MS } from "../model/limits.ts";
import { isRecent } from "../model/member.ts";
import { showTime } from "../runtime/format-time.ts";
import type { KindFacts } from "./facts.ts";
import { type Problem, problemOf } from "./problem.ts";

export function kindProblems(kind: KindFacts, isAvailable: boolean, nowMs: number): readonly Problem[] {
  return [...stateProblems(kind, isAvailable), ...retentionProblems(kind), ...faultProblems(kind, nowMs)];
}

function retentionProblems({ kind, held }: KindFacts): readonly Problem[] {
  if (held === undefined) return [];
  const { count, remade, endsAtMs } = held;
  const message = remade
    ? `${count} were deleted with their CRD. Their settings stay in force, and the objects are created again when the CRD is back`
    : `${count} were deleted with their CRD and stay in force until ${endOfRetention(endsAtMs)}; apply them again`;
  return [problemOf("ObjectsHeld", kind, message)];
}

/** While the API does not answer, the problem ApiUnavailable covers all kinds. */
function stateProblems(kind: KindFacts, isAvailable: boolean): readonly Problem[] {
  if (kind.state === "synced") return isAvailable ? watchProblems(kind) : [];
  if (kind.state === "unknown" && !isAvailable) return [];
  const { code, message } = MISSING[kind.state];
  const because = kind.state === "absent" || kind.problem === undefined ? "" : `: ${kind.problem}`;
  const isExpected = kind.optional && kind.state === "absent";
  return [problemOf(isExpected ? "OptionalKindAbsent" : code, kind.kind, `${message}${because}`)];
}

const MISSING = {
  absent: {
    code: "KindAbsent",
    message: "The Kubernetes API does not have this kind; it is requested again every 10 s",
  },
  forbidden: {
    code: "KindForbidden",
    message:
      "The daemon may not list this kind and treats it as missing; apply deploy/rbac.yaml of this version",
  },
  unknown: { code: "KindUnknown", message: "The first list of this kind is not complete yet" },
} as const;

/** Reports a kind that the daemon can list but not watch. The daemon then lists it periodically. */
function watchProblems({ kind, problem }: KindFacts): readonly Problem[] {
  if (problem === undefined) return [];
  const message = `Changes of this kind are noticed late, because it cannot be watched: ${problem}`;
  return [problemOf("KindNotWatched", kind, message)];
}

function faultProblems({ kind, lastFault }: KindFacts, nowMs: number): readonly Problem[] {
  if (lastFault === undefined || !isRecent(lastFault.atMs, nowMs)) return [];
  const message = `A watch of the Kubernetes API failed at ${showTime(lastFault.atMs)}: ${lastFault.message}`;
  return [problemOf("WatchUnreliable", kind, message)];
}

export function endOfRetention(endsAtMs: number | undefined): string {
  return showTime(endsAtMs) ?? `${CRD_REMOVAL_GRACE_MS / 60_000} minutes after the CRD is back`;
}
