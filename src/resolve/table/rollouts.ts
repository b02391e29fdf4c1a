import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { countsAsReady, isPresent } from "../../model/pods.ts";
import { addressesOf, countEndpoints, haveSameEndpoints } from "./compact-endpoints.ts";

/** A rollout lasts this long after a pod was added or deleted, because the next one may have no address yet. */
const SETTLE_MS = 30_000;
/** After this time, a rollout counts as stuck: the default `progressDeadlineSeconds` of a Deployment. */
const DEADLINE_MS = 600_000;

/** Notices rollouts and scaling, so that reports do not warn of their passing states. All times are monotonic, ms. */
export class Rollouts {
  readonly #byService = new Map<ServiceName, { readonly firstMs: number; lastMs: number }>();

  /** Must be called with each result of a service. @returns when its rollout ends unless more changes; undefined if it has none */
  update(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
    nowMs: number,
  ): number | undefined {
    if (before === undefined || after === undefined || !hasShares(after)) {
      this.#byService.delete(service);
      return undefined;
    }
    // A rollout that is past its deadline is forgotten only once it has settled, so that endless changes do not hide a warning.
    const isSettled = nowMs - (this.#byService.get(service)?.lastMs ?? nowMs) >= SETTLE_MS;
    if (isSettled && this.#endMsOf(before) <= nowMs) this.#byService.delete(service);
    if (after.clusters.some((each) => hasOtherPods(before, each)))
      this.#byService.getOrInsert(service, { firstMs: nowMs, lastMs: nowMs }).lastMs = nowMs;
    const endMs = this.#endMsOf(after);
    return endMs > nowMs ? endMs : undefined;
  }

  #endMsOf({ service, clusters }: ImportedService): number {
    const rollout = this.#byService.get(service);
    if (rollout === undefined) return 0;
    const deadlineMs = rollout.firstMs + DEADLINE_MS;
    return clusters.some(hasUnreadyPods) ? deadlineMs : Math.min(deadlineMs, rollout.lastMs + SETTLE_MS);
  }
}

/** Only these services can have the warnings that a rollout delays. */
function hasShares({ failover, clusters }: ImportedService): boolean {
  return failover !== undefined || clusters.some(({ backingPods }) => backingPods);
}

function hasOtherPods({ clusters }: ImportedService, after: ImportedCluster): boolean {
  const before = clusters.find(({ cluster }) => cluster === after.cluster);
  if (before === undefined) return false;
  if (before.backingPods?.total !== after.backingPods?.total) return true;
  return !haveSameEndpoints(before, after) && listPods(before) !== listPods(after);
}

function listPods(cluster: ImportedCluster): string {
  return addressesOf(cluster, ({ endpoint }) => isPresent(endpoint)).join();
}

function hasUnreadyPods(cluster: ImportedCluster): boolean {
  const { ready = 0, total = 0 } = cluster.backingPods ?? {};
  return ready < total || countEndpoints(cluster, ({ endpoint }) => !countsAsReady(endpoint)) > 0;
}
