/** Reads and builds the `spec` of the Lease. The identity of a holder is `<pod>_<process id>`. */
import { integer, type JsonObject, text } from "../../text/json.ts";
import type { LeaseObject } from "../objects/types.ts";

/** Largest valid `leaseDurationSeconds`: the longest configurable duration plus the longest extension. */
const MAX_DURATION_SECONDS = 600 + 40;

/** @returns an empty string if the Lease is missing or released */
export function holderOf(lease: LeaseObject | undefined): string {
  return text(lease?.spec.holderIdentity);
}

export function podNameOf(identity: string): string {
  return identity.slice(0, Math.max(identity.lastIndexOf("_"), 0));
}

export function processIdOf(identity: string): string {
  return identity.slice(identity.lastIndexOf("_") + 1);
}

/** Returns the time without a renewal after which the Lease expires: the configured duration, plus the leader's extension. */
export function durationMsOf({ spec }: LeaseObject, configuredMs: number): number {
  const seconds = integer(spec.leaseDurationSeconds, 0, MAX_DURATION_SECONDS) ?? 0;
  return configuredMs + Math.max(seconds - Math.ceil(configuredMs / 1_000), 0) * 1_000;
}

export function nextSpec(
  lease: LeaseObject | undefined,
  holder: string,
  renewTime: string,
  durationMs: number,
): JsonObject {
  const isRenewal = holderOf(lease) === holder;
  const transitions = integer(lease?.spec.leaseTransitions, 0, Number.MAX_SAFE_INTEGER) ?? 0;
  return {
    holderIdentity: holder,
    leaseDurationSeconds: Math.ceil(durationMs / 1_000),
    acquireTime: isRenewal ? (lease?.spec.acquireTime ?? renewTime) : renewTime,
    renewTime,
    leaseTransitions: transitions + Number(!isRenewal && lease !== undefined),
  };
}

/** Formats a time as metav1.MicroTime. */
export function microTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace("Z", "000Z");
}
