import { hasFamily, type ImportedEndpoint, type ImportedService } from "../model/imported-service.ts";
import { failureAt } from "./selection/endpoint-failures.ts";
import type { Flaps } from "./selection/flap-damping.ts";
import type { Candidate } from "./selection/plan.ts";
import { isUsable } from "./selection/plan-traffic.ts";

type Service = Pick<ImportedService, "type" | "ipFamilies">;

/** Without a policy, a cluster is held only after repeated failures, and only while other clusters can take its traffic. */
export function withDefaultHolds(
  listCandidates: (causesHold: (flaps: Flaps) => boolean) => readonly Candidate[],
  service: Service,
): readonly Candidate[] {
  const withHolds = listCandidates(({ count, isOfPods }) => count > 1 && !isOfPods);
  if (!withHolds.some(({ eligibility }) => eligibility.kind === "recovering")) return withHolds;
  const working = findWorkingEndpoints(withHolds, service);
  if (working.length > 0 && service.type !== "Headless") return withHolds;
  const withoutHolds = listCandidates(() => false);
  if (working.length === 0) return withoutHolds;
  // A ClusterSet IP has a last resort for each port. A headless name has one answer, which must serve all ports.
  const served = workingPortsOf(working);
  return withoutHolds.map((each, at) =>
    served.isSupersetOf(workingPortsOf(findWorkingEndpoints([each], service))) ? withHolds[at]! : each,
  );
}

function findWorkingEndpoints(
  candidates: readonly Candidate[],
  service: Service,
): readonly ImportedEndpoint[] {
  return candidates
    .filter(isUsable)
    .flatMap(({ imported }) => imported.endpoints)
    .filter(
      ({ endpoint, failure }) => endpoint.ready && failure === undefined && hasFamily(service, endpoint),
    );
}

function workingPortsOf(endpoints: readonly ImportedEndpoint[]): ReadonlySet<string> {
  return new Set(
    endpoints.flatMap((each) => each.ports.flatMap(({ name }) => (failureAt(each, name) ? [] : name))),
  );
}
