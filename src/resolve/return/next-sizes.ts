/** The rule for expected pods in `deploy/manual/reference/rules.md`, as a pure function of numbers. All times are monotonic, ms. */

import { type FailoverRules, isGradual } from "../../model/failover.ts";
import { isAfterOutage, SIZE_PHASES, type SizePhase, type SizeState } from "../../model/recovery.ts";
import { isEnough } from "../selection/tier-loads.ts";
import type { Observation, Pods } from "./observe-pods.ts";
import { nextSettling, settle } from "./settling.ts";

interface Tier {
  readonly phase: SizePhase;
  /** Whether the tier may get traffic now. */
  readonly serves: boolean;
  /** Whether it has no working pod, or gets its first. */
  readonly isStarting: boolean;
  /** Whether working pods were deleted while the tier had enough. It then needs no missing pod either. */
  readonly isScaledDown: boolean;
  readonly hasHold: boolean;
}

/**
 * Calculates the next sizes of the clusters of one tier.
 * @param serves whether the tier may get traffic, if earlier tiers leave any
 */
export function nextSizes(
  observations: readonly Observation[],
  serves: boolean,
  rules: FailoverRules,
  nowMs: number,
): readonly SizeState[] {
  const aged = observations.map((each) => ({ ...each, size: endExpiredClocks(each, rules, nowMs) }));
  const tier = describeTier(aged.filter(isInTier), serves);
  const counted = aged.map((each) => ({ ...each, size: followPods(each, tier, rules) }));
  const phase = nextPhase(counted.filter(isInTier), tier, rules);
  return (phase === "steady" ? withoutReplacedPods(counted) : counted).map((each, at) => {
    const { size, before } = aged[at]!;
    // A loss in a tier that was not out has not faded yet, whatever earlier losses have.
    const isNewLoss =
      !isAfterOutage(size.phase) && countFading(each.size, each.now) > countFading(size, before);
    return enterPhase(
      isNewLoss ? { ...each, size: { ...each.size, fade: undefined } } : each,
      phase,
      tier,
      rules,
      nowMs,
    );
  });
}

/** The pods that count and do not fade: those that work, and those of the size that exist. */
function countLasting({ pods, counted }: SizeState, { present, working }: Pods): number {
  return Math.max(working, Math.min(pods, counted, present));
}

/** The pods that count and fade: missing ones, and first pods that have not started. */
export function countFading(size: SizeState, pods: Pods): number {
  return Math.max(0, size.counted - countLasting(size, pods));
}

function isInTier({ use }: Observation): boolean {
  return use !== "takenOut";
}

function describeTier(clusters: readonly Observation[], serves: boolean): Tier {
  const phase = SIZE_PHASES.findLast((each) => clusters.some(({ size }) => size.phase === each)) ?? "steady";
  return {
    phase,
    serves,
    isStarting:
      clusters.every(({ before }) => before.working === 0) || clusters.every(({ now }) => now.working === 0),
    isScaledDown: serves && phase === "steady" && clusters.some(({ deleted }) => deleted > 0),
    hasHold: clusters.some(({ use }) => use === "held"),
  };
}

/** Applies what has happened by itself since the last observation. */
function endExpiredClocks({ size, before }: Observation, rules: FailoverRules, nowMs: number): SizeState {
  let next = settle(size, before, nowMs);
  if (size.fade && "sinceMs" in size.fade && nowMs - size.fade.sinceMs >= rules.returnMs) {
    const [had, left] = [Math.min(size.pods, size.counted), countLasting(size, before)];
    // With ActivePassive, only a tier that was out has got traffic back.
    const isReported = had > left && (size.phase === "returning" || rules.mode === "spill");
    const former = isReported ? { pods: had, sinceMs: size.fade.sinceMs + rules.returnMs } : size.former;
    next = { phase: size.phase, pods: left, counted: left, former };
  }
  if (next.former && nowMs - next.former.sinceMs >= rules.returnMs)
    next = { ...next, phase: next.phase === "relapsed" ? "out" : next.phase, former: undefined };
  return next;
}

/** Decides which pods count. Each step works on the result of the one before. */
function followPods(observation: Observation, tier: Tier, rules: FailoverRules): SizeState {
  let { size } = observation;
  for (const step of [afterFailures, afterInterruption, afterDeletions, withReplacements, withFirstPods])
    size = { ...size, ...step({ ...observation, size }, tier, rules) };
  return size;
}

type Counts = Partial<Pick<SizeState, "pods" | "counted">>;

/** Pods that fail were needed, even if they were new. */
function afterFailures({ size, before, failed, isFailureCertain }: Observation): Counts {
  return failed > 0 && isFailureCertain ? { pods: Math.max(size.pods, before.working) } : {};
}

/** A hold or a drain starts a return again, also after its pods have faded out. */
function afterInterruption(observation: Observation, tier: Tier): Counts {
  const { size } = observation;
  return size.former && isInterrupted(observation, tier)
    ? { pods: formerSize(size), counted: Math.max(size.counted, formerSize(size)) }
    : {};
}

function isInterrupted({ use }: Observation, { hasHold }: Tier): boolean {
  return hasHold || use === "takenOut";
}

