import assert from "node:assert/strict";
import { test } from "node:test";
import { EXPORTS, IMPORTS } from "../../../kubernetes/world.ts";
import {
  ALL,
  EXCEPT_LEASE,
  HalfFailureScene,
  KIND_COUNT,
  NEW_POD,
  OLD_POD,
  type SceneReplica,
  THIRD_POD,
  warningsOf,
} from "./scene.ts";

const DRAIN = { "causeway.dev/drain": "true" };

/** Hands the Lease to a follower, a second after the changes. */
async function handOver(
  scene: HalfFailureScene,
  change: (follower: SceneReplica) => void,
): Promise<SceneReplica> {
  const leader = await scene.start();
  const follower = await scene.start();
  change(follower);
  await scene.clock.advance(1_000);
  await leader.elector.release();
  await scene.clock.advance(0);
  return follower;
}

function failChecks({ balancer }: SceneReplica, stalled?: RegExp): void {
  balancer.isNextSick = () => true;
  if (stalled) balancer.stall(stalled);
}

test("an ordinary handover causes no list, delays no endpoint, and checks only after the first writes", async () => {
  await using scene = new HalfFailureScene();
  const { balancer } = await handOver(scene, () => {});
  scene.setPod("cart", NEW_POD);
  await scene.clock.advance(0);
  assert.equal(scene.podInWest(), NEW_POD);
  await scene.clock.advance(400);
  assert.equal(balancer.counts.checks, 0);
  await scene.clock.advance(10_000);
  assert.deepEqual([balancer.counts.lists, balancer.counts.checks], [0, KIND_COUNT]);
});

const FAULTS: Record<string, (follower: SceneReplica, scene: HalfFailureScene) => void> = {
  "all watches have stalled": ({ balancer }) => balancer.stall(ALL),
  "only the Lease's watch works": ({ balancer }) => balancer.stall(EXCEPT_LEASE),
  "only the watch of exports has stalled": ({ balancer }) => balancer.stall(/serviceexports/),
  "only the watch of Services has stalled": ({ balancer }) => balancer.stall(/services/),
  "the missed events arrive late": ({ balancer }) => {
    balancer.stall(EXCEPT_LEASE);
    balancer.newLagMs = 1_500;
  },
  "it has missed the leader's log too": ({ balancer }, scene) => {
    balancer.stall(/serviceexports|endpointslices/);
    scene.areConnected = false;
  },
  "it has missed only the leader's log, and checks fail": (follower, scene) => {
    failChecks(follower);
    scene.areConnected = false;
  },
};

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`a new leader deletes no import and returns to no deleted pod if ${name}`, async () => {
    await using scene = new HalfFailureScene();
    const follower = await handOver(scene, (replica) => {
      fault(replica, scene);
      scene.setPod("cart", NEW_POD);
      scene.export("orders", "10.1.1.1");
    });
    await scene.clock.advance(10_000);
    scene.setPod("cart", THIRD_POD);
    await scene.clock.advance(2_000);
    assert.deepEqual(scene.cartHistory, [OLD_POD, NEW_POD, THIRD_POD]);
    assert.ok(scene.westApi.get(IMPORTS, "shop/orders"));
    assert.deepEqual([scene.deletions, follower.balancer.counts.lists], [[], 0]);
  });
}

test("while checks fail, a new leader neither removes, changes nor restores an export, and warns after 30 s", async () => {
  await using scene = new HalfFailureScene();
  scene.export("retired", "10.1.1.2");
  const follower = await handOver(scene, (replica) => {
    failChecks(replica, /services|serviceexports/);
    scene.export("orders", "10.1.1.1");
    scene.setPort("cart", 81);
    scene.annotate("cart", DRAIN);
    scene.api.remove(EXPORTS, "shop/retired");
  });
  const records = () => ["orders", "cart", "retired"].map((name) => scene.inWest(name)?.record);
  const before = records();
  assert.deepEqual(
    before.map((record) => record?.ports[0]?.port),
    [80, 81, undefined],
  );
  assert.ok(before[1]?.drain);
  scene.setPod("orders", THIRD_POD);
  scene.setPod("cart", NEW_POD);
  await scene.clock.advance(100);
  assert.deepEqual([scene.podInWest("orders"), scene.podInWest()], [THIRD_POD, NEW_POD]);
  await scene.clock.advance(29_000);
  assert.deepEqual(warningsOf(follower), ["WatchUnconfirmed"]);
  await scene.clock.advance(2_000);
  assert.deepEqual(warningsOf(follower), ["WatchUnconfirmed", "ExportsWaiting"]);
  assert.deepEqual(records(), before);
  follower.balancer.isNextSick = () => false;
  await scene.clock.advance(15_000);
  assert.deepEqual([warningsOf(follower), records()], [[], before]);
});

test("the old events of a lagging watch confirm nothing", async () => {
  await using scene = new HalfFailureScene();
  await handOver(scene, (follower) => {
    failChecks(follower);
    follower.balancer.stall(/serviceexports/, 3_000);
    scene.annotate("cart", { note: "early" });
    scene.clock.setTimer(500, () => scene.export("orders", "10.1.1.1"));
  });
  scene.setPort("unrelated", 80);
  await scene.clock.advance(5_000);
  assert.deepEqual([scene.deletions, scene.podInWest("orders")], [[], "10.1.1.1"]);
});

test("a drain and a promotion wait at most 5 s, although the change of a port still waits", async () => {
  await using scene = new HalfFailureScene();
  await handOver(scene, (follower) => {
    failChecks(follower, /services/);
    scene.setPort("cart", 81);
  });
  scene.annotate("cart", { ...DRAIN, "causeway.dev/term": "1" });
  await scene.clock.advance(5_000);
  const { drain, claim, ports } = scene.inWest("cart")!.record;
  assert.deepEqual([drain !== undefined, claim?.term, ports[0]?.port], [true, 1, 81]);
});

const PROOFS: Record<string, (scene: HalfFailureScene, follower: SceneReplica) => void> = {
  "a check": (_scene, { balancer }) => {
    balancer.isNextSick = () => false;
  },
  "a list": (scene) => scene.api.comeBack(),
  "a new event": (scene) => scene.export("unrelated", THIRD_POD),
};

for (const [name, prove] of Object.entries(PROOFS)) {
  test(`a new leader withdraws a deleted export once ${name} has confirmed its caches`, async () => {
    await using scene = new HalfFailureScene();
    const follower = await handOver(scene, failChecks);
    scene.api.remove(EXPORTS, "shop/cart");
    await scene.clock.advance(10_000);
    assert.equal(scene.podInWest(), OLD_POD);
    prove(scene, follower);
    await scene.clock.advance(8_000);
    assert.deepEqual([scene.inWest("cart"), scene.api.get(IMPORTS, "shop/cart")], [undefined, undefined]);
  });
}
