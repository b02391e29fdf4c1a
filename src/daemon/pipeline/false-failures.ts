import { readRecovery } from "../../kubernetes/clusterset-member/stored-recovery.ts";
import type { Kubernetes } from "../../kubernetes/kubernetes.ts";
import type { Resolver } from "../resolver/resolver.ts";

/**
 * Replaces the failures that a cut-off follower has counted with those that the leader has stored. Otherwise the follower would
 * keep traffic away from healthy clusters for a hold: in its DNS answers, and in the EndpointSlices if it becomes the leader.
 */
export function forgetFalseFailures(resolver: Resolver, { informers }: Kubernetes): void {
  const { memory } = resolver;
  let hasChanged = false;
  for (const [cluster, counted] of Map.groupBy(memory.listNetworkFailures(), (each) => each.cluster)) {
    const { failures } = readRecovery(cluster, informers.members.get(cluster)?.status.recovery);
    for (const own of counted) {
      const stored = failures.find(({ service, cause }) => service === own.service && cause === own.cause);
      // An open failure is real, and the leader has not stored its end yet.
      if (stored?.isFailing || stored?.lastFailureMs === own.lastFailureMs) continue;
      memory.forget(own);
      if (stored !== undefined) memory.adopt(cluster, { failures: [stored], sizes: [] });
      hasChanged = true;
    }
  }
  if (hasChanged) resolver.enqueueAll();
}