/** After a scale-down, only the present pods count. If the tier is out, all deleted pods are missing instead. */
function afterDeletions(
  { size, now, deleted }: Observation,
  tier: Tier,
  { returnMs }: FailoverRules,
): Counts {
  const counted = tier.serves ? size.counted : Math.max(size.counted, size.pods);
  const isScaledDown = tier.isScaledDown || (tier.serves && size.phase === "steady" && deleted > 0);
  return { counted: isScaledDown || returnMs === 0 ? Math.min(counted, now.present) : counted };
}

/** Starting pods count if they bring the cluster close to its size. Fewer belong to a new, smaller size. */
function withReplacements({ size, now, failed }: Observation, _tier: Tier, rules: FailoverRules): Counts {
  const pods = isEnough(now.present, size.pods, rules) ? now.present : now.working + failed;
  // The pods of a cluster that expires while they work are both failed and missing. Missing pods count only if they can fade.
  const atMost = rules.returnMs === 0 ? Math.min(size.pods, now.present) : size.pods;
  return { counted: Math.max(size.counted, Math.min(atMost, pods)) };
}

/**
 * The first pod of a tier must not get the traffic of all that start with it. So these count while they exist, and join the size as
 * they become ready, or at once if nothing fades.
 */
function withFirstPods({ size, before, now }: Observation, tier: Tier, { returnMs }: FailoverRules): Counts {
  const isFirst = tier.isStarting && Math.min(before.working, now.working) === 0;
  const counted = Math.min(
    Math.max(size.counted, isFirst ? now.present : 0),
    Math.max(size.pods, now.present),
  );
  return { counted, pods: Math.max(size.pods, returnMs === 0 ? counted : Math.min(counted, now.working)) };
}

/** A tier with enough pods does not miss those of a drained cluster, and misses none once another cluster has grown. */
function withoutReplacedPods(observations: readonly Observation[]): readonly Observation[] {
  const hasGrown = observations.some((each) => isInTier(each) && each.now.working > each.size.counted);
  return observations.map((each) => {
    if (isInTier(each) && !hasGrown) return each;
    return { ...each, size: { ...each.size, counted: Math.min(each.size.counted, each.now.present) } };
  });
}

function nextPhase(clusters: readonly Observation[], tier: Tier, rules: FailoverRules): SizePhase {
  const sum = (count: (each: Observation) => number) =>
    clusters.reduce((total, each) => total + each.weight * count(each), 0);
  if (!tier.serves) {
    const hadAllTraffic =
      clusters.some(({ size }) => size.former) || (tier.phase === "returning" && !isGradual(rules));
    const hadFewPods = 2 * sum(({ before }) => before.working) < sum(({ size }) => formerSize(size));
    const hasRelapsed = hadAllTraffic && hadFewPods && clusters.some(({ failed }) => failed > 0);
    return hasRelapsed || tier.phase === "relapsed" ? "relapsed" : "out";
  }
  const working = sum(({ use, now }) => (use === "held" ? 0 : now.working));
  const isEnoughFor = (count: (size: SizeState) => number) =>
    isEnough(
      working,
      sum(({ size }) => count(size)),
      rules,
    );
  if (isEnoughFor(({ counted }) => counted)) return "steady";
  const isBack = rules.returnMs === 0 || isEnoughFor(({ pods, counted }) => Math.min(pods, counted));
  return isAfterOutage(tier.phase) && !isBack ? "returning" : "short";
}

function formerSize({ pods, former }: SizeState): number {
  return Math.max(pods, former?.pods ?? 0);
}

/** Gives a cluster the phase of its tier, and starts or stops its clocks. */
function enterPhase(
  observation: Observation,
  ofTier: SizePhase,
  tier: Tier,
  rules: FailoverRules,
  nowMs: number,
): SizeState {
  const { size, now, use } = observation;
  const lacksNothing = tier.serves ? use !== "held" && now.working >= size.counted : size.counted === 0;
  const phase = lacksNothing ? "steady" : ofTier;
  const fade = isInterrupted(observation, tier)
    ? { pausedAfterMs: 0 }
    : nextFade(size.fade, tier.serves, nowMs);
  return {
    phase,
    pods: size.pods,
    counted: size.counted,
    settling: nextSettling(observation, ofTier, nowMs),
    fade: countFading(size, now) > 0 ? fade : undefined,
    former: nextFormer(observation, phase, tier, rules, nowMs),
  };
}

function nextFade(fade: SizeState["fade"], runs: boolean, nowMs: number): SizeState["fade"] {
  const passedMs = passedMsOf(fade, nowMs);
  return runs ? { sinceMs: nowMs - passedMs } : { pausedAfterMs: passedMs };
}

/** For how long missing pods have faded. */
export function passedMsOf(fade: SizeState["fade"], nowMs: number): number {
  if (fade === undefined) return 0;
  return "sinceMs" in fade ? Math.max(0, nowMs - fade.sinceMs) : fade.pausedAfterMs;
}

function nextFormer(
  { size, now }: Observation,
  phase: SizePhase,
  { serves }: Tier,
  rules: FailoverRules,
  nowMs: number,
): SizeState["former"] {
  if (phase === "relapsed" && size.phase !== "relapsed") return { pods: formerSize(size), sinceMs: nowMs };
  const { former } = size;
  const isOutdated =
    former && serves && (size.pods >= former.pods || isEnough(now.working, former.pods, rules));
  return isOutdated ? undefined : former;
}
