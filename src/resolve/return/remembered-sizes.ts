import { type Failover, type FailoverRules, hasPolicy, type TierState } from "../../model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../model/names.ts";
import type { FormerSize, RememberedSize, StoredSize } from "../../model/recovery.ts";
import { isEligible, isExcluded } from "../selection/cluster-eligibility.ts";
import { hashText } from "../selection/hash.ts";
import { isNodeLocal } from "../selection/node-local.ts";
import { EPSILON } from "../selection/tier-loads.ts";
import { countPods } from "../table/compact-endpoints.ts";
import type { Table } from "../table/table.ts";
import { RecentPeak } from "./recent-peak.ts";

/** A remembered size falls in this number of steps, because each step can cause a write. */
const STEPS = 20;
/** A smaller tier is reported for this multiple of `hold.returnSeconds`: an overload is likeliest once it has all traffic. */
const REPORTED_FACTOR = 2;

interface Memory {
  /** See {@link policyHash}. */
  readonly policy: number;
  readonly peaks: Map<ClusterId, RecentPeak>;
  /** The clusters of the tiers that have lost traffic, until it has returned. */
  readonly sizes: Map<ClusterId, FormerSize>;
}

/** Remembers the sizes of the tiers that have lost traffic, for `return-loads.ts`. All times are wall clock, ms. */
export class RememberedSizes {
  /** Only services with a policy and several tiers, whose pods have changed or whose traffic has moved. */
  readonly #byService = new Map<ServiceName, Memory>();

  get(
    service: ServiceName,
    cluster: ClusterId,
    rules: FailoverRules,
    nowMs: number,
  ): RememberedSize | undefined {
    const size = this.#memoryOf(service, rules)?.sizes.get(cluster);
    if (size === undefined) return undefined;
    const { pods, takenOver, smallerSinceMs } = size;
    if (smallerSinceMs === undefined) return { pods, takenOver, leftRatio: 1 };
    const leftRatio = 1 - stepAt(smallerSinceMs, rules, nowMs) / STEPS;
    return { pods, takenOver, leftRatio, endsAtMs: smallerSinceMs + rules.returnMs };
  }

  /** When the service must be resolved again, because a size falls or is forgotten. */
  nextChangeMs({ service, failover }: ImportedService, nowMs: number): number | undefined {
    let nextMs: number | undefined;
    for (const { smallerSinceMs } of this.#byService.get(service)?.sizes.values() ?? []) {
      if (smallerSinceMs === undefined || failover === undefined) continue;
      const step = stepAt(smallerSinceMs, failover.rules, nowMs);
      const atMs =
        smallerSinceMs +
        Math.round(failover.rules.returnMs * (step < STEPS ? (step + 1) / STEPS : REPORTED_FACTOR));
      if (atMs > nowMs) nextMs = Math.min(atMs, nextMs ?? atMs);
    }
    return nextMs;
  }

  /**
   * Records where the traffic of a service goes now.
   * @returns whether `after` is outdated by that, and must be resolved again
   */
  update(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
    nowMs: number,
  ): boolean {
    if (!hasPolicy(after?.failover) || after.failover.rules.returnMs === 0 || isNodeLocal(after)) {
      this.#byService.delete(service);
      return false;
    }
    const { failover } = after;
    const policy = policyHash(failover.rules);
    const memory = this.#memoryOf(service, failover.rules) ?? createMemory(policy);
    const exporters = listWithStandby(after);
    for (const known of [memory.peaks, memory.sizes])
      for (const id of known.keys()) if (!exporters.some(({ cluster }) => cluster === id)) known.delete(id);
    if (before?.failover && policyHash(before.failover.rules) === policy)
      recordPeaks(memory, before, exporters, nowMs);
    let isOutdated = false;
    for (const tier of Map.groupBy(exporters, ({ policyTier }) => policyTier!.index).values())
      isOutdated = updateTier(memory, tier, failover, nowMs) || isOutdated;
    if (memory.peaks.size + memory.sizes.size > 0) this.#byService.set(service, memory);
    else this.#byService.delete(service);
    return isOutdated;
  }

