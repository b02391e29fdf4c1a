import type { FailoverRules } from "../../model/failover.ts";
import type { ImportedCluster, ImportedEndpoint, SizeInput } from "../../model/imported-service.ts";
import { countPods, isPresent, isWorking } from "../../model/pods.ts";
import type { ClusterSize, SizeState } from "../../model/recovery.ts";
import { countsInSize, hasFailed, isEligible } from "../selection/cluster-eligibility.ts";
import { hashText } from "../selection/hash.ts";
import type { Candidate } from "../selection/plan.ts";
import { EPSILON, isEnough } from "../selection/tier-loads.ts";
import { addressesOf, countPodsIn, countReadyPods } from "../table/compact-endpoints.ts";
import { countLasting, nextSizes, type Observation, type Pods, passedMsOf, SETTLE_MS } from "./next-sizes.ts";
import { chooseHistory } from "./stored-sizes.ts";

/** Missing pods fade out in at most this number of steps, because each step can cause a write. */
const MAX_STEPS = 20;
/** After this time, every clock of a size has ended. */
const FOREVER_MS = 1e12;

interface Observed extends Observation {
  readonly candidate: Candidate;
  /** Too few pods have worked ever since the first observation, so it is not known which of the others are needed. */
  readonly lacksHistory: boolean;
}

/** Adds the size to each cluster. The result of a service carries it to the next one. */
export function withSizes(
  candidates: readonly Candidate[],
  rules: FailoverRules,
  input: SizeInput,
): readonly Candidate[] {
  const tiers = [...Map.groupBy(candidates, ({ policyTier }) => policyTier?.index).values()];
  const usable = tiers.map((tier) => tier.reduce((sum, each) => sum + countForMinReady(each), 0));
  const minReady = usable.some((count) => count >= rules.minReady) ? rules.minReady : 1;
  const sizes = new Map(tiers.flatMap((tier, at) => sizeTier(tier, usable[at]! >= minReady, rules, input)));
  return candidates.map((each) => {
    const size = sizes.get(each);
    return size === undefined ? each : { ...each, imported: { ...each.imported, size } };
  });
}

function sizeTier(
  tier: readonly Candidate[],
  serves: boolean,
  rules: FailoverRules,
  input: SizeInput,
): readonly (readonly [Candidate, ClusterSize])[] {
  const observed = tier.map((each) => observe(each, serves, rules, input));
  let states = nextSizes(observed, serves, rules, input.nowMs);
  if (input.isFinal) {
    const unchanged = observed.map((each, at) => ({
      ...each,
      size: states[at]!,
      before: each.now,
      failed: 0,
      hasDeleted: false,
    }));
    states = nextSizes(unchanged, serves, rules, input.nowMs + FOREVER_MS);
  }
  return observed.flatMap(({ candidate, now, lacksHistory }, at) => {
    const state = states[at]!;
    const isUnknown = lacksHistory && !isEnough(now.working, now.present, rules);
    return isUnknown || isAtRest(state, now)
      ? []
      : [[candidate, describe(state, now, rules, input)] as const];
  });
}

function isAtRest({ phase, pods, counted, former }: SizeState, { present, working }: Pods): boolean {
  return phase === "steady" && !former && [pods, counted, working].every((count) => count === present);
}

function observe(candidate: Candidate, serves: boolean, rules: FailoverRules, input: SizeInput): Observed {
  const { imported, eligibility, weight } = candidate;
  const last = input.last.find(({ cluster }) => cluster === imported.cluster);
  const now = podsOf(imported, eligibility);
  // A new process takes the pods that Kubernetes reports as those that have worked until now.
  const before = last
    ? podsOf(last, last.eligibility)
    : { ...now, working: Math.min(now.present, countReadyPods(imported)) };
  const { failed, hasDeleted } = findLostPods(last, candidate, before, now);
  const known = chooseHistory(last?.size, imported.cluster, policyHash(rules), before, input);
  const hasLostTraffic = failed > 0 || (!serves && before.working > 0);
  const lacksHistory = !known && !hasLostTraffic && !isEnough(before.working, before.present, rules);
  const pods = lacksHistory ? now.present : before.present;
  return {
    candidate,
    size: known ?? { phase: "steady", pods, counted: pods },
    lacksHistory,
    before,
    now,
    failed,
    hasDeleted,
    isFailureCertain: imported.backingPods === undefined || now.working === 0,
    use: useOf(candidate),
    weight,
  };
}

