import assert from "node:assert/strict";
import { test } from "node:test";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { prioritizeEndpoints } from "../../../src/resolve/outputs/endpoint-priorities.ts";
import { CART, EAST, HTTP, makeState, WEST } from "../../resolve/builders.ts";
import { countInUse, ReturningService, SHARED_TIER, toEndpoints } from "./return-fixture.ts";

const SIX = "rrrrrr";
const FAILED = "ffffff";
const start: ReturningService["start"] = (...setting) => new ReturningService().start(...setting);

for (const [others, steps] of [
  ["not ready", [FAILED, "rfffff", "rrrfff", "rrrrff", "rrrrrf"]],
  ["Pending", ["", "r", "rrr", "rrrr", "rrrrr"]],
] as const) {
  for (const [standby, expected] of [
    [3, "0 + 3, 1 + 3, 3 + 3, 4 + 2, 5 + 0"],
    [6, "0 + 6, 1 + 5, 3 + 3, 4 + 2, 5 + 0"],
    [60, "0 + 60, 1 + 5, 3 + 3, 4 + 2, 5 + 0"],
  ] as const) {
    test(`a standby of ${standby} gives up its pods as pods return, while the others are ${others}`, async () => {
      const service = await start([SIX, "r".repeat(standby)]);
      assert.equal(await service.play(...steps), expected);
    });
  }
}

test("with returnSeconds 0, the former size of a tier is ignored", async () => {
  const service = await start(undefined, { returnMs: 0 });
  assert.equal(await service.play(FAILED, "rfffff", "r"), "0 + 6, 1 + 3, 1 + 0");
});

for (const [change, steps] of [
  ["pods that fail one by one", ["rrrrrf", "rrrrff", "rrrfff", "rrffff", "rfffff", FAILED]],
  ["a cluster that comes back whole", [FAILED, SIX]],
  ["a scale-down", ["rrtttt", "rr", "r"]],
  ["a scale-up", [SIX + FAILED + FAILED, SIX + SIX + FAILED, SIX + SIX + SIX]],
] as const) {
  test(`returnSeconds changes nothing for ${change}`, async () => {
    const [service, control] = [await start(), await start(undefined, { returnMs: 0 })];
    assert.equal(await service.play(...steps), await control.play(...steps));
  });
}

test("the surge of a rollout does not count as the size of a tier", async () => {
  const service = await start(["r", "r"]);
  await service.play("rf", "rr", "tr", "r");
  assert.equal(await service.play("f", "r"), "0 + 1, 1 + 0");
});

test("the survivors of a dead zone get no more traffic when its pods are evicted", async () => {
  const service = await start();
  assert.equal(await service.play("rrnnnn", "rrffff"), "2 + 2, 2 + 2");
  await service.wait(3_600);
  assert.equal(await service.play("rrtttt", "rr"), "2 + 2, 2 + 2");
});

test("deleted pods leave the size after one minute", async () => {
  for (const [seconds, expected] of [
    [50, "2 + 4"],
    [60, "2 + 0"],
  ] as const) {
    const service = await start();
    await service.play("rrrr", "rr");
    await service.wait(seconds);
    assert.equal(await service.play("ff", "rr"), `0 + 6, ${expected}`);
  }
});

test("a smaller tier gets its traffic over returnSeconds, counted from when it is usable", async () => {
  const service = await start();
  await service.play("");
  await service.wait(7_200);
  assert.equal(await service.setPods("r"), "1 + 5");
  for (const expected of ["1 + 4", "1 + 3", "1 + 2", "1 + 1"])
    assert.equal(await service.wait(120), expected);
  assert.equal(await service.wait(119), "1 + 1");
  assert.equal(await service.wait(1), "1 + 0");
});

test("pods that are present and not ready are replaced for as long as it takes", async () => {
  const service = await start();
  await service.play(FAILED, "rfffff");
  assert.equal(await service.wait(7_200), "1 + 5");
});