  /** Leaves out the sizes that a new process finds by itself, such as those of a dead cluster whose pods are still listed. */
  list(table: Pick<Table, "get">): readonly StoredSize[] {
    const stored: StoredSize[] = [];
    for (const [service, { policy, sizes }] of this.#byService) {
      const imported = sizes.size > 0 ? table.get(service) : undefined;
      const isReturning = imported?.failover?.routes.some(({ tiers }) =>
        tiers.some(({ returning }) => returning),
      );
      for (const exporter of imported?.clusters ?? []) {
        const { cluster, eligibility } = exporter;
        const size = sizes.get(cluster);
        if (size && (isReturning || size.pods !== countReady(exporter) || eligibility?.kind === "expired"))
          stored.push({ ...size, cluster, service, policy });
      }
    }
    return stored;
  }

  /** Adds an item of {@link list} from another process. @returns false if this one knows as many pods, or another policy */
  adopt({ service, cluster, policy, ...size }: StoredSize): boolean {
    const memory = this.#byService.getOrInsertComputed(service, () => createMemory(policy));
    if (memory.policy !== policy || size.pods <= (memory.sizes.get(cluster)?.pods ?? -1)) return false;
    memory.sizes.set(cluster, size);
    return true;
  }

  #memoryOf(service: ServiceName, rules: FailoverRules): Memory | undefined {
    const memory = this.#byService.get(service);
    return memory !== undefined && rules.returnMs > 0 && memory.policy === policyHash(rules)
      ? memory
      : undefined;
  }
}

function createMemory(policy: number): Memory {
  return { policy, peaks: new Map(), sizes: new Map() };
}

const hashes = new WeakMap<FailoverRules, number>();

/** Identifies the settings that say where traffic goes. An edit of these applies at once, so it ends all returns. */
function policyHash(rules: FailoverRules): number {
  return hashes.getOrInsertComputed(rules, ({ tiers, after, mode, minReady, overprovisioning, weights }) =>
    hashText(JSON.stringify([tiers, after, mode, minReady, overprovisioning, weights])),
  );
}

function stepAt(sinceMs: number, { returnMs }: FailoverRules, nowMs: number): number {
  return Math.max(0, Math.min(STEPS, Math.floor((STEPS * (nowMs - sinceMs)) / returnMs)));
}

/** The clusters that can lose traffic to a later tier. */
function listWithStandby({ clusters }: ImportedService): readonly ImportedCluster[] {
  const allowed = clusters.filter(({ policyTier, eligibility }) => policyTier && !isExcluded(eligibility));
  const last = Math.max(...allowed.map(({ policyTier }) => policyTier!.index));
  return allowed.filter(({ policyTier }) => policyTier!.index < last);
}

function recordPeaks(
  memory: Memory,
  before: ImportedService,
  exporters: readonly ImportedCluster[],
  nowMs: number,
): void {
  for (const exporter of exporters) {
    const was = before.clusters.find(({ cluster }) => cluster === exporter.cluster);
    const [readyBefore, ready] = [was ? countReady(was) : 0, countReady(exporter)];
    if (readyBefore > 0 && ready !== readyBefore)
      peakOf(memory, exporter).recordChange(readyBefore, ready, countPresent(exporter), nowMs);
  }
}

function peakOf({ peaks }: Memory, { cluster }: ImportedCluster): RecentPeak {
  return peaks.getOrInsertComputed(cluster, () => new RecentPeak());
}

