/** Later tiers stand in for the pods that a tier lacks. `return/next-sizes.ts` says how many these are. */
import { type FailoverRules, isGradual, type TierReturn } from "../../model/failover.ts";
import type { PodCount } from "../../model/record.ts";
import { type ClusterSize, isAfterOutage } from "../../model/recovery.ts";
import { EPSILON, isEnough, spillLoads, type TierHealth, type TierLoad } from "./tier-loads.ts";

export interface TierCapacity {
  readonly health: TierHealth;
  /** Ready pods that can keep the traffic of an earlier tier. 0 if failed pods would get a part of it. */
  readonly standbyPods: number;
  /** The clusters that count in the size of the tier. */
  readonly clusters: readonly ClusterCapacity[];
}

interface ClusterCapacity {
  readonly size: ClusterSize | undefined;
  readonly weight: number;
  /** Its pods with the ports of the plan; `ready` counts the usable ones. */
  readonly pods: PodCount;
}

interface Gap {
  readonly returning: TierReturn;
  /** The part of all traffic that the tier may have. */
  readonly maxLoadRatio: number;
  /** Whether the tier was out, so that later tiers replace each pod that it lacks. */
  readonly isPodForPod: boolean;
}

/** Gives the first tier that lacks pods its part of the pods that must stay in use, and the rest to later tiers. */
export function limitReturns(
  unlimited: readonly TierLoad[],
  tiers: readonly TierCapacity[],
  rules: FailoverRules,
): readonly TierLoad[] {
  const loads = [...unlimited];
  let rest = 1;
  for (const [at, load] of unlimited.entries()) {
    if (load.loadRatio === 0) continue;
    const standbys = listStandbyPods(tiers.slice(at + 1), rules);
    const gap = findGap(tiers[at]!.clusters, standbys, rules);
    const keptPods = gap?.returning.keptPods ?? 0;
    // After an outage, the pods in use share the traffic equally, even if the standby has too few to fill the gap.
    const offered = gap?.isPodForPod && keptPods > 0 ? rest : load.loadRatio;
    const loadRatio = Math.min(offered, gap?.maxLoadRatio ?? 1);
    rest -= loadRatio;
    if (gap !== undefined) loads[at] = { ...load, loadRatio, returning: gap.returning };
    if (Math.abs(loadRatio - load.loadRatio) < EPSILON) continue;
    let open = keptPods;
    for (const [offset, pods] of standbys.entries()) {
      const taken = Math.min(open, pods);
      open -= taken;
      loads[at + 1 + offset] = { ...loads[at + 1 + offset]!, loadRatio: (rest * taken) / keptPods };
    }
    break;
  }
  return loads;
}

/** Only the tiers that would have the traffic anyway fill a gap, so a return begins to use no further one. */
function listStandbyPods(later: readonly TierCapacity[], rules: FailoverRules): readonly number[] {
  const healths = later.map(({ health, standbyPods, clusters }) => ({
    ready: health.ready,
    total: sum(clusters, (each) => each.weight * countInPlan(each, ({ expected }) => expected)),
    isEnough: standbyPods > 0,
  }));
  return spillLoads(healths, rules).map(({ loadRatio }, at) => (loadRatio > 0 ? later[at]!.standbyPods : 0));
}

/** @returns undefined if the tier has enough ready pods, or if the ratio of its present pods says all */
function findGap(
  clusters: readonly ClusterCapacity[],
  standbys: readonly number[],
  rules: FailoverRules,
): Gap | undefined {
  const sizes = clusters.flatMap(({ size }) => size ?? []);
  const isPodForPod = sizes.some(({ phase }) => isAfterOutage(phase));
  const hasGap =
    isPodForPod || (rules.mode === "spill" && sizes.some((each) => each.expected > each.present));
  if (!hasGap && !sizes.some(({ former }) => former)) return undefined;
  // A pod of the cluster with the highest weight counts as one, like a pod of the standby.
  const highest = Math.max(...clusters.map(({ weight }) => weight));
  const weigh = (count: SizeField) =>
    sum(clusters, (each) => (each.weight / highest) * countInPlan(each, count));
  const ready = sum(clusters, ({ weight, pods }) => (weight / highest) * pods.ready);
  if (isEnough(ready, weigh(formerOf), rules)) return undefined;
  const [counted, expected] = [weigh((size) => size.counted), weigh((size) => size.expected)];
  // Pods that have stayed in use may carry more than usual. Pods that have just come back may not.
  const inUse = isPodForPod ? expected : Math.min(expected, counted / rules.overprovisioning);
  const standbyPods = standbys.reduce((all, pods) => all + pods, 0);
  const isFilled = hasGap && isGradual(rules) && !isEnough(ready, counted, rules);
  const keptPods = isFilled ? Math.max(0, Math.min(inUse - ready, standbyPods)) : 0;
  const ends = sizes.flatMap(({ fadedAtMs }) => fadedAtMs ?? []);
  const returning: TierReturn = {
    ready: sum(clusters, ({ pods }) => pods.ready),
    present: sum(clusters, (each) => countInPlan(each, (size) => Math.min(size.present, size.counted))),
    former: sum(clusters, (each) => countInPlan(each, formerOf)),
    standbyPods,
    keptPods,
    ...(ends.length > 0 && { endsAtMs: Math.max(...ends) }),
  };
  return { returning, maxLoadRatio: ready / (ready + keptPods), isPodForPod };
}

type SizeField = (size: ClusterSize) => number;

function formerOf({ counted, former }: ClusterSize): number {
  return Math.max(counted, former?.pods ?? 0);
}

/** Pods that are present, but lack the ports or the IP family of the plan, are not missing. */
function countInPlan({ size, pods }: ClusterCapacity, count: SizeField): number {
  if (size === undefined) return pods.total;
  if (pods.total === 0 && size.present > 0) return 0;
  return Math.max(0, count(size) - Math.max(0, size.present - pods.total));
}

function sum(clusters: readonly ClusterCapacity[], count: (each: ClusterCapacity) => number): number {
  return clusters.reduce((all, each) => all + count(each), 0);
}
