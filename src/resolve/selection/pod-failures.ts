import { withoutDuplicates } from "../../model/duplicate-endpoints.ts";
import { hasPolicy } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import { countPods, isPresent, isWorking } from "../../model/pods.ts";
import type { Endpoint, PodCount, ServiceExportState } from "../../model/record.ts";
import type { StoredFailure } from "../../model/recovery.ts";
import { isEligible } from "./cluster-eligibility.ts";
import { silenceFlapKey } from "./cluster-tracker.ts";
import { FlapDamping, type Flaps } from "./flap-damping.ts";

/** How the pods of a service in one cluster have changed. */
interface PodChange {
  readonly exporter: ImportedCluster;
  readonly readyBefore: number;
  readonly ready: number;
  /** Whether a pod is present, but does not work. */
  readonly hasUnready: boolean;
  /** Whether pods that were ready have failed. Terminating and deleted pods have not: a Deployment may have been scaled down. */
  readonly hasFailed: boolean;
}

/** Failures are counted once by what Kubernetes reports, and once with the node check. A pause ignores the second count. */
interface Evidence {
  readonly works: (endpoint: Endpoint) => boolean;
  /** The key for the loss of the last pod. */
  allKey(cluster: ClusterId): string;
  minReadyKey(cluster: ClusterId): string;
}

const READINESS: Evidence = {
  works: ({ ready }) => ready,
  allKey: (cluster) => cluster,
  minReadyKey: (cluster) => `${cluster} minReady`,
};
const NODE_CHECK: Evidence = {
  works: isWorking,
  allKey: (cluster) => `${cluster} nodes`,
  minReadyKey: (cluster) => `${cluster} nodesMinReady`,
};

/**
 * Counts the failovers that failed pods cause, for the `hold` of a policy: a cluster loses its last ready pod, all its pods
 * fail their probes, or its tier falls below `minReady`. All times are wall clock, ms.
 */
export class PodFailures {
  /** Only services with a policy and a recent failure. */
  readonly #byService = new Map<ServiceName, FlapDamping>();

  /** @param before the service as it was last resolved */
  update(
    service: ServiceName,
    before: ImportedService | undefined,
    states: readonly ServiceExportState[],
    nowMs: number,
    haveProbesFailed: (cluster: ClusterId) => boolean = () => false,
  ): void {
    if (!hasPolicy(before?.failover)) {
      // Before the first result, the failures are adopted ones.
      if (before !== undefined) this.#byService.delete(service);
      return;
    }
    const flaps = this.#byService.get(service) ?? new FlapDamping();
    const { minReady, probe } = before.failover.rules;
    for (const { cluster } of before.clusters) {
      if (!states.some((state) => state.cluster === cluster))
        for (const key of keysOf(cluster)) flaps.forget(key);
      else if (probe && haveProbesFailed(cluster)) flaps.recordFailure(probesKey(cluster), nowMs);
      else flaps.recordRecovery(probesKey(cluster), nowMs);
    }
    for (const [evidence, changes] of listChanges(before.clusters, states)) {
      for (const { exporter, ready, hasUnready, hasFailed } of changes) {
        if (ready > 0 || !hasUnready) flaps.recordRecovery(evidence.allKey(exporter.cluster), nowMs);
        else if (hasFailed) flaps.recordFailure(evidence.allKey(exporter.cluster), nowMs);
      }
      recordMinReady(flaps, evidence, changes, minReady, nowMs);
    }
    flaps.sweep(nowMs);
    if (flaps.size > 0) this.#byService.set(service, flaps);
    else this.#byService.delete(service);
  }

  /** Returns the failures of one service as they would be after an {@link update} in which no probe changes. */
  preview(
    service: ServiceName,
    before: ImportedService | undefined,
    states: readonly ServiceExportState[],
    nowMs: number,
  ): PodFailures {
    const flaps = this.#byService.get(service) ?? new FlapDamping();
    const next = new PodFailures();
    next.#byService.set(service, flaps.copy());
    next.update(service, before, states, nowMs, (cluster) => flaps.isFailing(probesKey(cluster)));
    return next;
  }

  /**
   * Forgets the failures that a change of the policy or of a cluster has ended. Traffic has then returned already, and the next
   * {@link update} would move it away again for a hold.
   */
  settle({ service, clusters, failover }: ImportedService, states: readonly ServiceExportState[]): void {
    const flaps = this.#byService.get(service);
    if (flaps === undefined || failover === undefined) return;
    if (failover.rules.probe === undefined)
      for (const { cluster } of clusters) flaps.forget(probesKey(cluster));
    for (const [evidence, changes] of listChanges(clusters, states)) {
      for (const tier of listTiers(changes)) {
        const isEnough = countIn(tier, "ready") >= failover.rules.minReady;
        for (const { exporter, hasUnready } of tier) {
          const key = evidence.minReadyKey(exporter.cluster);
          if (flaps.isFailing(key) && (isEnough || !hasUnready)) flaps.forget(key);
        }
      }
    }
  }

  /** The failures from which the cluster has recovered. A new silence of its daemon replaces an adopted one. */
  flapsOf(
    service: ServiceName,
    cluster: ClusterId,
    nowMs: number,
    sinceMs: number,
    { isPaused = false, isSilent = false } = {},
  ): readonly Flaps[] {
    const flaps = this.#byService.get(service);
    if (flaps === undefined) return [];
    const keys = keysOf(cluster, isPaused).filter((key) => !isSilent || key !== silenceFlapKey(cluster));
    return keys.flatMap((key) => {
      const found = flaps.flapsOf(key, nowMs, sinceMs);
      return found && key !== silenceFlapKey(cluster) ? { ...found, isOfPods: true } : (found ?? []);
    });
  }