test("a failure starts the time of a return again, and a replaced pod does not", async () => {
  const service = await start();
  await service.play("", "r");
  assert.equal(await service.wait(480), "1 + 1");
  assert.equal(await service.play("t", "", "f", "r"), "0 + 6, 0 + 6, 0 + 6, 1 + 1");
  assert.equal(await service.play("f", "r"), "0 + 6, 1 + 5");
});

test("missing pods do not fade out while the tier has no pod", async () => {
  const service = await start();
  await service.play("", "r", "t", "");
  await service.wait(7_200);
  assert.equal(await service.setPods("r"), "1 + 5");
});

test("a tier whose last pod is replaced continues its return, and has none once the missing pods have faded out", async () => {
  for (const [seconds, expected] of [
    [300, "1 + 3"],
    [600, "1 + 0"],
  ] as const) {
    const service = await start();
    await service.play("", "r");
    await service.wait(seconds);
    assert.equal(await service.play("t", "", "r"), `0 + 6, 0 + 6, ${expected}`);
  }
});

test("a relapse after a complete return does not lower the size", async () => {
  const service = await start();
  await service.play("");
  await service.wait(3_600);
  assert.equal(await service.play("rrrrr", "", "r"), "5 + 0, 0 + 6, 1 + 5");
});

test("a return holds no traffic on a standby that has failed or is drained, and continues afterwards", async () => {
  const service = await start();
  await service.play("", "r");
  assert.equal(await service.setDrained(WEST), "1 + 0");
  assert.equal(await service.setDrained(undefined), "1 + 5");
  assert.equal(await service.setPods("r", "nnnnnn"), "1 + 0");
  await service.setPods("r", SIX);
  assert.equal(await service.wait(6), "1 + 5");
  await service.members("unreachable", service.clock.wall());
  assert.equal(await service.wait(0), "1 + 0");
});

test("a return uses no cluster that the policy excludes", async () => {
  const service = await start(undefined, { tiers: [{ kind: "ownCluster" }], after: "nothing" });
  assert.equal(await service.play("", "r"), "0 + 0, 1 + 0");
});

test("an edit of the policy ends a return, unless it only changes the hold", async () => {
  const service = await start();
  await service.play("", "r");
  await service.wait(480);
  assert.equal(await service.usePolicy({ returnMs: 3_600_000 }), "1 + 5");
  assert.equal(await service.usePolicy({ after: "nothing" }), "1 + 0");
});

test("two tiers that return at once each get only the share of their pods", async () => {
  const service = await start([SIX, SIX, SIX]);
  assert.equal(await service.setPods("", ""), "0 + 0 + 6");
  assert.equal(await service.setPods("r", "r"), "1 + 1 + 4");
});

test("the size of a tier includes a cluster that has no pods left, but not one that is drained", async () => {
  const service = await start(["rrr", "rrr", SIX], { tiers: SHARED_TIER });
  await service.setPods("", "");
  assert.equal(await service.setPods("rrr"), "3 + 0 + 3");
  assert.equal(await service.setDrained(WEST), "3 + 0 + 0");
});

test("a port that only some pods have returns with them", async () => {
  const service = await start();
  await service.play("");
  const ports = [HTTP, { ...HTTP, name: "admin", port: 81 }];
  const podsOf = (network: number) =>
    toEndpoints(SIX, network).map((pod, at) => (at < 2 ? { ...pod, ports } : pod));
  service.states.set(
    CART,
    [EAST, WEST].map((id, at) => makeState(id, { ports }, podsOf(at + 1))),
  );
  service.resolver.enqueue([CART]);
  await service.wait(0);
  assert.deepEqual(countInUse(service.cart!, "admin"), [2, 0]);
});

for (const [balanced, expected] of [
  [WEST, "0 + 1, 0 + 1, 0 + 1, 4 + 1, 5 + 0"],
  [EAST, "0 + 6, 1 + 5, 0 + 6, 0 + 6, 1 + 0"],
] as const) {
  test(`a returning tier waits in reserve while the load balancer of ${balanced} would cause an overload`, async () => {
    const service = await Object.assign(new ReturningService(), { balanced }).start();
    assert.equal(await service.play("", "r", "rrr", "rrrr", "rrrrr"), expected);
    await service.play("", "rrr");
    assert.equal(service.cart!.failover!.keepsOwn, false, "a selector would put the pods into use");
    const [first] = prioritizeEndpoints(service.cart!, HTTP, EAST, 100);
    assert.deepEqual(
      first!.clusters.map(({ ratio }) => ratio),
      [0.5, 0.5],
      "clients with weights need not wait",
    );
  });
}

