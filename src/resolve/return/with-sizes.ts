import type { FailoverRules } from "../../model/failover.ts";
import type { SizeInput } from "../../model/imported-service.ts";
import type { ClusterSize, SizeState } from "../../model/recovery.ts";
import type { Candidate } from "../selection/plan.ts";
import { EPSILON } from "../selection/tier-loads.ts";
import { countFading, nextSizes, passedMsOf } from "./next-sizes.ts";
import { beginsHistory, countForMinReady, observe, type Pods } from "./observe-pods.ts";
import { SETTLE_MS } from "./settling.ts";
import { policyHash } from "./stored-sizes.ts";

/** Missing pods fade out in at most this number of steps, because each step can cause a write. */
const MAX_STEPS = 20;
/** After this time, every clock of a size has ended. */
const FOREVER_MS = 1e12;

/** Adds the size to each cluster that has a tier. The result of a service carries it to the next one. */
export function withSizes(
  candidates: readonly Candidate[],
  rules: FailoverRules,
  input: SizeInput,
): readonly Candidate[] {
  const allowed = candidates.filter(({ policyTier }) => policyTier !== undefined);
  const tiers = [...Map.groupBy(allowed, ({ policyTier }) => policyTier!.index).values()];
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
      deleted: 0,
    }));
    states = nextSizes(unchanged, serves, rules, input.nowMs + FOREVER_MS);
  }
  return observed.flatMap(({ now, lacksHistory }, at) => {
    const state = states[at]!;
    const isUnknown = lacksHistory && !beginsHistory(now, serves, rules);
    return isUnknown || isAtRest(state, now)
      ? []
      : [[tier[at]!, describe(state, now, rules, input)] as const];
  });
}

function isAtRest({ phase, pods, counted, former }: SizeState, { present, working }: Pods): boolean {
  return phase === "steady" && !former && [pods, counted, working].every((count) => count === present);
}

function describe(state: SizeState, now: Pods, rules: FailoverRules, input: SizeInput): ClusterSize {
  const { counted, settling, fade, former } = state;
  const { returnMs } = rules;
  const fading = countFading(state, now);
  const steps = Math.min(MAX_STEPS, fading);
  const step = fade ? Math.min(steps, Math.floor((steps * passedMsOf(fade, input.nowMs)) / returnMs)) : 0;
  const startMs = fade && "sinceMs" in fade ? fade.sinceMs : undefined;
  const nextChangeMs = Math.min(
    (settling?.[0]?.sinceMs ?? Number.POSITIVE_INFINITY) + SETTLE_MS,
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
