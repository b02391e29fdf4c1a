import { DEFAULT_RULES, type FailoverRules, type ProbeRules } from "../../../src/model/failover.ts";
import type { MemberPolicy } from "../../../src/model/member.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Random } from "../../../src/runtime/random.ts";
import { between, pick } from "../world/random.ts";

export function randomMemberPolicy(random: Random, nowMs: number): Partial<MemberPolicy> {
  const endsAtMs = nowMs + 1_000 * between(random, 1, 600);
  return pick<Partial<MemberPolicy>>(random, [
    {},
    { weight: pick(random, [0, 30, 1_000]) },
    { duty: { kind: "draining", reason: "", endsAtMs } },
    { duty: { kind: "maintenance", reason: "" } },
  ]);
}

export const PROBE: ProbeRules = {
  kind: "TCP",
  path: "/",
  service: "",
  intervalMs: 5_000,
  timeoutMs: 1_000,
  sampleCount: 3,
  failures: 3,
  successes: 1,
  maxLeftOutRatio: 0.5,
};

export function randomRules(random: Random, clusters: readonly ClusterId[]): FailoverRules {
  const tiers = pick(random, [
    DEFAULT_RULES.tiers,
    DEFAULT_RULES.tiers,
    [],
    [{ kind: "clusters" as const, clusters: [pick(random, clusters)] }, { kind: "ownCluster" as const }],
    [{ kind: "sameRegion" as const }],
  ]);
  return {
    ...DEFAULT_RULES,
    tiers,
    after: tiers.length > 0 ? pick(random, ["rest", "rest", "nothing"] as const) : "rest",
    mode: pick(random, ["spill", "activePassive"] as const),
    minReady: pick(random, [1, 1, 3]),
    panicThreshold: pick(random, [0, 0.5]),
    reserve: { from: pick(random, ["nextTier", "allTiers", "none"] as const) },
    onIsolation: pick(random, ["preferLocal", "freeze"] as const),
    dns: {
      headless: pick(random, ["all", "nearest"] as const),
      srv: pick(random, ["equal", "tiered"] as const),
    },
    ...(random() < 0.6 && { probe: { ...PROBE, maxLeftOutRatio: pick(random, [0.5, 0.5, 0, 1]) } }),
  };
}
