import type { JsonObject } from "../../text/json.ts";
import { fields, integer, items, text, textOrNone } from "../../text/json.ts";
import { safeMessage } from "../../text/printable.ts";
import { type CrdSchema, pruneFields } from "./crd-schema.ts";
import { optional, tight } from "./decode-metadata.ts";
import type { Condition } from "./types.ts";

export type DesiredCondition = Omit<Condition, "lastTransitionTime" | "observedGeneration">;

const MAX_REASON_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 32_768;

/**
 * Adds times and generation. `lastTransitionTime` changes only with the status.
 * @param generation `metadata.generation` of the object that the conditions describe
 */
export function nextConditions(
  wanted: readonly DesiredCondition[],
  observed: readonly Condition[],
  generation: number,
  nowMs: number,
): readonly Condition[] {
  return wanted.map(({ type, status, reason, message }) => {
    const before = observed.find((condition) => condition.type === type);
    return {
      type,
      status,
      reason: reason.slice(0, MAX_REASON_LENGTH),
      message: safeMessage(message, MAX_MESSAGE_LENGTH),
      lastTransitionTime: before?.status === status ? before.lastTransitionTime : timestamp(nowMs),
      ...(generation > 0 ? { observedGeneration: generation } : {}),
    };
  });
}

/**
 * Removes fields that the installed CRD does not have: the first releases of the MCS API have no `observedGeneration`, and no
 * conditions on ServiceImports.
 * @param status schema of the status; undefined if it cannot be read
 */
export function pruneConditions(
  conditions: readonly Condition[],
  status: CrdSchema | undefined,
): readonly Condition[] {
  if (status === undefined) return conditions;
  const all = conditions.map((condition): JsonObject => ({ ...condition }));
  return readConditions({ status: pruneFields({ conditions: all }, status) });
}

/**
 * Returns `next` plus the observed conditions of other types. Those belong to other controllers, and a status write that omits
 * them would delete them.
 */
export function withForeignConditions(
  next: readonly Condition[],
  observed: readonly Condition[],
): readonly Condition[] {
  const foreign = observed.filter(({ type }) => !next.some((condition) => condition.type === type));
  return [...foreign, ...next];
}

export function hasConditions(observed: readonly Condition[], next: readonly Condition[]): boolean {
  return next.every((condition) => {
    const before = observed.find(({ type }) => type === condition.type);
    return before !== undefined && isSameCondition(before, condition);
  });
}

function isSameCondition(a: Condition, b: Condition): boolean {
  return (
    a.status === b.status &&
    a.reason === b.reason &&
    a.message === b.message &&
    a.lastTransitionTime === b.lastTransitionTime &&
    (a.observedGeneration ?? 0) === (b.observedGeneration ?? 0)
  );
}

/** Formats a time as metav1.Time does: RFC 3339 with whole seconds. */
export function timestamp(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 19)}Z`;
}

/** Skips entries without a type. */
export function readConditions(raw: unknown): readonly Condition[] {
  const conditions = items(fields(fields(raw).status).conditions).flatMap((entry) => {
    const { type, status, reason, message, lastTransitionTime, observedGeneration } = fields(entry);
    const name = textOrNone(type);
    if (name === undefined) return [];
    return [
      {
        type: name,
        status: status === "True" || status === "False" ? status : "Unknown",
        reason: text(reason),
        message: text(message),
        lastTransitionTime: text(lastTransitionTime),
        ...optional("observedGeneration", integer(observedGeneration, 0, Number.MAX_SAFE_INTEGER)),
      } satisfies Condition,
    ];
  });
  return tight(conditions);
}
