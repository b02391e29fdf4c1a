/** The exceptions to the laws. `src/resolve/README.md` has a sentence for each. */

import { isDeepStrictEqual } from "node:util";
import type { ImportedCluster, ImportedService } from "../../../../src/model/imported-service.ts";
import { isAfterOutage } from "../../../../src/model/recovery.ts";
import { hasFailed, isFrozen } from "../../../../src/resolve/selection/cluster-eligibility.ts";
import { partsOf, routesOf } from "../../../../src/resolve/traffic/routes.ts";
import { CART } from "../../../resolve/builders.ts";
import { isIsolated, type Setup, type State } from "./history.ts";
import type { Moments, Views } from "./run.ts";
import { clustersByName, clustersOf, namesWithTraffic, readShares, sizeOf } from "./shares.ts";
import { calmSecondsOf, type Step } from "./steps.ts";

/** Whether no endpoint can take over, so that the failed ones are used again. Without a policy, no cluster needs a tier. */
export function hasOnlyFailedPods({ clusters, failover }: ImportedService): boolean {
  const usable = clusters.filter(({ policyTier }) => failover === undefined || policyTier !== undefined);
  return !usable.some((each) => hasReadyPod(each, [undefined, "recovering", "stale"]));
}

/** Whether the limit for overloads keeps a failed pod of a frozen cluster in use, besides the share of those that it has lost since. */
export function isKeptByLimit(cluster: string, { clusters }: ImportedService): boolean {
  const found = clusters.find((each) => each.cluster === cluster);
  if (found?.eligibility?.kind !== "frozen" || hasReadyPod(found)) return false;
  const failedEarlier = { endpoints: found.endpoints.filter(({ isCovered }) => !isCovered) };
  return hasReadyPod(failedEarlier, ["silent", "probeFailed", "recovering"]);
}

/** Whether the own pods are in a return, and the last pod of a standby has failed. */
export function hasLostStandby(cluster: string | undefined, { clusters }: ImportedService): boolean {
  const [own, lost] = [clusters.find((each) => each.own), clusters.find((each) => each.cluster === cluster)];
  if (own?.size === undefined || lost === undefined) return false;
  const isReturning = isAfterOutage(own.size.phase) || own.size.fade !== undefined;
  return isReturning && lost.policyTier?.index !== own.policyTier?.index && !hasReadyPod(lost);
}

/** Whether {@link hasLostStandby} applies to a frozen cluster with too few pods for the gap, so that `Spill` can give it more. */
export function hasLostSmallStandby(cluster: string, view: ImportedService): boolean {
  if (!hasLostStandby(cluster, view)) return false;
  return routesOf(view).some((route) => {
    const lost = partsOf(route).find((each) => each.cluster === cluster && each.isFrozen);
    const { returning } = route.tiers.find(({ loadRatio }) => loadRatio > 0) ?? {};
    return lost !== undefined && returning !== undefined && lost.ready < returning.present - returning.ready;
  });
}

/** @param failures the states that count. Default: only working pods */
function hasReadyPod(
  { endpoints }: Pick<ImportedCluster, "endpoints">,
  failures: readonly ImportedCluster["endpoints"][number]["failure"][] = [undefined],
): boolean {
  return endpoints.some(({ endpoint, failure }) => endpoint.ready && failures.includes(failure));
}

/** Whether an export has traffic, counts in the size of a tier that has some, or has a share of the outside clients without their port. */
export function isInUse(cluster: string, views: Views): boolean {
  const outside = views.get(CART)?.outside?.clusters.find((each) => each.cluster === cluster);
  const counting = [...views.values()].filter(({ clusters }) =>
    clusters.some((each) => each.cluster === cluster && !isDrained(each)),
  );
  const tiers = counting.flatMap((view) => routesOf(view)).flatMap(({ tiers }) => tiers);
  return (
    Object.values(readShares(views)).some((ofPort) => cluster in ofPort) ||
    tiers.some(
      ({ loadRatio, clusters }) => loadRatio > 0 && clusters.some((each) => each.cluster === cluster),
    ) ||
    outside?.because.startsWith("it lacks a port") === true
  );
}

function isDrained({ eligibility, weight }: ImportedCluster): boolean {
  return eligibility?.kind === "draining" || weight === 0;
}

/**
 * Whether a limit of what is stored explains why the runs with and without restarts differ.
 * @param base the run without restarts, up to the same step
 * @param views those of the run with restarts, at the end of that step
 */
export function isBeyondStored(setup: Setup, base: readonly Moments[], views: Views): boolean {
  const { step, last: expected } = base.at(-1)!;
  const steps = base.map((each) => each.step);
  const isRecent = ({ until }: Step) => until + calmSecondsOf(setup) >= step.at;
  const hasFailedAgain = !step.replaces && countRepeatedFailures(views) > countRepeatedFailures(expected);
  const hasUnstoredChange = steps.some(
    (each, at) => each.replaces && isRecent(each) && at > 0 && hasLateChange(base[at - 1]!),
  );
  const hasRestartedAlone = steps.some(restartsWithoutRelay);
  const hasLostMarks = steps.some(losesNodeMarks) && steps.filter(isRecent).some(hasSilentMarks);
  return (
    hasFailedAgain ||
    hasUnstoredChange ||
    hasLostMarks ||
    (hasRestartedAlone && lacksExpiredAddresses(views, expected))
  );
}