test("an attached Service keeps remote endpoints beside its first own pod", async () => {
  const service = await start();
  await service.play("");
  const request = { kind: "valid", import: CART } as const;
  const own = { ownEndpoints: toEndpoints("r", 1), trafficDistribution: undefined };
  const { view } = attachImport(
    { service: CART, request, ports: [HTTP], ipFamilies: ["IPv4"], ...own },
    service.cart,
    EAST,
  );
  assert.deepEqual(countInUse(view!), [1, 5]);
});

test("the policy says that a tier is returning, and when it gets all traffic", async () => {
  const service = await start();
  await service.play(FAILED, "rfffff");
  assert.match(
    service.condition,
    /^InEffect: .*east is in failback: 1 of 6 pods, and gets all its traffic when 5 are ready$/,
  );
  await service.setPods("rrr");
  const end = new Date(service.clock.wall() + 600_000).toISOString().slice(0, 19);
  assert.match(
    service.condition,
    new RegExp(`^InEffect: .*3 of 6 pods, .* when 5 are ready, or at ${end}Z$`),
  );
});

test("a service that sleeps and wakes with one pod has all its traffic after returnSeconds of being awake", async () => {
  const service = await start(["rrrr", SIX]);
  const wakes: string[] = [];
  for (let wake = 0; wake < 6; wake += 1) {
    await service.setPods("");
    await service.wait(1_800);
    await service.setPods("f");
    wakes.push(await service.setPods("r"));
    await service.wait(150);
  }
  assert.deepEqual(wakes, ["1 + 3", "1 + 3", "1 + 2", "1 + 1", "1 + 0", "1 + 0"]);
});

test("a hold starts a return again although its missing pods have faded out", async () => {
  const service = await start();
  await service.play("", "r");
  assert.equal(await service.wait(700), "1 + 0");
  assert.equal(await service.play("f", "r"), "0 + 6, 1 + 5");
});

test("more ready pods raise the size after one minute, or at once if they fail", async () => {
  for (const [seconds, lost, expected] of [
    [50, "", "2 + 0"],
    [60, "", "2 + 4"],
    [0, FAILED, "2 + 4"],
  ] as const) {
    const service = await start(["rr", SIX]);
    await service.setPods(SIX);
    await service.wait(seconds);
    assert.equal(await service.play(lost, "rr"), `0 + 6, ${expected}`);
  }
});

test("a size falls although single pods are replaced all the time", async () => {
  const service = await start(["r".repeat(20), SIX]);
  for (let round = 0; round < 8; round += 1) await service.play("rrrrr", "rrrr");
  assert.equal(await service.play("", "rrrr"), "0 + 6, 4 + 0");
});

test("new pods in one cluster replace the missing pods of another for good", async () => {
  const service = await start(["rrr", SIX, SIX], { tiers: SHARED_TIER });
  await service.setPods("rrr", FAILED);
  assert.equal(await service.setPods("rrr", ""), "3 + 0 + 3");
  assert.equal(await service.setPods("r".repeat(9)), "9 + 0 + 0");
  assert.equal(await service.wait(120), "9 + 0 + 0");
});

test("a cluster that has shrunk during its drain moves no traffic from a tier that did without it", async () => {
  const service = await start([SIX, "r".repeat(30), SIX], { tiers: SHARED_TIER });
  await service.setDrained(WEST);
  await service.setPods(SIX, "rr");
  await service.wait(600);
  assert.equal(await service.setDrained(undefined), "6 + 2 + 0");
});

test("a scale-down below minReady is an outage, which keeps the size", async () => {
  const service = await start(undefined, { minReady: 2 });
  await service.setPods("r");
  assert.equal(await service.wait(600), "0 + 6");
  assert.equal(await service.setPods("rr"), "2 + 4");
});

