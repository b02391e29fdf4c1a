/** The rule of `deploy/manual/return.md`, as a pure function of numbers. All times are monotonic, ms. */
import { type FailoverRules, isGradual } from "../../model/failover.ts";
import { isAfterOutage, SIZE_PHASES, type SizePhase, type SizeState } from "../../model/recovery.ts";
import { isEnough } from "../selection/tier-loads.ts";

/** Another number of pods becomes the size once it has lasted this long. The surge of a rollout does not. */
export const SETTLE_MS = 60_000;

export interface Pods {
  /** Those that exist, ready or not. */
  readonly present: number;
  /** Those that are ready, and not known to have failed. */
  readonly working: number;
}

/** A cluster now, and when the service was last resolved. */
export interface Observation {
  readonly size: SizeState;
  readonly before: Pods;
  readonly now: Pods;
  /** The pods that worked before, and exist without working now. */
  readonly failed: number;
  /** Whether a pod that worked before is deleted now. */
  readonly hasDeleted: boolean;
  /** False behind a load balancer, where a pod that was replaced looks like one that has failed. */
  readonly isFailureCertain: boolean;
  /** `held`: it waits for its hold. `takenOut`: it is drained or excluded, and does not count in its tier. */
  readonly use: "normal" | "held" | "takenOut";
  readonly weight: number;
}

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
  return (phase === "steady" ? withoutReplacedPods(counted) : counted).map((each) =>
    enterPhase(each, phase, tier, rules, nowMs),
  );
}

/** The pods that count and do not fade: those that work, and those of the size that exist. */
export function countLasting({ pods, counted }: SizeState, { present, working }: Pods): number {
  return Math.max(working, Math.min(pods, counted, present));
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
    isScaledDown: serves && phase === "steady" && clusters.some(({ hasDeleted }) => hasDeleted),
    hasHold: clusters.some(({ use }) => use === "held"),
  };
}

/** Applies what has happened by itself since the last observation. */
function endExpiredClocks({ size, before }: Observation, rules: FailoverRules, nowMs: number): SizeState {
  let next = size;
  if (size.settling && nowMs - size.settling.sinceMs >= SETTLE_MS)
    next = { ...next, pods: settledSize(size, before), settling: undefined };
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

function settledSize({ pods, counted }: SizeState, { working }: Pods): number {
  return Math.max(working, Math.min(pods, counted));
}

/** Decides which pods count, from those that were added, have failed or were deleted. */
function followPods(observation: Observation, tier: Tier, { returnMs }: FailoverRules): SizeState {
  const { size, before, now, failed, hasDeleted, isFailureCertain, use } = observation;
  let { pods, counted } = size;
  // Pods that fail were needed, even if they were new.
  if (failed > 0 && isFailureCertain) pods = Math.max(pods, before.working);
  // A hold or a drain starts a return again, also after its pods have faded out.
  if (size.former && (tier.hasHold || use === "takenOut")) {
    pods = Math.max(pods, size.former.pods);
    counted = pods;
  }
  if (!tier.serves) counted = Math.max(counted, pods);
  const isScaledDown = tier.isScaledDown || (tier.serves && size.phase === "steady" && hasDeleted);
  if (isScaledDown || returnMs === 0) counted = Math.min(counted, now.present);
  // Starting pods count if they complete the size. Fewer are what is left after a scale-down.
  counted = Math.max(counted, now.present >= pods ? pods : Math.min(pods, now.working + failed));
  // The first pod of a tier must not get the traffic of all that start with it.
  if (tier.isStarting && Math.min(before.working, now.working) === 0)
    counted = Math.max(counted, now.present);
  counted = Math.min(counted, Math.max(pods, now.present));
  // These join the size as they become ready, or at once if nothing fades.
  return {
    ...size,
    pods: Math.max(pods, returnMs === 0 ? counted : Math.min(counted, now.working)),
    counted,
  };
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
  const isInterrupted = tier.hasHold || use === "takenOut";
  const isNewLoss = size.phase === "steady" && phase !== "steady";
  return {
    phase,
    pods: size.pods,
    counted: size.counted,
    settling: nextSettling(observation, ofTier, nowMs),
    fade:
      size.counted > countLasting(size, now)
        ? nextFade(isInterrupted || isNewLoss ? undefined : size.fade, tier.serves && !isInterrupted, nowMs)
        : undefined,
    former: nextFormer(observation, phase, tier, rules, nowMs),
  };
}

/**
 * A larger number must stay the same for the whole time, and a smaller one must not fall further. While a tier lacks pods, new ones
 * replace those, and raise no size.
 */
function nextSettling(
  { size, now, use }: Observation,
  ofTier: SizePhase,
  nowMs: number,
): SizeState["settling"] {
  const pods = settledSize(size, now);
  const maySettle = pods > size.pods ? ofTier !== "short" && ofTier !== "returning" : use === "normal";
  if (pods === size.pods || !maySettle) return undefined;
  const { settling } = size;
  const continues = settling && (pods === settling.pods || (settling.pods < pods && pods < size.pods));
  return continues ? settling : { pods, sinceMs: nowMs };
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
