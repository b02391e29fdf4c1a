/** The rules for a headless service whose pods have names, some of which only `publishNotReadyAddresses` lists. */
import assert from "node:assert/strict";
import type { ClusterId } from "../../../../src/model/names.ts";
import type { Endpoint } from "../../../../src/model/record.ts";
import type { Outputs } from "./clients.ts";

/** A pod as the importing cluster knows it, with the state of its cluster. */
export interface KnownPod extends Endpoint {
  readonly cluster: ClusterId;
  readonly isRunning: boolean;
  /** Undefined while its cluster is reachable. */
  readonly lostAtMs: number | undefined;
  /** Its cluster has been unreachable for long enough to expire. */
  readonly hasExpired: boolean;
  readonly isDrained: boolean;
  /** Its cluster has weight 0, or may be in a hold. */
  readonly isAvoided: boolean;
  readonly mayBeOnDownNode: boolean;
  /** What the health check has found in its cluster. */
  readonly path: string | undefined;
}

/**
 * @param pods those of one IP family that the policy allows
 * @param lookUp returns the addresses of that family for the labels before the name of the service, such as `db-0.west.`
 * @param problems those of the service
 */
export function judgeNamedPods(
  pods: readonly KnownPod[],
  lookUp: (prefix: string) => readonly string[],
  problems: Outputs["problems"],
): void {
  for (const { hostname, cluster, address, ready } of pods)
    assert.deepEqual(
      lookUp(`${hostname}.${cluster}.`),
      ready ? [address] : [],
      `${hostname}.${cluster} resolves exactly while Kubernetes lists it`,
    );
  const answered = pods.filter(({ address }) => lookUp("").includes(address));
  const usable = pods.filter((pod) => isReady(pod) && !pod.mayBeOnDownNode);
  if (usable.some((pod) => !pod.hasExpired && !(pod.isDrained && !isReachable(pod))))
    assert.ok(answered.some(isReady), "an unready pod does not replace the ready pods of another cluster");
  if (usable.some(isReachable))
    assert.ok(
      answered.every((pod) => isReachable(pod) || pod.path === "responsive"),
      "a ready pod that can be reached replaces the pods of failed clusters",
    );
  const warnings = problems.filter(({ severity }) => severity !== "info");
  if (!answered.some(isReady))
    assert.notEqual(warnings.length, 0, "a service without a ready pod has a warning");
  if (usable.some((pod) => isReachable(pod) && !pod.isDrained && !pod.isAvoided))
    assert.ok(!warnings.some(({ code }) => code === "LastResort"), "one ready pod is no last resort");
}

function isReady({ ready, serving }: KnownPod): boolean {
  return ready && serving;
}

function isReachable({ lostAtMs, path }: KnownPod): boolean {
  return lostAtMs === undefined && path !== "unresponsive";
}