  list(): readonly StoredFailure[] {
    return [...this.#byService].flatMap(([service, flaps]) =>
      flaps.list().map((each) => ({ ...each, service })),
    );
  }

  /** Forgets that the probes of a service have failed in a cluster. */
  forgetProbes(service: ServiceName, cluster: ClusterId): void {
    this.#byService.get(service)?.forget(probesKey(cluster));
  }

  adopt(service: ServiceName, failure: StoredFailure): boolean {
    return this.#byService.getOrInsertComputed(service, () => new FlapDamping()).adopt(failure);
  }

  /** Whether the last ready pod of the cluster has failed, and none is ready yet. */
  isFailing(service: ServiceName, cluster: ClusterId, isPaused = false): boolean {
    const flaps = this.#byService.get(service);
    return evidenceFor(isPaused).some((evidence) => flaps?.isFailing(evidence.allKey(cluster)));
  }
}

function evidenceFor(isPaused: boolean): readonly Evidence[] {
  return isPaused ? [READINESS] : [READINESS, NODE_CHECK];
}

/** While no node is down, a failure counts only once. */
function listChanges(
  exporters: readonly ImportedCluster[],
  states: readonly ServiceExportState[],
): ReadonlyMap<Evidence, readonly PodChange[]> {
  const changesBy = (evidence: Evidence) =>
    exporters.flatMap((exporter) => {
      const state = states.find(({ cluster }) => cluster === exporter.cluster);
      return state === undefined ? [] : changeOf(exporter, state, evidence);
    });
  const reported = changesBy(READINESS);
  const hasDownNode = states.some(({ endpoints }) => endpoints.some(({ isNodeDown }) => isNodeDown));
  const checked = hasDownNode
    ? changesBy(NODE_CHECK)
    : reported.map((each) => ({ ...each, hasFailed: false }));
  return new Map([
    [READINESS, reported],
    [NODE_CHECK, checked],
  ]);
}

function recordMinReady(
  flaps: FlapDamping,
  evidence: Evidence,
  changes: readonly PodChange[],
  minReady: number,
  nowMs: number,
): void {
  const tiers = listTiers(changes);
  const isEnough = (tier: readonly PodChange[], field: "ready" | "readyBefore") =>
    countIn(tier, field) >= minReady;
  for (const tier of tiers) {
    // Traffic is elsewhere only if another tier reaches minReady, and does not wait for its own hold.
    const hasMoved = tiers.some(
      (other) =>
        other !== tier &&
        isEnough(
          other.filter(({ exporter }) => exporter.eligibility?.kind !== "recovering"),
          "readyBefore",
        ),
    );
    for (const { exporter, hasUnready, hasFailed } of tier) {
      const key = evidence.minReadyKey(exporter.cluster);
      if (hasFailed && isEnough(tier, "readyBefore") && !isEnough(tier, "ready"))
        flaps.recordFailure(key, nowMs);
      if (!flaps.isFailing(key) || (hasUnready && !isEnough(tier, "ready"))) continue;
      if (hasMoved) flaps.recordRecovery(key, nowMs);
      else flaps.forget(key);
    }
  }
}

function listTiers(changes: readonly PodChange[]): readonly (readonly PodChange[])[] {
  return [
    ...Map.groupBy(changes.filter(countsForMinReady), ({ exporter }) => exporter.policyTier!.index).values(),
  ];
}

function countIn(tier: readonly PodChange[], field: "ready" | "readyBefore"): number {
  return tier.reduce((sum, change) => sum + change[field], 0);
}

/** A cluster that waits for its hold counts, so that a further failure extends the hold. */
function countsForMinReady({ exporter: { policyTier, weight, eligibility } }: PodChange): boolean {
  const isWorking = eligibility === undefined || isEligible(eligibility) || eligibility.kind === "recovering";
  return isWorking && policyTier !== undefined && weight !== 0;
}

function changeOf(exporter: ImportedCluster, state: ServiceExportState, { works }: Evidence): PodChange {
  const endpoints = exporter.endpoints.map(({ endpoint }) => endpoint);
  const [was, is] = [
    countWorking(endpoints, exporter.backingPods, works),
    countWorking(state.endpoints, state.backingPods, works),
  ];
  const readyBefore = new Set(endpoints.filter(works).map(({ address }) => address));
  // The addresses of pods in another network are not known, only their numbers.
  const hasFailed =
    state.backingPods === undefined
      ? state.endpoints.some((each) => isPresent(each) && !works(each) && readyBefore.has(each.address))
      : is.ready < was.ready && is.total - is.ready > was.total - was.ready;
  return { exporter, readyBefore: was.ready, ready: is.ready, hasUnready: is.ready < is.total, hasFailed };
}

function countWorking(
  endpoints: readonly Endpoint[],
  backingPods: PodCount | undefined,
  works: Evidence["works"],
): PodCount {
  const pods = withoutDuplicates(endpoints);
  const ready = countPods(pods.filter(works));
  if (backingPods === undefined) return { ready, total: countPods(pods.filter(isPresent)) };
  return { ready: ready === 0 ? 0 : backingPods.ready, total: backingPods.total };
}

/** A service has its own entry for a silence only if it was adopted. */
function keysOf(cluster: ClusterId, isPaused = false): readonly string[] {
  return [
    ...evidenceFor(isPaused).flatMap((each) => [each.allKey(cluster), each.minReadyKey(cluster)]),
    silenceFlapKey(cluster),
    ...(isPaused ? [] : [probesKey(cluster)]),
  ];
}

function probesKey(cluster: ClusterId): string {
  return `${cluster} probes`;
}
