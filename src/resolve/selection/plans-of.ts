import { DEFAULT_WEIGHT } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { NO_POLICY, ONE_TIER } from "./effective-policy.ts";
import { isNodeLocal } from "./node-local.ts";
import type { Candidate, Plan } from "./plan.ts";
import { planTraffic } from "./plan-traffic.ts";

/**
 * Returns the plans from which a service was resolved. They are calculated again, because the table stores only their inputs:
 * references to endpoints would take more memory than the packed endpoints themselves.
 */
export function plansOf(imported: ImportedService): readonly Plan[] {
  const { clusters, failover, type, ipFamilies } = imported;
  const candidates = clusters.map((exporter): Candidate => {
    const { eligibility = { kind: "serving" }, weight = DEFAULT_WEIGHT } = exporter;
    const policyTier = failover === undefined ? ONE_TIER : exporter.policyTier;
    return { imported: exporter, eligibility, policyTier, weight };
  });
  const rules = failover?.rules ?? NO_POLICY.rules;
  const usesAddresses = type === "Headless";
  return planTraffic(candidates, { rules, usesAddresses, isNodeLocal: isNodeLocal(imported) }).filter(
    ({ family }) => usesAddresses || ipFamilies.includes(family),
  );
}
