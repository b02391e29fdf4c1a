import assert from "node:assert/strict";
import { test } from "node:test";
import { type FailoverRules, MAX_HOLD_SECONDS } from "../../../src/model/failover.ts";
import type { ImportedCluster, ImportedService } from "../../../src/model/imported-service.ts";
import type { ServiceExportState } from "../../../src/model/record.ts";
import { withExternalEndpoints } from "../../../src/resolve/selection/cross-network.ts";
import { PodFailures } from "../../../src/resolve/selection/pod-failures.ts";
import { SHARED_TIER, toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { CART, EAST, HTTP, makeState, NORTH, resolve, WEST, wishes } from "../builders.ts";

const PROBE = { probe: {} } as Partial<FailoverRules>;
const TWO = { minReady: 2 };
const BALANCER = {
  kind: "LoadBalancer",
  addresses: [{ family: "IPv4", address: "192.0.2.1" }],
  ports: [HTTP],
} as const;

/** The pods of east, west and north, such as `rf,rr`. `x` is no export, and `@` puts the pods behind a load balancer. */
function statesOf(text: string): readonly ServiceExportState[] {
  return text.split(",").flatMap((pods, at) => {
    if (pods === "x") return [];
    const state = makeState([EAST, WEST, NORTH][at]!, {}, toEndpoints(pods.replace("@", ""), at + 1));
    return pods.startsWith("@") ? withExternalEndpoints(state, BALANCER) : state;
  });
}

function resultOf(
  pods: string,
  rules: Partial<FailoverRules> = {},
  west: Partial<ImportedCluster> = {},
): ImportedService {
  const imported = resolve(statesOf(pods), { failover: wishes({ rules }) });
  return {
    ...imported,
    clusters: imported.clusters.map((each) => (each.cluster === WEST ? { ...each, ...west } : each)),
  };
}

/** @param steps the pods at each time, separated by spaces */
function play(steps: string, rules?: Partial<FailoverRules>, west?: Partial<ImportedCluster>): PodFailures {
  const failures = new PodFailures();
  const all = steps.split(" ");
  for (const [at, pods] of all.slice(1).entries())
    failures.update(CART, resultOf(all[at]!, rules, west), statesOf(pods), at);
  return failures;
}

function describe(failures: PodFailures): string {
  const entries = failures
    .list()
    .map(({ cluster, cause = "all", isFailing }) => `${cluster} ${cause} ${isFailing ? "fails" : "failed"}`);
  return entries.join(", ");
}

for (const [steps, rules, expected] of [
  ["rr,r rf,r", {}, ""],
  ["r,r t,r", {}, ""],
  ["r,r -f,r", {}, ""],
  ["r,r tf,r", {}, ""],
  ["rf,r -f,r", {}, ""],
  ["r,r f,r", {}, "east all fails, east minReady fails"],
  ["r,r f,r f,r", {}, "east all fails, east minReady fails"],
  ["r,r f,r r,r", {}, "east all failed, east minReady failed"],
  ["r,r f,r t,r", {}, "east all failed, east minReady failed"],
  ["r,r f,r x,r", {}, ""],
  ["r,f f,f r,f", {}, "east all failed"],
  ["r,r n,r", {}, "east nodes fails, east nodesMinReady fails"],
  ["r,r n,r r,r", {}, "east nodes failed, east nodesMinReady failed"],
  ["r,@r r,@f", {}, "west all fails, west minReady fails"],
  ["r,@r r,@n", {}, "west nodes fails, west nodesMinReady fails"],
  ["r,@rf r,@f", {}, ""],
  ["r,@r r,@rf", {}, ""],
  ["rr,@rr rr,@rf", TWO, "west minReady fails"],
  ["rrr,rr rrf,rr", TWO, ""],
  ["rr,rr rf,rr", TWO, "east minReady fails"],
  ["rf,rr ff,rr", TWO, "east all fails"],
  ["rr,rr rf,rr rfr,rr", TWO, "east minReady failed"],
  ["rr,r rf,r rr,r", TWO, ""],
  ["rr,r,rr rf,r,rr", { ...TWO, tiers: SHARED_TIER }, ""],
] as const) {
  test(`PodFailures has "${expected}" after ${steps} with ${JSON.stringify(rules)}`, () =>
    assert.equal(describe(play(steps, rules)), expected));
}

const HELD = { eligibility: { kind: "recovering", untilMs: 1, flapCount: 1 } } as const;

test("PodFailures counts a held cluster for the minReady of its tier, but no unusable one", () => {
  const withWest = (west: Partial<ImportedCluster>) =>
    describe(play("rr,r,rr rf,r,rr", { ...TWO, tiers: SHARED_TIER }, west));
  for (const west of [HELD, { eligibility: { kind: "responsive", sinceMs: 0 } }] as const)
    assert.equal(withWest(west), "");
  for (const west of [
    { weight: 0 },
    { policyTier: undefined },
    { eligibility: { kind: "unreachable", sinceMs: 0 } },
  ] as const)
    assert.equal(withWest(west), "east minReady fails");
});

test("PodFailures forgets a fall below minReady if the other tier was held, because no traffic has moved", () => {
  assert.equal(describe(play("rr,rr rf,rr rr,rr", TWO, HELD)), "");
});

test("PodFailures.settle forgets a failure that a lower minReady or the deletion of the failed pod has ended", () => {
  const settled = (steps: string, pods: string, minReady: number) => {
    const failures = play(steps, TWO);
    failures.settle(resultOf(pods, { minReady }), statesOf(pods));
    return describe(failures);
  };
  assert.equal(settled("rr,rr rf,rr", "rf,rr", 2), "east minReady fails");
  assert.equal(settled("rr,rr rf,rr", "rf,rr", 1), "");
  assert.equal(settled("rr,rr rf,rr", "r,rr", 2), "");
  assert.equal(settled("rr,rr rf,rr rr,rr", "rr,rr", 2), "east minReady failed");
});

test("PodFailures counts failed probes only while the policy has a probe", () => {
  const failures = new PodFailures();
  const plain = resultOf("r,r");
  const probed = {
    ...plain,
    failover: { ...plain.failover!, rules: { ...plain.failover!.rules, ...PROBE } },
  };
  const after = (result: ImportedService, haveFailed: boolean) => {
    failures.update(CART, result, statesOf("r,r"), 0, (cluster) => haveFailed && cluster === WEST);
    failures.settle(result, statesOf("r,r"));
    return describe(failures);
  };
  assert.deepEqual(
    [after(probed, true), after(probed, false), after(plain, true)],
    ["west probes fails", "west probes failed", ""],
  );
});

test("PodFailures keeps adopted failures until a result has no policy, and hides those of checks during a pause", () => {
  const failures = new PodFailures();
  for (const [at, cause] of [undefined, "minReady", "nodes", "nodesMinReady", "silence", "probes"].entries())
    failures.adopt(CART, { cluster: WEST, cause, count: at + 1, isFailing: false, lastFailureMs: 0 });
  const counts = (options = {}) => failures.flapsOf(CART, WEST, 0, 0, options).map(({ count }) => count);
  failures.update(CART, undefined, [], 0);
  assert.deepEqual(counts(), [1, 2, 3, 4, 5, 6]);
  const ofCluster = failures.flapsOf(CART, WEST, 0, 0).filter(({ isOfPods }) => !isOfPods);
  assert.deepEqual(ofCluster, [{ count: 5, lastFailureMs: 0 }]);
  assert.deepEqual(counts({ isPaused: true }), [1, 2, 5]);
  assert.deepEqual(counts({ isSilent: true }), [1, 2, 3, 4, 6]);
  failures.update(CART, resolve(statesOf("r,r")), statesOf("r,r"), 0);
  assert.deepEqual(failures.flapsOf(CART, WEST, 0, 0), []);
});

test("PodFailures.isFailing ignores dead nodes during a pause", () => {
  const isFailing = (steps: string) =>
    [undefined, true].map((isPaused) => play(steps).isFailing(CART, EAST, isPaused));
  assert.deepEqual(["r,r f,r", "r,r n,r", "r,r r,r"].map(isFailing), [
    [true, true],
    [true, false],
    [false, false],
  ]);
});

test("PodFailures forgets a failure after the longest hold", () => {
  const failures = play("r,r f,r r,r");
  failures.update(CART, resultOf("r,r"), statesOf("r,r"), 1 + MAX_HOLD_SECONDS * 1_000);
  assert.equal(describe(failures), "");
});

test("PodFailures.flapsOf returns nothing for a cluster without failures, although another one had some", () => {
  assert.deepEqual(play("r,r f,r r,r").flapsOf(CART, WEST, 1, 0), []);
});
