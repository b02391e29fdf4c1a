import type { RecoveryDelay } from "../../model/failover.ts";
import type { Eligibility } from "../../model/imported-service.ts";
import { isReachable } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import { type ClusterFacts, effectivePeerState } from "./cluster-facts.ts";
import { type Flaps, recoveryEndMs } from "./flap-damping.ts";

/** Whether the endpoints of a cluster respond to probes. */
export type ProbeResult = Extract<Eligibility["kind"], "responsive" | "unresponsive">;

/** All times are wall clock, ms. */
interface EligibilityRules {
  readonly self: ClusterId;
  readonly nowMs: number;
  readonly expireAfterMs: number;
  /** How long this cluster could reach no other cluster since `sinceMs`: see {@link IsolationLog}. */
  readonly isolatedMsSince: (sinceMs: number) => number;
  readonly recoveryDelay: RecoveryDelay;
  readonly flapsOf: (cluster: ClusterId) => readonly Flaps[];
  /** Result of probing the cluster's endpoints; undefined if they are not probed. */
  readonly probeResultOf: (cluster: ClusterId) => ProbeResult | undefined;
  /** When this cluster lost its last reachable peer. Present only with `onIsolation: Freeze`, which leaves traffic unchanged. */
  readonly frozenSinceMs?: number;
}

/** Clusters that became unreachable at most this long before `frozenSinceMs` belong to the same outage, and are frozen too. */
export const SAME_OUTAGE_MS = 60_000;

export function eligibilityOf(facts: ClusterFacts, rules: EligibilityRules): Eligibility {
  const eligibility = checkReachability(facts, rules);
  if (!isEligible(eligibility)) return eligibility;
  return facts.restriction ?? checkRecovery(facts.cluster, rules) ?? eligibility;
}

function checkReachability(facts: ClusterFacts, rules: EligibilityRules): Eligibility {
  const { cluster, sinceMs, pathEvidence } = facts;
  const isSelf = cluster === rules.self;
  const probed = isSelf ? undefined : rules.probeResultOf(cluster);
  if (isSelf || isReachable(effectivePeerState(facts)))
    return {
      kind: probed === "unresponsive" || pathEvidence === "unresponsive" ? "unresponsive" : "serving",
    };
  // Probes concern this service, and the path check only some endpoints of the cluster.
  if ((probed ?? pathEvidence) === "responsive") return { kind: "responsive", sinceMs };
  const { frozenSinceMs = Number.POSITIVE_INFINITY } = rules;
  const wasInUse = pathEvidence !== "unresponsive";
  if (wasInUse && sinceMs >= frozenSinceMs - SAME_OUTAGE_MS) return { kind: "frozen", sinceMs };
  return { kind: isExpired(facts, rules) ? "expired" : "unreachable", sinceMs };
}

/**
 * Whether a cluster has been unreachable for `expireAfterMs`, so that its endpoints are removed. The state from before a restart
 * (`restoredVerdict`) does not count, because this cluster's own network may have been the cause.
 */
function isExpired({ verdict, sinceMs }: ClusterFacts, rules: EligibilityRules): boolean {
  const unreachableMs = rules.nowMs - sinceMs - rules.isolatedMsSince(sinceMs);
  return verdict === "unreachable" && unreachableMs >= rules.expireAfterMs;
}

function checkRecovery(cluster: ClusterId, rules: EligibilityRules): Eligibility | undefined {
  const waits = rules.flapsOf(cluster).map((flaps) => {
    return { untilMs: recoveryEndMs(flaps, rules.recoveryDelay), flapCount: flaps.count };
  });
  const [last] = waits.filter(({ untilMs }) => untilMs > rules.nowMs).sort((a, b) => b.untilMs - a.untilMs);
  return last && { kind: "recovering", ...last };
}

type Eligible = Extract<Eligibility, { readonly kind: "serving" | "responsive" | "frozen" }>;

/** Whether the ready endpoints of the cluster are used in the normal order, and not only as a last resort. */
export function isEligible(eligibility: Eligibility): eligibility is Eligible {
  const { kind } = eligibility;
  return kind === "serving" || kind === "responsive" || kind === "frozen";
}

/** Whether the cluster is unreachable, or its endpoints do not respond. */
export function hasFailed({ kind }: Eligibility): boolean {
  return kind === "unreachable" || kind === "expired" || kind === "unresponsive";
}