function useOf({ eligibility, weight, policyTier }: Candidate): Observation["use"] {
  if (weight === 0 || policyTier === undefined || !countsInSize(eligibility)) return "takenOut";
  return eligibility.kind === "recovering" ? "held" : "normal";
}

/** The pods of an expired cluster are missing. */
function podsOf(cluster: ImportedCluster, eligibility: ImportedCluster["eligibility"]): Pods {
  const { backingPods } = cluster;
  if (eligibility?.kind === "expired") return { present: 0, working: 0 };
  const working = eligibility && hasFailed(eligibility) ? 0 : countPodsIn(cluster, works);
  return {
    present: backingPods?.total ?? countPodsIn(cluster, ({ endpoint }) => isPresent(endpoint)),
    working: working && (backingPods?.ready ?? working),
  };
}

/** Finds out what has become of the pods that worked. */
function findLostPods(
  last: ImportedCluster | undefined,
  { imported, eligibility }: Candidate,
  before: Pods,
  now: Pods,
): Pick<Observation, "failed" | "hasDeleted"> {
  if (hasFailed(eligibility) || before.working === 0) return { failed: before.working, hasDeleted: false };
  const lost = before.working - now.working;
  const [notWorkingBefore, notWorking] = [before.present - before.working, now.present - now.working];
  const hasAddresses = last !== undefined && (last.backingPods ?? imported.backingPods) === undefined;
  if (!hasAddresses || notWorkingBefore + notWorking === 0) {
    const failed = Math.max(0, Math.min(lost, notWorking - notWorkingBefore));
    return { failed, hasDeleted: lost > failed };
  }
  const worked = new Set(addressesOf(last, works));
  const left = imported.endpoints.filter(
    ({ endpoint }) => isPresent(endpoint) && worked.has(endpoint.address),
  );
  const failed = left.filter((each) => !works(each)).map(({ endpoint }) => endpoint);
  return {
    failed: countPods(failed),
    hasDeleted: countPods(left.map(({ endpoint }) => endpoint)) < before.working,
  };
}

/** As in the plan, pods that only this cluster's health check has left out count while their cluster has one in use. */
function countForMinReady(candidate: Candidate): number {
  const { imported, eligibility } = candidate;
  if (useOf(candidate) !== "normal" || !isEligible(eligibility) || !imported.endpoints.some(mayBeInUse))
    return 0;
  return imported.backingPods?.ready ?? countPodsIn(imported, ({ endpoint }) => isWorking(endpoint));
}

function works({ endpoint, failure, isCovered }: ImportedEndpoint): boolean {
  return endpoint.ready && (failure === undefined || isCovered === true);
}

/** Some pods that are silent or fail their probes stay in use, because they may only be overloaded. */
function mayBeInUse(each: ImportedEndpoint): boolean {
  return works(each) || each.failure === "silent" || each.failure === "probeFailed";
}

function describe(state: SizeState, now: Pods, rules: FailoverRules, input: SizeInput): ClusterSize {
  const { counted, settling, fade, former } = state;
  const { returnMs } = rules;
  const fading = Math.max(0, counted - countLasting(state, now));
  const steps = Math.min(MAX_STEPS, fading);
  const step = fade ? Math.min(steps, Math.floor((steps * passedMsOf(fade, input.nowMs)) / returnMs)) : 0;
  const startMs = fade && "sinceMs" in fade ? fade.sinceMs : undefined;
  const nextChangeMs = Math.min(
    (settling?.sinceMs ?? Number.POSITIVE_INFINITY) + SETTLE_MS,
    (former?.sinceMs ?? Number.POSITIVE_INFINITY) + returnMs,
    startMs === undefined ? Number.POSITIVE_INFINITY : startMs + Math.ceil(((step + 1) * returnMs) / steps),
  );
  return {
    ...state,
    policy: policyHash(rules),
    present: now.present,
    expected: counted - (step > 0 ? Math.floor((fading * step) / steps + EPSILON) : 0),
    fadedAtMs: startMs === undefined ? undefined : startMs + returnMs + input.wallOffsetMs,
    nextChangeMs: Number.isFinite(nextChangeMs) ? nextChangeMs : undefined,
  };
}

const hashes = new WeakMap<FailoverRules, number>();

/** Identifies the settings that say where traffic goes. An edit of these applies at once, so it ends all returns. */
function policyHash(rules: FailoverRules): number {
  return hashes.getOrInsertComputed(rules, ({ tiers, after, mode, minReady, overprovisioning, weights }) =>
    hashText(JSON.stringify([tiers, after, mode, minReady, overprovisioning, weights])),
  );
}