/** The repeated failures for which clusters wait in a hold. */
function countRepeatedFailures(views: Views): number {
  return clustersOf(views).reduce(
    (sum, { eligibility }) => sum + (eligibility?.kind === "recovering" ? eligibility.flapCount - 1 : 0),
    0,
  );
}

function hasLateChange({ stored, last }: Moments): boolean {
  return !isDeepStrictEqual(readShares(stored), readShares(last));
}

/** Whether an expired cluster is a last resort without a restart, and has no addresses with one. */
function lacksExpiredAddresses(views: Views, expected: Views): boolean {
  const shares = Object.values(readShares(expected));
  return clustersOf(views).some(
    ({ cluster, eligibility, endpoints }) =>
      eligibility?.kind === "expired" && endpoints.length === 0 && shares.some((each) => cluster in each),
  );
}

/** Whether more clusters have expired, and one had come back during an isolation before the last restart. */
export function hasExpiredEarly(steps: readonly Step[], views: Views, expected: Views): boolean {
  const countExpired = (some: Views) =>
    clustersOf(some).filter(({ eligibility }) => eligibility?.kind === "expired").length;
  const lastRestart = steps.findLastIndex(({ replaces }) => replaces);
  const hasComeBack = steps
    .slice(0, Math.max(0, lastRestart))
    .some(({ state }, at) => isIsolated(state) && countSilent(steps[at + 1]!.state) < countSilent(state));
  return hasComeBack && countExpired(views) > countExpired(expected);
}

function countSilent({ clusters }: State): number {
  return clusters.filter(({ silentSince }) => silentSince !== undefined).length;
}

/** The slices that were written during a pause lack the marks, and a silent cluster cannot send them again. */
function losesNodeMarks(step: Step): boolean {
  return restartsWithoutRelay(step) && step.state.isPaused && hasSilentMarks(step);
}

function restartsWithoutRelay({ replaces, state }: Step): boolean {
  return replaces !== undefined && countSilent(state) === state.clusters.length - 1;
}

function hasSilentMarks({ state }: Step): boolean {
  return state.clusters.some(
    ({ silentSince, pods }) => silentSince !== undefined && pods.some(({ isNodeDown }) => isNodeDown),
  );
}

/** Whether starting pods have entered the size while a check kept their tier out, and cannot fade out. */
export function keepsFirstPods({ rules }: Setup, { state }: Step, paused: Views, unchecked: Views): boolean {
  const hasStartingPod = state.clusters.some(({ pods }) => pods.some((pod) => pod.state === "unready"));
  const others = clustersByName(unchecked);
  const isLarger = [...clustersByName(paused)].some(
    ([name, each]) => sizeOf(each) > sizeOf(others.get(name) ?? each),
  );
  return rules?.returnMs === 0 && hasStartingPod && isLarger;
}

/**
 * Whether `Freeze` has covered a cluster in only one of the runs, because a hold kept the traffic from it in the other.
 * @param base the run with the check, up to the same step as `unchecked`
 */
export function isFrozenInOneRunOnly(base: readonly Moments[], unchecked: readonly Moments[]): boolean {
  return [...clustersByName(base.at(-1)!.last).keys()].some((name) => {
    const statesIn = (run: readonly Moments[]) =>
      run.map(({ last }) => clustersByName(last).get(name)?.eligibility);
    const [checked, without] = [statesIn(base), statesIn(unchecked)];
    const hasTraffic = base.map(({ last }) => namesWithTraffic(last).has(name));
    return isFrozenAfterHold(checked, without) || isHeldAfterIsolation(checked, without, hasTraffic);
  });
}

/** The eligibility of one cluster after each step. */
type States = readonly ImportedCluster["eligibility"][];

/** Whether `Freeze` keeps a cluster that has left its hold because its pods responded. Without the check, it has failed again instead. */
function isFrozenAfterHold(checked: States, without: States): boolean {
  if (!isFrozen(checked.at(-1))) return false;
  const lastUse = without.findLastIndex((each) => !each || !(hasFailed(each) || each.kind === "recovering"));
  const firstHold = without.findIndex((each, at) => at > lastUse && each?.kind === "recovering");
  return firstHold >= 0 && checked.slice(firstHold).some((each) => each?.kind === "responsive");
}

/**
 * Whether the cluster's hold follows an isolation that began while an earlier hold kept all traffic from it. Without the check, it
 * had no such hold, and was frozen instead.
 */
function isHeldAfterIsolation(checked: States, without: States, hasTraffic: readonly boolean[]): boolean {
  const kinds = checked.map((each) => each?.kind);
  const lastSilence = kinds.findLastIndex((kind) => kind !== "recovering");
  const beforeSilence = kinds.findLastIndex((kind, at) => at <= lastSilence && kind !== "unreachable");
  return (
    kinds.at(-1) === "recovering" &&
    kinds[lastSilence] === "unreachable" &&
    kinds[beforeSilence] === "recovering" &&
    !hasTraffic[beforeSilence] &&
    without[beforeSilence]?.kind !== "recovering" &&
    isFrozen(without[lastSilence])
  );
}