/** @returns whether the plan may differ with the new sizes */
function updateTier(
  memory: Memory,
  tier: readonly ImportedCluster[],
  failover: Failover,
  nowMs: number,
): boolean {
  const { sizes, peaks } = memory;
  const { index } = tier[0]!.policyTier!;
  const known = tier.map(({ cluster }) => sizes.get(cluster)).find((size) => size !== undefined);
  const takenNow = countTakenOver(tier, failover);
  if (known === undefined && takenNow === 0) return false;
  const states = failover.routes.flatMap(({ tiers }) => tiers.filter((each) => each.index === index));
  const returns = states.flatMap(({ returning }) => returning ?? []);
  if (takenNow === 0 && returns.length === 0) {
    // The return is complete. A relapse finds the size among the recent peaks.
    for (const exporter of tier) {
      const pods = sizes.get(exporter.cluster)?.pods ?? 0;
      if (pods > countReady(exporter)) peakOf(memory, exporter).add(pods, nowMs);
      sizes.delete(exporter.cluster);
    }
    return false;
  }
  const isSmaller = returns.some(({ present, former }) => present < former);
  const isOver = nowMs - (known?.smallerSinceMs ?? nowMs) >= failover.rules.returnMs;
  const startMs = isInterrupted(tier, isOver)
    ? undefined
    : (known?.smallerSinceMs ?? (isSmaller ? nowMs : undefined));
  const hasShrunk =
    returns.length > 0 && nowMs - (startMs ?? nowMs) >= REPORTED_FACTOR * failover.rules.returnMs;
  // A start in the future comes from a clock that was set back.
  const smallerSinceMs = startMs === undefined || hasShrunk ? undefined : Math.min(startMs, nowMs);
  const takenOver = Math.max(known?.takenOver ?? 0, takenNow);
  let isOutdated = smallerSinceMs !== known?.smallerSinceMs;
  for (const exporter of tier) {
    const { cluster, own } = exporter;
    const was = sizes.get(cluster);
    const most = Math.max(was?.pods ?? countReady(exporter), peaks.get(cluster)?.get(nowMs) ?? 0);
    const pods = hasShrunk ? Math.min(most, countPresent(exporter)) : most;
    if (hasShrunk) peaks.delete(cluster);
    sizes.set(cluster, { pods, takenOver, smallerSinceMs });
    // The plan of a tier without traffic needs no size. An attached Service does, because it uses each own pod at once.
    const isNeeded = states.some(({ loadRatio }) => loadRatio > 0) || (own && pods > countReady(exporter));
    isOutdated ||= isNeeded && (pods !== was?.pods || takenOver !== was.takenOver);
  }
  return isOutdated;
}

/** The traffic that passes a tier by, in pods of that tier, at the port where it is highest. */
function countTakenOver(tier: readonly ImportedCluster[], { routes }: Failover): number {
  const { index } = tier[0]!.policyTier!;
  const isTier = (each: TierState) => each.index === index;
  // A tier has not lost the traffic of a port that only other tiers have.
  const served = routes.filter(({ tiers }) => tiers.some(isTier));
  const counts = (served.length > 0 ? served : routes).map(({ tiers }) => {
    const passed = tiers.reduce((rest, each) => (each.index <= index ? rest - each.loadRatio : rest), 1);
    if (passed < EPSILON) return 0;
    const state = tiers.find(isTier);
    if (!state?.loadRatio) return Number.POSITIVE_INFINITY;
    const ready = tier.filter(isInUse).reduce((sum, { cluster, backingPods }) => {
      const addresses = state.clusters.find((each) => each.cluster === cluster)?.ready ?? 0;
      return sum + (addresses && (backingPods?.ready ?? addresses));
    }, 0);
    // Rounded down, so that the number never takes more traffic from the tier than it was calculated from.
    return Math.floor((1_000 * ready * passed) / state.loadRatio + EPSILON) / 1_000;
  });
  return counts.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...counts);
}

/**
 * Whether the time of a return starts again: after a hold, and after the whole tier was drained or unreachable.
 * @param isOver whether that time has passed. The tier then needs a ready pod, or its next first pod would get all traffic
 */
function isInterrupted(tier: readonly ImportedCluster[], isOver: boolean): boolean {
  const isUsable = tier.some((each) => isInUse(each) && (!isOver || countReady(each) > 0));
  return !isUsable || tier.some(({ eligibility }) => eligibility?.kind === "recovering");
}

function isInUse({ eligibility, weight }: ImportedCluster): boolean {
  return weight !== 0 && (eligibility === undefined || isEligible(eligibility));
}

function countReady(exporter: ImportedCluster): number {
  return exporter.backingPods?.ready ?? countPods(exporter, ({ endpoint }) => endpoint.ready);
}

/** The pods of a cluster, ready or not, except terminating ones. */
function countPresent(exporter: ImportedCluster): number {
  return (
    exporter.backingPods?.total ??
    countPods(exporter, ({ endpoint }) => endpoint.ready || !endpoint.terminating)
  );
}
