import assert from "node:assert/strict";
import { test } from "node:test";
import {
  countsInSize,
  type EligibilityRules,
  eligibilityOf,
  isFrozen,
} from "../../../src/resolve/selection/cluster-eligibility.ts";
import type { ClusterFacts } from "../../../src/resolve/selection/cluster-facts.ts";
import { EAST, makeFacts, WEST } from "../builders.ts";

const restriction = { kind: "draining", reason: "", by: "us" } as const;
const SILENT = { verdict: "unreachable", sinceMs: 1 } as const;
const EXPIRING = { expireAfterMs: 99_999 };
const FROZEN = { freezes: () => true, cutOff: new Set([WEST]) };
const flapping = (...flaps: readonly (readonly [number, number])[]) => ({
  flapsOf: () => flaps.map(([count, lastFailureMs]) => ({ count, lastFailureMs })),
});

/** East decides about west at the time 100,000. */
function decide(facts: Partial<ClusterFacts>, rules: Partial<EligibilityRules> = {}) {
  return eligibilityOf(makeFacts(WEST, facts), {
    self: EAST,
    nowMs: 100_000,
    expireAfterMs: 100_000,
    isolatedMsSince: () => 0,
    recoveryDelay: { initialMs: 5_000, maxMs: 60_000 },
    flapsOf: () => [],
    ...rules,
  });
}

for (const [kind, situation, facts, rules] of [
  ["serving", "it is this cluster", { ...SILENT, cluster: EAST }, {}],
  ["unresponsive", "its path is broken", { pathEvidence: "unresponsive" }, FROZEN],
  ["unresponsive", "its path and gossip are lost", { pathEvidence: "lost" }, {}],
  ["serving", "Freeze may be about to cover it", { pathEvidence: "lost" }, { freezes: () => true }],
  [
    "serving",
    "the service responds behind a broken path",
    { pathEvidence: "unresponsive" },
    { health: { isResponsive: true } },
  ],
  ["unresponsive", "its probes fail", {}, { health: { probeResult: "unresponsive" } }],
  ["responsive", "it is silent, and its probes pass", SILENT, { health: { probeResult: "responsive" } }],
  ["responsive", "it is silent, and the service responds", SILENT, { health: { isResponsive: true } }],
  [
    "unreachable",
    "it is silent, and its probes fail",
    SILENT,
    { health: { isResponsive: true, probeResult: "unresponsive" } },
  ],
  [
    "unreachable",
    "it is silent, and only other services respond",
    { ...SILENT, pathEvidence: "responsive" },
    {},
  ],
  ["frozen", "a total outage has cut it off", SILENT, FROZEN],
  ["unreachable", "it had failed before that outage", SILENT, { ...FROZEN, cutOff: new Set<never>() }],
  [
    "unreachable",
    "its path was broken before the isolation",
    { ...SILENT, pathEvidence: "unresponsive" },
    FROZEN,
  ],
  ["expired", "it was silent for the whole time limit", SILENT, EXPIRING],
  [
    "unreachable",
    "this cluster was isolated in that time",
    SILENT,
    { ...EXPIRING, isolatedMsSince: () => 1 },
  ],
  [
    "unreachable",
    "its silence is from before a restart",
    { verdict: "unknown", restoredVerdict: "unreachable" },
    EXPIRING,
  ],
  ["serving", "its hold has just ended", {}, flapping([1, 95_000])],
  ["draining", "it is drained during its hold", { restriction }, flapping([1, 99_000])],
] as const) {
  test(`eligibilityOf finds a cluster ${kind} if ${situation}`, () =>
    assert.equal(decide(facts, rules).kind, kind));
}

test("eligibilityOf takes the latest end and the highest count of the holds that still run", () => {
  const rules = flapping([1, 99_000], [2, 91_000], [3, 0]);
  assert.deepEqual(decide({}, rules), { kind: "recovering", untilMs: 104_000, flapCount: 2 });
});

test("a drained cluster stays frozen, and does not count in the size of its tier even if it fails", () => {
  const all = [
    decide(SILENT, FROZEN),
    decide({ ...SILENT, restriction }, FROZEN),
    decide({ restriction }),
    undefined,
  ];
  assert.deepEqual(all.map(isFrozen), [true, true, false, false]);
  for (const [facts, rules] of [[{}], [SILENT], [SILENT, EXPIRING], [{ pathEvidence: "lost" }]] as const)
    assert.deepEqual(
      [facts, { ...facts, restriction }].map((each) => countsInSize(decide(each, rules))),
      [true, false],
    );
});
