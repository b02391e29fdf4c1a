import { LEAVING_REASON } from "../../model/drain-reason.ts";
import { DEFAULT_WEIGHT } from "../../model/failover.ts";
import type { LocalRestriction } from "../../model/imported-service.ts";
import type { MemberPolicy, MemberView } from "../../model/member.ts";
import type { ServiceRecord } from "../../model/record.ts";
import type { ClusterFacts } from "./cluster-facts.ts";

/**
 * Returns the drain or maintenance (`duty`) of a cluster. The cluster can report one, and its ClusterSetMember in this cluster
 * can set one. Maintenance wins over a drain.
 */
export function trafficRestrictionOf(
  { self, record }: Pick<MemberView, "self" | "record">,
  { duty: local, announced }: MemberPolicy,
): LocalRestriction | undefined {
  const reported = (record ?? announced)?.duty;
  if (self && local !== undefined) return { ...local, by: "itself" };
  if (local !== undefined && !(local.kind === "draining" && reported?.kind === "maintenance"))
    return { ...local, by: "us" };
  if (reported === undefined && record?.state === "leaving" && !self)
    return { kind: "draining", reason: LEAVING_REASON, by: "itself" };
  return reported && { ...reported, by: "itself" };
}

/** Returns the facts of a cluster for one service: a drained export is treated as a drained cluster. */
export function withExportDrain(facts: ClusterFacts, { drain }: ServiceRecord): ClusterFacts {
  return drain && !facts.restriction ? { ...facts, restriction: { ...drain, by: "export" } } : facts;
}

/**
 * Returns the weight of a cluster. A cluster can lower its own weight. Only the ClusterSetMember in this cluster can raise the
 * weight above the default, because a higher weight takes traffic from other clusters.
 */
export function weightOf({ record }: Pick<MemberView, "record">, policy: MemberPolicy): number | undefined {
  const reported = (record ?? policy.announced)?.weight;
  if (policy.weight !== undefined || reported === undefined) return policy.weight;
  return Math.min(reported, DEFAULT_WEIGHT);
}
