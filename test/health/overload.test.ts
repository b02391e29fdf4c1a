import assert from "node:assert/strict";
import { test } from "node:test";
import { CLOSED_PORT } from "../../src/health/scopes.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { WEST } from "../resolve/builders.ts";
import { among, ENDPOINT_MS, NODE_MS, onNode, podsOn, startWorld, type World } from "./world.ts";

const PODS = podsOn([1, 2, 3, 4], 1);
const STALLED = podsOn([1, 2, 3], 1);
const isClosedPort = ({ port }: HostPort) => port === CLOSED_PORT;
const isStalled = (address: HostPort) => among(STALLED)(address) && !isClosedPort(address);

function causesIn(world: World): readonly string[] {
  return [...new Set(world.west.findings?.flatMap(({ cause, node }) => (node ? cause : [])))];
}

for (const [situation, hasPolicy, hasNeighbour, isAffected, cause] of [
  ["a closed port answers", false, false, isStalled, "silent"],
  ["a closed port has fallen silent too", false, false, among(STALLED), "noRoute"],
  ["closed ports have never answered", true, false, among(STALLED), "silent"],
  ["closed ports have never answered, and two namespaces are silent", true, true, onNode(1), "noRoute"],
] as const)
  test(`HealthCheck finds a node ${cause} if ${situation}`, async () => {
    using world = await startWorld((world) => {
      world.export("shop/cart", PODS);
      if (hasNeighbour) world.export("blog/web", podsOn([1, 4], 1, 50));
      if (hasPolicy) world.network.fail(isClosedPort);
    });
    world.network.fail(isAffected);
    await world.run(NODE_MS + 500, () =>
      assert.ok(cause === "noRoute" || !causesIn(world).includes("noRoute")),
    );
    await world.run(20_000, () => assert.deepEqual(causesIn(world), [cause]));
  });

test("HealthCheck returns a pod within 0.8 s after it has caught up, however often it stalls", async () => {
  using world = await startWorld((world) => world.export("shop/cart", PODS));
  for (let stall = 0; stall < 3; stall += 1) {
    const resume = world.network.fail(isStalled);
    await world.run(8_000);
    assert.notDeepEqual(world.avoided(), []);
    resume();
    await world.run(800);
    await world.run(5_000, () => assert.deepEqual(world.avoided(), []));
  }
});

test("HealthCheck leaves the pods that stay silent after one of four has recovered, and reports them throughout", async () => {
  using world = await startWorld((world) => world.export("shop/cart", PODS));
  const recover = world.network.fail((each) => onNode(4)(each) && !isClosedPort(each));
  world.network.fail(isStalled);
  await world.run(40_000);
  recover();
  await world.run(ENDPOINT_MS, () => assert.ok(world.west.unexplained ?? world.west.findings));
  assert.deepEqual(
    world.avoided(),
    STALLED.map(({ address }) => address),
  );
});

test("HealthCheck notices in its normal turn that a port begins to listen", async () => {
  using world = await startWorld((world) => world.network.fail(among(podsOn([1, 2], 3)), "refused"));
  await world.run(20_000);
  assert.equal(world.west.unexplained?.[0]?.kind, "unused");
  world.network.faults.clear();
  await world.run(4_000);
  assert.equal(world.west.unexplained, undefined);
});

test("HealthCheck ends findings that rest on the pods of a service when those pods are gone", async () => {
  const refusing = podsOn([1, 2], 1);
  using world = await startWorld((world) => world.export("shop/cart", PODS));
  world.network.fail(among(refusing));
  await world.run(20_000);
  assert.equal(world.avoided().length, 2);
  world.export("shop/cart", refusing);
  await world.run(ENDPOINT_MS);
  await world.run(70_000, () => assert.deepEqual(world.avoided(), []));
});

for (const state of ["suspect", "restarting", "unreachable"] as const)
  test(`HealthCheck limits silent pods again after their cluster was ${state}`, async () => {
    using world = await startWorld((world) => {
      world.export("shop/cart", PODS);
      world.export("blog/web", podsOn([1, 2, 3, 4], 1, 50));
    });
    world.network.fail(isStalled);
    await world.run(ENDPOINT_MS);
    world.setPeer(WEST, state);
    await world.run(3_000);
    world.setPeer(WEST, "connected");
    await world.run(3_000);
    assert.deepEqual(
      world.west.findings?.map(({ cause }) => cause),
      ["silent", "silent", "silent"],
    );
  });
