import type { ImportedCluster, ImportedService } from "../../../../src/model/imported-service.ts";
import { isAfterOutage } from "../../../../src/model/recovery.ts";
import { routesOf } from "../../../../src/resolve/traffic/routes.ts";
import { CART } from "../../../resolve/builders.ts";
import { isIsolated, type State } from "./history.ts";
import type { Views } from "./run.ts";
import { clustersOf, listSizes, readShares } from "./shares.ts";
import type { Step } from "./steps.ts";

export function hasOnlyFailedPods({ clusters }: ImportedService): boolean {
  return !clusters.some((each) => each.policyTier !== undefined && hasWorkingPod(each));
}

/** Whether the own pods are in a return, and the last pod of a standby has failed. */
export function hasLostStandby(standby: string | undefined, { clusters }: ImportedService): boolean {
  const isReturning = clusters.some(
    ({ own, size }) => own && size && (isAfterOutage(size.phase) || size.fade),
  );
  return isReturning && clusters.some((each) => each.cluster === standby && !hasWorkingPod(each));
}

function hasWorkingPod({ endpoints }: ImportedCluster): boolean {
  return endpoints.some(({ endpoint, failure }) => endpoint.ready && failure === undefined);
}

/** Whether the cluster's tier has traffic. A cluster that lacks a port has a share of the outside clients, but no addresses. */
export function isInUse(cluster: string, views: Views): boolean {
  const outside = views.get(CART)?.outside?.clusters.find((each) => each.cluster === cluster);
  const tiers = [...views.values()].flatMap((view) => routesOf(view)).flatMap(({ tiers }) => tiers);
  return (
    Object.values(readShares(views)).some((ofPort) => cluster in ofPort) ||
    tiers.some(
      ({ loadRatio, clusters }) => loadRatio > 0 && clusters.some((each) => each.cluster === cluster),
    ) ||
    outside?.because.startsWith("it lacks a port") === true
  );
}

/** The repeated failures for which clusters wait in a hold. */
export function countRepeatedFailures(views: Views): number {
  return clustersOf(views).reduce(
    (sum, { eligibility }) => sum + (eligibility?.kind === "recovering" ? eligibility.flapCount - 1 : 0),
    0,
  );
}

export function countExpired(views: Views): number {
  return clustersOf(views).filter(({ eligibility }) => eligibility?.kind === "expired").length;
}

/** Whether a cluster had come back during an isolation, before the last restart. */
export function hasForgottenIsolation(steps: readonly Step[]): boolean {
  const lastRestart = steps.findLastIndex(({ replaces }) => replaces);
  const countSilent = ({ clusters }: State) =>
    clusters.filter(({ silentSince }) => silentSince !== undefined).length;
  return steps
    .slice(0, Math.max(0, lastRestart))
    .some(({ state }, at) => isIsolated(state) && countSilent(steps[at + 1]!.state) < countSilent(state));
}

/** The slices that were written during a pause lack the marks, and a silent cluster cannot send them again. */
export function losesNodeMarks({ replaces, state: { isPaused, clusters } }: Step): boolean {
  const silent = clusters.filter(({ silentSince }) => silentSince !== undefined);
  const hasRelay = silent.length < clusters.length - 1;
  const hasMarks = silent.some(({ pods }) => pods.some(({ isNodeDown }) => isNodeDown));
  return replaces !== undefined && isPaused && hasMarks && !hasRelay;
}

export function hasLargerSize(views: Views, others: Views): boolean {
  const otherSizes = listSizes(others);
  return listSizes(views).some((pods, at) => pods > otherSizes[at]!);
}
