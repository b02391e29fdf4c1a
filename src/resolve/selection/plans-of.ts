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
  const { failover, type, ipFamilies } = imported;
  const candidates = candidatesOf(imported);
  const rules = failover?.rules ?? NO_POLICY.rules;
  const usesAddresses = type === "Headless";
  return planTraffic(candidates, { rules, usesAddresses, isNodeLocal: isNodeLocal(imported) }).filter(
    ({ family }) => usesAddresses || ipFamilies.includes(family),
  );
}

/** The clusters of a resolved service, as its plans have received them. */
export function candidatesOf({ clusters, failover }: ImportedService): readonly Candidate[] {
  return clusters.map((exporter) => {
    const { eligibility = { kind: "serving" }, weight = DEFAULT_WEIGHT, failsProbes = false } = exporter;
    const policyTier = failover === undefined ? ONE_TIER : exporter.policyTier;
    return { imported: exporter, eligibility, policyTier, weight, failsProbes };
  });
}
