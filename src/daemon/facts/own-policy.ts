import type { FailoverPolicyObject } from "../../kubernetes/objects/types.ts";
import { DEFAULT_RULES, type FailoverRules, hasPolicy } from "../../model/failover.ts";
import type { ImportedService } from "../../model/imported-service.ts";
import { nameOf, namespaceOf } from "../../model/names.ts";
import { writeRules } from "../../model/write-failover.ts";
import { NO_POLICY } from "../../resolve/selection/effective-policy.ts";

/** The rules that come closest to no policy. `activePassive` would ask for a standby, and for the same policy in all clusters. */
const ALL_CLUSTERS: FailoverRules = {
  ...NO_POLICY.rules,
  tiers: [{ kind: "labels", selector: [] }],
  mode: "spill",
  panicThreshold: 0,
};

/**
 * The manifest of a FailoverPolicy for only this service, with the rules that are in effect. A user can change it without an
 * effect on other services.
 * @param applied the FailoverPolicy that applies now
 */
export function ownPolicyOf(imported: ImportedService, applied: FailoverPolicyObject | undefined): object {
  const name = nameOf(imported.service);
  return {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: {
      // A policy for several services is often named after one of them.
      name: applied?.policy?.target.kind === "import" ? applied.meta.name : `${name}.only`,
      namespace: namespaceOf(imported.service),
    },
    // The empty list lets a JSON patch add a weight, and a merge patch with this manifest remove it.
    spec: { weights: [], ...(applied?.spec ?? writeRules(rulesOf(imported))), targetRef: { name } },
  };
}

function rulesOf({ failover, trafficDistribution }: ImportedService): FailoverRules {
  if (hasPolicy(failover)) return failover.rules;
  return trafficDistribution === undefined ? ALL_CLUSTERS : DEFAULT_RULES;
}