test("a return counts each pod with the weight of its cluster", async () => {
  const weights = [{ cluster: WEST, weight: 10 }];
  const service = await start([SIX, SIX, SIX], { tiers: SHARED_TIER, weights });
  await service.setPods("", "");
  await service.setPods("r", SIX);
  const [first] = prioritizeEndpoints(service.cart!, HTTP, EAST, 100);
  // Before the outage, each pod of east had 1 / 6.6 of the traffic.
  assert.equal(first!.clusters[0]!.ratio.toFixed(3), (1 / 6.6).toFixed(3));
  assert.equal(await service.setPods("rrrrr", ""), "5 + 0 + 0");
});

test("with returnSeconds 0, starting pods count only beside the first pod of a tier", async () => {
  const service = await start(["r", SIX], { returnMs: 0 });
  assert.equal(await service.play("rf", "", "rff"), "1 + 0, 0 + 6, 1 + 1");
  assert.equal(await service.wait(7_200), "1 + 1");
});

test("behind a load balancer, a rollout with a surge moves nothing, and failed pods do", async () => {
  const service = await Object.assign(new ReturningService(), { balanced: EAST }).start(["r".repeat(8), SIX]);
  const loadOf = async (pods: string) => {
    await service.setPods(pods);
    return service.cart!.failover!.routes[0]!.tiers[0]!.loadRatio;
  };
  for (const pods of ["rrrrrrffff", "rrrrrrrrrr", "rrrrrrffff", "rrrrrrrr"])
    assert.equal(await loadOf(pods), 1);
  assert.equal(await loadOf("rrrrffff"), 0.7);
  assert.equal((await loadOf("rrrr")).toFixed(2), "0.70");
});

test("the warning names returnSeconds 0 for an intended size, which ends it and the return", async () => {
  const service = await start();
  await service.play("", "r");
  assert.match(service.condition, /^ReturnToFewPods: .*to run fewer pods, set hold\.returnSeconds to 0/);
  assert.equal(await service.usePolicy({ returnMs: 0 }), "1 + 0");
  assert.equal(await service.usePolicy({}), "1 + 0");
  assert.match(service.condition, /^InEffect/);
});

test("with ActivePassive, the warning stays while the few pods that have returned are down again", async () => {
  const service = await start(undefined, { mode: "activePassive" });
  await service.play(FAILED);
  assert.match(service.condition, /^InEffect/);
  await service.play("rfffff");
  for (const pods of [FAILED, "rfffff", FAILED]) {
    await service.setPods(pods);
    assert.match(service.condition, /^ReturnToFewPods: cart: east has failed again .* former 6 pods/);
  }
  await service.wait(600);
  assert.match(service.condition, /^InEffect/);
});

test("a size rises although pods are added and replaced all the time", async () => {
  const growing = Array.from({ length: 17 }, (_, at) => 4 + at);
  const churning = Array.from({ length: 12 }, (_, at) => 20 + (at % 2));
  for (const counts of [growing, churning]) {
    const service = await start(["rr", "r".repeat(30)]);
    for (const count of counts) {
      await service.setPods("r".repeat(count));
      await service.wait(45);
    }
    assert.match(await service.play("", "rrr"), /^0 \+ 30, 3 \+ 1[67]$/);
  }
});

test("pods that become ready one after the other are the size one minute after the last", async () => {
  const service = await start(["rr", SIX]);
  await service.play("rrrfff", "rrrrff", SIX);
  await service.wait(54);
  assert.equal(await service.play("", "r"), "0 + 6, 1 + 5");
});

test("an outage does not inherit the nearly finished fade of an earlier loss", async () => {
  const service = await start(["r".repeat(20), "r".repeat(20)]);
  await service.play("r".repeat(14) + FAILED, "r".repeat(14));
  await service.wait(560);
  assert.equal(await service.play("", "r"), "0 + 20, 1 + 19");
});

test("replacements that never start count, also if one of them is Pending", async () => {
  const service = await start(["r".repeat(10), SIX]);
  await service.play("rr", `rr${"-".repeat(8)}${"f".repeat(7)}`);
  assert.equal(await service.wait(3_600), "2 + 4");
});
