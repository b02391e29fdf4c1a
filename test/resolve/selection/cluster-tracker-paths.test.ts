import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerState } from "../../../src/model/member.ts";
import type { PathEvidence } from "../../../src/model/path.ts";
import { eligibilityOf } from "../../../src/resolve/selection/cluster-eligibility.ts";
import { ClusterTracker, type RestoredFacts } from "../../../src/resolve/selection/cluster-tracker.ts";
import { EAST, MINUTE_MS, NOW_MS, WEST } from "../builders.ts";
import { member, NO_POLICY, RESTORED_WEST } from "./tracker-fixture.ts";

/** Applies states of west with the evidence of the path check. @returns the eligibility of west after each */
function eligibilities(
  steps: readonly (readonly [PeerState, PathEvidence?])[],
  isFrozen = false,
  restored: readonly RestoredFacts[] = [],
): readonly string[] {
  let evidence: PathEvidence | undefined;
  const common = { self: EAST, expireAfterMs: 15 * MINUTE_MS };
  const tracker = new ClusterTracker({
    ...common,
    restored,
    policyOf: () => NO_POLICY,
    pathEvidenceOf: () => evidence,
  });
  return steps.map((step) => {
    evidence = step[1];
    tracker.update([member(EAST, "connected"), member(WEST, step[0])], false, NOW_MS);
    return eligibilityOf(tracker.factsOf(WEST), {
      ...common,
      nowMs: NOW_MS,
      isolatedMsSince: () => 0,
      recoveryDelay: { initialMs: 5_000, maxMs: 5_000 },
      flapsOf: (cluster) => [tracker.flapsOf(cluster, NOW_MS) ?? []].flat(),
      health: { isResponsive: evidence === "responsive" },
      ...(isFrozen && { cutOff: tracker.totalOutages.current.cutOff }),
    }).kind;
  });
}

test("ClusterTracker counts a broken path as a failure, and not a silent daemon whose endpoints respond", () => {
  assert.deepEqual(eligibilities([["restarting", "unresponsive"], ["connected"]]), [
    "unresponsive",
    "recovering",
  ]);
  assert.deepEqual(eligibilities([["unreachable", "responsive"], ["connected"]]), ["responsive", "serving"]);
});

test("onIsolation: Freeze keeps a cluster as it was before the isolation, whatever the path check finds later", () => {
  assert.deepEqual(eligibilities([["connected"], ["unreachable"], ["unreachable", "unresponsive"]], true), [
    "serving",
    "frozen",
    "frozen",
  ]);
  assert.deepEqual(
    eligibilities(
      [
        ["connected", "unresponsive"],
        ["unreachable", "unresponsive"],
      ],
      true,
    ),
    ["unresponsive", "unreachable"],
  );
});

test("onIsolation: Freeze keeps a demotion from before the isolation when the daemon restarts", () => {
  const afterRestart = (stored: PathEvidence) => {
    const steps = (["unknown", "unreachable"] as const).map((state) => [state, stored] as const);
    return eligibilities(steps, true, [RESTORED_WEST]);
  };
  assert.deepEqual(afterRestart("unresponsive"), ["unreachable", "unreachable"]);
  assert.deepEqual(afterRestart("lost"), ["frozen", "frozen"]);
});

/** Gives west each state in turn, a second apart. The path check has the evidence that follows the state. */
function playPath(steps: readonly string[], restored: readonly RestoredFacts[] = []): ClusterTracker {
  let evidence: string | undefined;
  const pathEvidenceOf = () => evidence as PathEvidence | undefined;
  const tracker = new ClusterTracker({
    self: EAST,
    restored,
    policyOf: () => NO_POLICY,
    pathEvidenceOf,
    expireAfterMs: 1,
  });
  for (const [at, step] of steps.entries()) {
    const [state, found] = step.split(" ");
    evidence = found;
    tracker.update([member(EAST, "connected"), member(WEST, state as PeerState)], false, NOW_MS + at * 1_000);
  }
  return tracker;
}

for (const [steps, pathEvidence, isOnlyPathBroken] of [
  [["connected responsive"], undefined, undefined],
  [["connected lost"], "lost", undefined],
  [["connected unresponsive"], "unresponsive", true],
  [["relayed unresponsive"], "unresponsive", true],
  [["restarting unresponsive"], "unresponsive", undefined],
  [["connected unresponsive", "unreachable unresponsive"], "unresponsive", true],
  [["connected lost", "unreachable lost"], undefined, undefined],
  [["connected", "unreachable unresponsive"], undefined, undefined],
  [["unreachable lost"], undefined, undefined],
  [["connected", "unreachable responsive"], "responsive", undefined],
  [["connected", "left responsive"], undefined, undefined],
] as const) {
  test(`ClusterTracker.factsOf has the path evidence ${pathEvidence} after: ${steps.join(", ")}`, () => {
    const tracker = playPath(steps);
    const facts = tracker.factsOf(WEST);
    assert.deepEqual([facts.pathEvidence, facts.isOnlyPathBroken], [pathEvidence, isOnlyPathBroken]);
    assert.equal(tracker.factsOf(EAST).pathEvidence, undefined);
  });
}

test("ClusterTracker counts a broken path for own clients, an outage also for outside ones, and each silence", () => {
  const endsOf = (...steps: readonly string[]) => {
    const tracker = playPath(steps);
    const nowMs = NOW_MS + MINUTE_MS;
    const flaps = [
      tracker.flapsOf(WEST, nowMs),
      tracker.flapsOf(WEST, nowMs, 0, true),
      tracker.silencesOf(WEST, nowMs, 0),
    ];
    return flaps.map((each) => (each ? each.lastFailureMs - NOW_MS : "-")).join(" ");
  };
  assert.equal(endsOf("connected unresponsive", "connected"), "1000 - -");
  assert.equal(endsOf("connected lost", "connected"), "1000 - -");
  assert.equal(endsOf("unreachable responsive", "connected"), "- - 1000");
  assert.equal(endsOf("unreachable", "unreachable responsive", "connected"), "1000 1000 2000");
  assert.equal(endsOf("unreachable", "unknown", "left", "connected"), "3000 3000 3000");
});

test("ClusterTracker.factsOf knows after a restart that only the path had broken before an outage", () => {
  assert.equal(playPath(["unknown unresponsive"], [RESTORED_WEST]).factsOf(WEST).isOnlyPathBroken, true);
});
