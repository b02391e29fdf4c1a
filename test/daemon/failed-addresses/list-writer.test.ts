import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import { parseServiceName } from "../../../src/model/names.ts";
import { MAX_FAILED_ADDRESSES } from "../../../src/model/node-agent.ts";
import { CART, EAST, makeEndpoint, NORTH, WEST } from "../../resolve/builders.ts";
import { PROBE } from "../../sim/failover/settings.ts";
import { ListScene, NORTH_PODS, WEST_ADDRESSES, WEST_PODS } from "./list-scene.ts";

const ADMIN = parseServiceName("shop/admin");
const FIRST = WEST_PODS[0]!;
const OTHERS = WEST_PODS.slice(1);
const UNREADY = { ...FIRST, ready: false, serving: false };

function promoteNorth(scene: ListScene): void {
  const followed = { term: 1, cluster: NORTH, instanceUid: NORTH, sinceMs: scene.clock.wall() };
  scene.export(NORTH, NORTH_PODS, { claim: { term: 1 }, followed });
}

for (const type of ["ClusterSetIP", "Headless"] as const)
  test(`the leader lists the pods of a dead cluster until they respond: ${type}`, async () => {
    await using scene = await ListScene.start();
    scene.export(WEST, WEST_PODS, { type });
    scene.export(NORTH, NORTH_PODS, { type });
    const startPods = await scene.losePower(WEST);
    await scene.expectAfter(2, WEST_ADDRESSES);
    await scene.expectAfter(10, WEST_ADDRESSES);
    startPods();
    await scene.expectAfter(5, []);
    if (type === "ClusterSetIP") assert.deepEqual(scene.cluster.reached(CART, "http"), ["10.3.0.1"]);
  });

test("the leader lists a silent pod, and does not wait for its hold", async () => {
  await using scene = await ListScene.start();
  scene.cluster.setRules(CART, DEFAULT_RULES);
  const repair = scene.network.fail(({ host }) => host === FIRST.address);
  await scene.expectAfter(8, [FIRST.address]);
  repair();
  await scene.expectAfter(3, []);
  assert.ok(!scene.cluster.reached(CART, "http").includes(FIRST.address));
});

const HARMLESS: Readonly<Record<string, (scene: ListScene) => unknown>> = {
  "a drain": (scene) => scene.cluster.setMember(WEST, { drain: {} }),
  "an unready pod": (scene) => scene.export(WEST, [UNREADY, ...OTHERS]),
  "a deleted pod": (scene) => scene.export(WEST, OTHERS),
  "a promotion": promoteNorth,
  "a pod that refuses": (scene) => scene.network.fail(({ host }) => host === FIRST.address, "refused"),
  "failed probes of pods that accept connections": (scene) => {
    scene.cluster.setRules(CART, { ...DEFAULT_RULES, probe: PROBE });
    scene.network.hangs = ({ host }) => WEST_ADDRESSES.includes(host);
  },
};

for (const [name, change] of Object.entries(HARMLESS))
  test(`the leader lists nothing when traffic moves for ${name}`, async () => {
    await using scene = await ListScene.start();
    change(scene);
    await scene.expectNoWrite();
    assert.ok(!scene.cluster.reached(CART, "http").includes(FIRST.address));
  });

test("the leader lists nothing if only gossip is cut", async () => {
  await using scene = await ListScene.start();
  scene.cutGossip(WEST);
  await scene.expectNoWrite();
});

for (const isFormerPrimary of [false, true])
  test(`the leader does not list the pods of a ${isFormerPrimary ? "former primary" : "cluster"} that has left`, async () => {
    await using scene = await ListScene.start({ hasChecks: false });
    if (isFormerPrimary) promoteNorth(scene);
    scene.leave(WEST);
    await scene.expectNoWrite();
    assert.deepEqual(scene.cluster.reached(CART, "http"), ["10.3.0.1"]);
  });

test("the leader lists no failure that Freeze ignores", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.cluster.serve(CART, false);
  scene.cluster.setPods(CART, [makeEndpoint("10.1.0.1")]);
  scene.cluster.setRules(CART, { ...DEFAULT_RULES, onIsolation: "freeze" });
  await scene.pass(2);
  for (const cluster of [WEST, NORTH]) scene.cutGossip(cluster);
  await scene.expectNoWrite();
  scene.cluster.setRules(CART, undefined);
  await scene.expectAfter(2, [...WEST_ADDRESSES, "10.3.0.1"]);
});

test("the leader does not list a single pod that falls silent during an isolation with Freeze", async () => {
  await using scene = await ListScene.start();
  scene.cluster.setRules(CART, { ...DEFAULT_RULES, onIsolation: "freeze" });
  await scene.pass(2);
  for (const cluster of [WEST, NORTH]) scene.cutGossip(cluster);
  await scene.pass(5);
  scene.network.fail(({ host }) => host === FIRST.address);
  await scene.expectNoWrite();
  scene.cluster.setRules(CART, DEFAULT_RULES);
  await scene.expectAfter(2, [FIRST.address]);
});

test("a response from before the outage of a cluster does not keep its VMs off the list", async () => {
  await using scene = await ListScene.start();
  scene.export(
    WEST,
    WEST_ADDRESSES.map((address) => makeEndpoint(address)),
  );
  await scene.pass(10);
  scene.cutPath(WEST);
  scene.cutGossip(WEST);
  await scene.expectAfter(2.4, WEST_ADDRESSES);
});

test("the leader lists a former primary when the path to it breaks", async () => {
  await using scene = await ListScene.start();
  promoteNorth(scene);
  await scene.pass(3);
  const repair = scene.cutPath(WEST);
  await scene.expectAfter(5, WEST_ADDRESSES);
  repair();
  await scene.expectAfter(3, []);
});

