/**
 * The health check can stop reporting local pods as failed although they still do not respond (see `HealthCheck.hasLapsed`).
 * Their traffic then returns, but they have not recovered.
 */
import type { ClusterId } from "../../model/names.ts";
import { type Cause, causeOf } from "./causes.ts";

export const LAPSED = {
  kind: "findingLapsed",
  text: "the failed pods have not responded, but the check can no longer judge them",
} as const;

export function isRecoveryOf(self: ClusterId, { cluster, meaning }: Cause): boolean {
  return cluster === self && meaning === "recovery";
}

/** Replaces each cause that says that the local pods have recovered with one that says that they have not responded. */
export function withLapsedFindings(causes: readonly Cause[], self: ClusterId): readonly Cause[] {
  const lapsed = causeOf(LAPSED.kind, `in ${self}, ${LAPSED.text}`, self);
  return causes.map((cause) => (isRecoveryOf(self, cause) ? lapsed : cause));
}
