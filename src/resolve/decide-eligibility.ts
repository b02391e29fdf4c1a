import { MAX_LEFT_OUT_RATIO, type ProbeRules } from "../model/failover.ts";
import type { ServiceHealth } from "../model/health.ts";
import {
  type Eligibility,
  hasFailure,
  hasFamily,
  type ImportedEndpoint,
  type ImportedService,
} from "../model/imported-service.ts";
import { type EligibilityRules, eligibilityOf, isExpired } from "./selection/cluster-eligibility.ts";
import type { ClusterFacts } from "./selection/cluster-facts.ts";
import { failureAt } from "./selection/endpoint-failures.ts";
import type { Flaps } from "./selection/flap-damping.ts";
import type { Candidate } from "./selection/plan.ts";
import { isUsable, mayTakeOver } from "./selection/plan-traffic.ts";
import { isOnDownNode, maxLeftOut } from "./selection/port-groups.ts";

/** A cluster with its tier, and with all evidence about its state. */
export interface Evidence extends Omit<Candidate, "eligibility"> {
  readonly facts: ClusterFacts;
  readonly health: ServiceHealth;
  /** Present if another cluster is the primary. */
  readonly exclusion: Eligibility | undefined;
}

interface Service extends Pick<ImportedService, "type" | "ipFamilies"> {
  readonly probe: ProbeRules | undefined;
  readonly hasPolicy: boolean;
}

/** Decides whether each cluster may get traffic. Later steps read the result, and never change it. */
export function decideEligibility(
  clusters: readonly Evidence[],
  rules: EligibilityRules,
  service: Service,
): readonly Candidate[] {
  const decide = (causesHold: (flaps: Flaps) => boolean) => {
    const flapsOf: EligibilityRules["flapsOf"] = (cluster) => rules.flapsOf(cluster).filter(causesHold);
    return withoutStaleClusters(clusters, { ...rules, flapsOf }, service);
  };
  return service.hasPolicy ? decide(() => true) : withDefaultHolds(decide, service);
}

function toCandidate({ facts, health, exclusion, ...place }: Evidence, rules: EligibilityRules): Candidate {
  const failsProbes = health.probeResult === "unresponsive";
  if (exclusion === undefined)
    return { ...place, failsProbes, eligibility: eligibilityOf(facts, { ...rules, health }) };
  return { ...place, eligibility: { ...exclusion, ...(isExpired(facts, rules) && { isExpired: true }) } };
}

/**
 * The responses of an unreachable cluster do not count if more of its endpoints have failed than the limit for overloads allows,
 * and another cluster works. Their replacements are not known here, so the few that are left would get all traffic.
 */
function withoutStaleClusters(
  clusters: readonly Evidence[],
  rules: EligibilityRules,
  { probe }: Service,
): readonly Candidate[] {
  const candidates = clusters.map((each) => toCandidate(each, rules));
  const stale = candidates.filter((each) =>
    isMostlyStale(each, probe?.maxLeftOutRatio ?? MAX_LEFT_OUT_RATIO),
  );
  if (stale.length === 0 || !candidates.some((each) => !stale.includes(each) && works(each)))
    return candidates;
  return candidates.map((each, at) =>
    stale.includes(each) ? toCandidate({ ...clusters[at]!, health: {} }, rules) : each,
  );
}

function isMostlyStale({ eligibility, imported }: Candidate, maxLeftOutRatio: number): boolean {
  if (eligibility.kind !== "responsive") return false;
  const ready = imported.endpoints.filter((each) => each.endpoint.ready && !isOnDownNode(each));
  return Map.groupBy(ready, ({ endpoint }) => endpoint.family)
    .values()
    .some((pods) => pods.filter(hasFailure).length > maxLeftOut(pods.length, maxLeftOutRatio));
}

function works(candidate: Candidate): boolean {
  const { endpoints } = candidate.imported;
  return mayTakeOver(candidate) && endpoints.some(({ endpoint, failure }) => endpoint.ready && !failure);
}

/** Without a policy, a cluster is held only after repeated failures, and only while other clusters can take its traffic. */
function withDefaultHolds(
  decide: (causesHold: (flaps: Flaps) => boolean) => readonly Candidate[],
  service: Service,
): readonly Candidate[] {
  const withHolds = decide(({ count, isOfPods }) => count > 1 && !isOfPods);
  if (!withHolds.some(({ eligibility }) => eligibility.kind === "recovering")) return withHolds;
  const working = findWorkingEndpoints(withHolds, service);
  if (working.length > 0 && service.type !== "Headless") return withHolds;
  const withoutHolds = decide(() => false);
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