test("the leader does not list a pod while one of its services has no standby", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.export(WEST, [FIRST], { service: ADMIN });
  scene.cutGossip(WEST);
  await scene.expectAfter(2, WEST_ADDRESSES.slice(1));
  scene.export(NORTH, NORTH_PODS, { service: ADMIN });
  await scene.expectAfter(2, WEST_ADDRESSES);
  scene.cutGossip(NORTH);
  await scene.expectAfter(2, []);
});

test("the leader does not list a pod that an attached Service still uses", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.cutGossip(WEST);
  await scene.expectAfter(2, WEST_ADDRESSES);
  scene.cluster.annotate("alias", { "causeway.dev/attach": "cart", "causeway.dev/attach-clusters": WEST });
  await scene.expectAfter(2, []);
  scene.cluster.annotate("alias", { "causeway.dev/attach": "cart" });
  await scene.expectAfter(2, WEST_ADDRESSES);
});

test("the list is empty during a pause, and after the failure", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.cluster.setRules(CART, DEFAULT_RULES);
  scene.cutGossip(WEST);
  await scene.expectAfter(2, WEST_ADDRESSES);
  scene.cluster.setMember(EAST, { pause: {} });
  await scene.expectAfter(2, []);
  scene.cluster.setMember(EAST, {});
  await scene.expectAfter(2, WEST_ADDRESSES);
  scene.restoreGossip(WEST);
  await scene.expectAfter(2, []);
});

test("a withdrawn endpoint stays listed for 20 minutes, also after a restart, unless a new pod gets its address", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.export(
    WEST,
    WEST_PODS.map((pod) => ({ ...pod, isNodeDown: true })),
  );
  await scene.expectAfter(2, WEST_ADDRESSES);
  scene.export(WEST, [UNREADY]);
  await scene.expectAfter(600, WEST_ADDRESSES);
  await scene.restart();
  scene.export(WEST, WEST_PODS.slice(2), { service: ADMIN });
  await scene.expectAfter(590, WEST_ADDRESSES.slice(0, 2));
  await scene.expectAfter(15, []);
});

test("the pods of a dead cluster leave the list 20 minutes after they have expired", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.cutGossip(WEST);
  await scene.expectAfter(34 * 60, WEST_ADDRESSES);
  await scene.expectAfter(2 * 60, []);
});

test("the pods of a dead former primary leave the list at the same time", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  promoteNorth(scene);
  scene.cutGossip(WEST);
  await scene.expectAfter(34 * 60, WEST_ADDRESSES);
  await scene.expectAfter(2 * 60, []);
});

test("a new list waits for urgent writes, but a removal only briefly", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  Object.defineProperty(scene.daemon!.kubernetes.limiter, "hasUrgentKeys", { value: true });
  scene.cutGossip(WEST);
  await scene.expectAfter(25, []);
  await scene.expectAfter(10, WEST_ADDRESSES);
  scene.restoreGossip(WEST);
  await scene.expectAfter(4, []);
});

test("the leader writes at most once a second, and renews only a list that is not empty", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  const takeGaps = () => {
    const times = scene.requests.splice(0).map(({ atMs }) => atMs);
    return times.slice(1).map((atMs, at) => atMs - times[at]!);
  };
  for (let step = 0; step <= 20; step += 1) {
    scene.export(WEST, [step % 2 === 0 ? { ...FIRST, isNodeDown: true } : FIRST]);
    await scene.pass(0.3);
  }
  await scene.pass(2);
  assert.equal(Math.min(...takeGaps()), 1_000);
  await scene.pass(100);
  assert.deepEqual(takeGaps(), [30_000, 30_000]);
  scene.export(WEST, WEST_PODS);
  await scene.expectAfter(100, []);
  assert.equal(scene.requests.length, 1);
});

test("a refused write delays no failover, and is repeated", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.isRefusing = true;
  scene.cutGossip(WEST);
  await scene.expectAfter(2, []);
  assert.deepEqual(scene.cluster.reached(CART, "http"), ["10.3.0.1"]);
  scene.isRefusing = false;
  await scene.expectAfter(5, WEST_ADDRESSES);
});

test("only a leader with the setting sends requests for the list", async () => {
  for (const options of [{ agentNamespace: "" }, { isLeader: false }]) {
    await using scene = await ListScene.start({ ...options, hasChecks: false });
    scene.cutGossip(WEST);
    await scene.pass(5);
    assert.deepEqual(scene.requests, []);
    scene.daemon!.becomeLeader();
    await scene.expectAfter(2, "isLeader" in options ? WEST_ADDRESSES : []);
  }
});

test("a replica that becomes the leader again corrects the list of the leader in between", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  scene.daemon!.loseLease();
  scene.writeAsOtherLeader(WEST_ADDRESSES);
  await scene.expectAfter(5, WEST_ADDRESSES);
  scene.daemon!.becomeLeader();
  await scene.expectAfter(2, []);
});

test("the failed clusters of a service share a full list in proportion to their pods", async () => {
  await using scene = await ListScene.start({ hasChecks: false });
  const failed = (network: number, length: number) =>
    Array.from({ length }, (_, at) =>
      makeEndpoint(`10.${network}.${at >> 7}.${at % 128}`, { isNodeDown: true }),
    );
  scene.export(NORTH, [makeEndpoint("10.3.200.1"), ...failed(3, MAX_FAILED_ADDRESSES)]);
  scene.export(WEST, failed(2, MAX_FAILED_ADDRESSES / 4));
  await scene.pass(5);
  const count = (prefix: string) => scene.listed.filter((address) => address.startsWith(prefix)).length;
  assert.deepEqual([count("10.3."), count("10.2.")], [4_000, 1_000]);
});
