import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { Endpoint, PodCount, ServiceExportState } from "../../model/record.ts";
import { isEligible } from "./cluster-eligibility.ts";
import { FlapDamping, type Flaps } from "./flap-damping.ts";

/** How the pods of a service in one cluster have changed. */
interface PodChange {
  readonly exporter: ImportedCluster;
  readonly readyBefore: number;
  readonly ready: number;
  /** Whether ready pods have failed. Terminating and deleted pods have not: a Deployment may have been scaled down. */
  readonly hasFailed: boolean;
}

/**
 * Counts the failovers that failed pods cause, for the `hold` of a policy: a cluster loses its last ready pod, or its tier falls
 * below `minReady`. All times are wall clock, ms.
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
  ): void {
    if (before?.failover === undefined || before.failover.source.kind === "members") {
      this.#byService.delete(service);
      return;
    }
    const flaps = this.#byService.get(service) ?? new FlapDamping();
    const changes = before.clusters.flatMap((exporter) => {
      const state = states.find(({ cluster }) => cluster === exporter.cluster);
      if (state === undefined) for (const key of keysOf(exporter.cluster)) flaps.forget(key);
      return state === undefined ? [] : changeOf(exporter, state);
    });
    for (const { exporter, ready, hasFailed } of changes) {
      if (ready > 0) flaps.recordRecovery(exporter.cluster, nowMs);
      else if (hasFailed) flaps.recordFailure(exporter.cluster, nowMs);
    }
    recordMinReady(flaps, changes, before.failover.rules.minReady, nowMs);
    flaps.sweep(nowMs);
    if (flaps.size > 0) this.#byService.set(service, flaps);
    else this.#byService.delete(service);
  }

  /** The failures from which the cluster has recovered. */
  flapsOf(service: ServiceName, cluster: ClusterId, nowMs: number, sinceMs: number): readonly Flaps[] {
    const flaps = this.#byService.get(service);
    return flaps === undefined
      ? []
      : keysOf(cluster).flatMap((key) => flaps.flapsOf(key, nowMs, sinceMs) ?? []);
  }

  /** Whether the last ready pod of the cluster has failed, and none is ready yet. */
  isFailing(service: ServiceName, cluster: ClusterId): boolean {
    return this.#byService.get(service)?.isFailing(cluster) ?? false;
  }
}

function recordMinReady(
  flaps: FlapDamping,
  changes: readonly PodChange[],
  minReady: number,
  nowMs: number,
): void {
  const tiers = [
    ...Map.groupBy(changes.filter(countsForMinReady), ({ exporter }) => exporter.policyTier!.index).values(),
  ];
  const isEnough = (tier: readonly PodChange[], field: "ready" | "readyBefore") =>
    tier.reduce((sum, change) => sum + change[field], 0) >= minReady;
  // If no tier reaches minReady, it is ignored, so no traffic has moved.
  const applies = tiers.some((tier) => isEnough(tier, "ready"));
  for (const tier of tiers) {
    for (const { exporter, hasFailed } of tier) {
      const key = minReadyKey(exporter.cluster);
      if (isEnough(tier, "ready")) flaps.recordRecovery(key, nowMs);
      else if (hasFailed && applies && isEnough(tier, "readyBefore")) flaps.recordFailure(key, nowMs);
    }
  }
}

/** A cluster that waits for its hold counts, so that a further failure extends the hold. */
function countsForMinReady({ exporter: { policyTier, weight, eligibility } }: PodChange): boolean {
  const works = eligibility === undefined || isEligible(eligibility) || eligibility.kind === "recovering";
  return works && policyTier !== undefined && weight !== 0;
}

function changeOf(exporter: ImportedCluster, state: ServiceExportState): PodChange {
  const endpoints = exporter.endpoints.map(({ endpoint }) => endpoint);
  const [was, is] = [
    countPods(endpoints, exporter.backingPods),
    countPods(state.endpoints, state.backingPods),
  ];
  const hasFailed = is.ready < was.ready && is.total - is.ready > was.total - was.ready;
  return { exporter, readyBefore: was.ready, ready: is.ready, hasFailed };
}

/** Counts in the IP family with the most pods, so that a pod with two addresses counts once. A pod on a down node is not ready. */
function countPods(endpoints: readonly Endpoint[], backingPods: PodCount | undefined): PodCount {
  const present = endpoints.filter(({ ready, terminating }) => ready || !terminating);
  const [pods = []] = [...Map.groupBy(present, ({ family }) => family).values()].sort(
    (a, b) => b.length - a.length,
  );
  const ready = pods.filter((pod) => pod.ready && !pod.isNodeDown).length;
  if (backingPods === undefined) return { ready, total: pods.length };
  return { ready: ready === 0 ? 0 : backingPods.ready, total: backingPods.total };
}

function keysOf(cluster: ClusterId): readonly string[] {
  return [cluster, minReadyKey(cluster)];
}

function minReadyKey(cluster: ClusterId): string {
  return `${cluster} minReady`;
}
