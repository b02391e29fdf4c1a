import { isDeepStrictEqual } from "node:util";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import { isInContact } from "../../model/member.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { FailoverInput, ResolveInput } from "../../resolve/resolve.ts";
import type { ClusterFacts } from "../../resolve/selection/cluster-facts.ts";
import { renew } from "../../resolve/table/compact-endpoints.ts";

/** Maximum number of services to prepare. Each result needs memory, and other changes wait for the preparation. */
const MAX_SERVICES = 1_000;

/**
 * The services of a suspected cluster are resolved again only after this delay. A suspicion changes nothing but the state that
 * reports show, and usually ends sooner. Resolving all services for it would delay the failover that follows.
 */
export const SUSPICION_DELAY_MS = 2_000;

/** Whether a cluster was in contact and is suspected now, and nothing else has changed. */
export function isOnlySuspected(before: ClusterFacts, after: ClusterFacts): boolean {
  const wasInContact = isInContact(before);
  return wasInContact && isDeepStrictEqual(after, { ...before, verdict: "suspect", sinceMs: after.sinceMs });
}

/**
 * Makes a failover faster. While a cluster is suspected to be down, the imports of its services are computed ("resolved") in
 * advance, as if the cluster were unreachable. If the cluster is then declared unreachable, these results are used.
 */
export class PreparedDemotion {
  /** The state that the cluster will have if it is declared unreachable. */
  readonly assumed: ClusterFacts;
  /** Services that are not resolved yet. */
  readonly pending: Set<ServiceName>;
  readonly #results = new Map<ServiceName, ImportedService>();
  #unreachableSinceMs: number | undefined;

  constructor(suspect: ClusterFacts, services: readonly ServiceName[]) {
    this.assumed = { ...suspect, verdict: "unreachable" };
    this.pending = new Set(services.slice(0, MAX_SERVICES));
  }

  /** Returns the input as it will be if the cluster is declared unreachable. */
  assume(input: ResolveInput): ResolveInput {
    const factsOf = (cluster: ClusterId): ClusterFacts =>
      cluster === this.assumed.cluster
        ? { ...input.factsOf(cluster), verdict: "unreachable", sinceMs: input.nowMs }
        : input.factsOf(cluster);
    const { failover } = input;
    // Its earlier failures matter only once it is reachable again.
    const flapsOf: FailoverInput["flapsOf"] = (cluster, ...rest) =>
      failover!
        .flapsOf(cluster, ...rest)
        .filter(({ isOfPods }) => isOfPods || cluster !== this.assumed.cluster);
    return { ...input, factsOf, ...(failover && { failover: { ...failover, flapsOf } }) };
  }

  add(result: ImportedService): void {
    this.#results.set(result.service, result);
  }

  /** Must be called when any input of the service has changed, other than the state of the suspected cluster. */
  discard(service: ServiceName): void {
    this.pending.delete(service);
    this.#results.delete(service);
  }

  /** Returns whether the cluster's state now equals {@link assumed}. If so, {@link take} returns the prepared results. */
  confirm(facts: ClusterFacts): boolean {
    if (!isDeepStrictEqual(facts, { ...this.assumed, sinceMs: facts.sinceMs })) return false;
    this.#unreachableSinceMs = facts.sinceMs;
    this.pending.clear();
    return true;
  }

  /** Removes and returns the result for a service. Undefined before {@link confirm}. */
  take(service: ServiceName): ImportedService | undefined {
    const [result, sinceMs] = [this.#results.get(service), this.#unreachableSinceMs];
    if (result === undefined || sinceMs === undefined) return undefined;
    this.#results.delete(service);
    const clusters = result.clusters.map((each) =>
      each.cluster === this.assumed.cluster ? withTime(each, sinceMs) : each,
    );
    return { ...result, clusters };
  }
}

function withTime(cluster: ImportedCluster, sinceMs: number): ImportedCluster {
  const { eligibility } = cluster;
  const hasTime = eligibility !== undefined && "sinceMs" in eligibility;
  return renew(cluster, { sinceMs, ...(hasTime && { eligibility: { ...eligibility, sinceMs } }) });
}
