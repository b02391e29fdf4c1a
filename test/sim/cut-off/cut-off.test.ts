import assert from "node:assert/strict";
import { test } from "node:test";
import { CART, WEST } from "../../resolve/builders.ts";
import { CutOffScene } from "./cut-off-scene.ts";

const PROBE = {
  kind: "TCP",
  path: "/",
  service: "",
  intervalMs: 1_000,
  timeoutMs: 1_000,
  sampleCount: 3,
  failures: 2,
  successes: 1,
  maxLeftOutRatio: 0.5,
} as const;

/** The replicas that keep traffic away from `west` for a hold. Their DNS answers differ from the EndpointSlices. */
function holding({ replicas }: CutOffScene): readonly string[] {
  return [...replicas].flatMap(([name, { pipeline }]) => {
    const west = pipeline.resolver.table.get(CART)!.clusters.find(({ cluster }) => cluster === WEST);
    return west!.eligibility?.kind === "recovering" ? name : [];
  });
}

test("a cut-off leader yields, both clusters get each other's new pods, and no follower starts a hold", async () => {
  await using scene = await CutOffScene.open(["a", "b", "c"]);
  scene.cut("a", "b", "c", WEST);
  scene.setPods("10.1.1.2", "10.2.1.2");
  await scene.run(10);
  assert.deepEqual([scene.reached, scene.knownInWest], [["10.2.1.2"], ["10.1.1.2"]]);
  await scene.run(12);
  assert.deepEqual([scene.leaders.length, holding(scene)], [2, []]);
});

for (const [what, rules] of [
  ["the health check", {}],
  ["probes", { probe: PROBE }],
] as const) {
  test(`a former leader forgets the failures that it found with ${what} while it was cut off`, async () => {
    await using scene = await CutOffScene.open(["a", "b"], rules);
    scene.cut("a", "b", WEST);
    await scene.run(25);
    scene.heal();
    await scene.run(12);
    assert.deepEqual(holding(scene), []);
    void scene.replicas.get("b")!.elector.release();
    await scene.run(3);
    assert.deepEqual([scene.leaders, scene.reached], [["a", "b", "a"], ["10.2.1.1"]]);
  });
}

test("a follower that was cut off keeps the hold of an outage that the leader has seen too", async () => {
  await using scene = await CutOffScene.open(["a", "b"]);
  scene.cut("b", "a", WEST);
  await scene.run(10);
  scene.cut("a", WEST);
  await scene.run(15);
  scene.heal();
  await scene.run(15);
  assert.deepEqual([scene.leaders, holding(scene)], [["a"], ["a", "b"]]);
});

for (const [what, cuts, isDisconnected] of [
  ["an isolation of the cluster", [[WEST, "a", "b"]], false],
  [
    "a failure of the whole pod network",
    [
      [WEST, "a", "b"],
      ["a", "b"],
    ],
    true,
  ],
  ["a blocked link between the replicas", [["a", "b"]], true],
] as const) {
  test(`${what} causes no handover`, async () => {
    await using scene = await CutOffScene.open(["a", "b"]);
    const { elector } = scene.replicas.get("b")!;
    for (const [host, ...others] of cuts) scene.cut(host, ...others);
    await scene.run(21);
    assert.equal(elector.disconnectedMs >= 15_000, isDisconnected);
    scene.heal();
    await scene.run(15);
    assert.deepEqual([scene.leaders, elector.disconnectedMs], [["a"], 0]);
  });
}

test("a leader that reaches a peer only through its follower moves traffic away, until the leader is moved", async () => {
  await using scene = await CutOffScene.open(["a", "b"], {
    recoveryDelay: { initialMs: 5_000, maxMs: 5_000 },
  });
  scene.cut("a", WEST);
  await scene.run(20);
  assert.deepEqual([scene.leaders, scene.reached], [["a"], ["10.1.1.1"]]);
  const paths = Array.from(scene.replicas.values(), ({ pipeline }) => pipeline.pathTo(WEST));
  const results = paths.map(({ state, tried }) => [state, ...new Set(tried.map(({ error }) => error))]);
  assert.deepEqual(results, [
    ["broken", "connection timed out"],
    ["broken", undefined],
  ]);
  void scene.replicas.get("a")!.elector.release();
  await scene.run(10);
  assert.deepEqual(scene.reached, ["10.2.1.1"]);
});
