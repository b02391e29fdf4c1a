import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, parseClusterId } from "../../src/model/names.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { HTTP, WEST } from "../resolve/builders.ts";
import { CHECK_PORT } from "./network.ts";
import {
  addressesOf,
  among,
  CART_PODS,
  inWest,
  LONE_NODE_MS,
  onNode,
  pod,
  podsOn,
  startWorld,
  World,
} from "./world.ts";

const range = (length: number, first = 0) => Array.from({ length }, (_, at) => first + at);

function addPeers(world: World, count: number): readonly ClusterId[] {
  return range(count, 3).map((number) => {
    const cluster = parseClusterId(`cluster-${number}`);
    const checkAddresses = [1, 2].map((at) => `10.${number}.0.${at}:${CHECK_PORT}`);
    world.setPeer(cluster, "connected", { checkAddresses });
    return cluster;
  });
}

const NODES = range(100, 1);
/** Each layout has 1,000 pods on 100 nodes. */
const LAYOUTS: Readonly<Record<string, readonly (readonly Endpoint[])[]>> = {
  "one service": [podsOn(NODES, 10)],
  "100 services": range(100).map((at) =>
    podsOn(
      range(10).map((n) => 1 + ((at + 10 * n) % 100)),
      1,
      at + 1,
    ),
  ),
  "1,000 services": podsOn(NODES, 10).map((each) => [each]),
  "six services with the same pods": range(6).map(() => podsOn(NODES, 10)),
  "one crowded service": [
    podsOn([1, 2, 3, 4], 200),
    ...range(96, 5).map((n) => podsOn([n, 5 + ((n - 4) % 96)], 1, n)),
  ],
};

for (const [layout, services] of Object.entries(LAYOUTS)) {
  const nameOf = (at: number) => `team-${at % 7}/service-${at}`;
  const avoided = (world: World) =>
    [...new Set(services.flatMap((_, at) => world.avoided(nameOf(at))))].sort();
  const pods = [...new Map(services.flat().map((each) => [each.address, each])).values()];
  const zone = ({ host }: { host: string }) =>
    host.startsWith("10.2.") && Number(host.split(".")[2]) % 3 === 1;
  // Single pods show the failure of one node, but a zone of them looks like new NetworkPolicies: see silent-nodes.test.ts.
  const areSingle = services.every(({ length }) => length === 1);
  for (const [what, isAffected, result, withinMs] of [
    ["a node", onNode(50), "timedOut", areSingle ? LONE_NODE_MS : 5_400],
    ...(areSingle ? [] : ([["a zone", zone, "timedOut", 5_400]] as const)),
    ["the path", inWest, "timedOut", 5_000],
    ["some pods", among(pods.filter((_, at) => at % 97 === 0)), "refused", 9_600],
  ] as const)
    test(`HealthCheck finds ${what} in time and within its budget, among 8 clusters and ${layout}`, async () => {
      using world = new World();
      addPeers(world, 6);
      for (const [at, each] of services.entries()) world.export(nameOf(at), each);
      await world.run(20_100);
      assert.ok(world.peakPerSecond(5_000) <= 200, `${world.peakPerSecond(5_000)} per second at rest`);
      world.network.fail(isAffected, result);
      await world.run(withinMs);
      const expected = addressesOf(pods.filter(({ address }) => isAffected({ host: address, port: 8080 })));
      assert.deepEqual(avoided(world), expected);
      await world.run(5_000);
      assert.ok(world.peakPerSecond(0) <= 600, `${world.peakPerSecond(0)} per second`);
    });
}

test("HealthCheck gives a small tenant its turns beside one with 20,000 endpoints that all fail", async () => {
  const many = podsOn(range(80, 10), 250);
  using world = await startWorld((world) => {
    for (const at of range(80)) world.export(`evil/service-${at}`, many.slice(250 * at, 250 * at + 250));
  });
  world.network.fail(among(many), "refused");
  await world.run(5_000);
  world.network.fail(among([pod("10.2.2.3")]), "refused");
  await world.run(9_600);
  assert.deepEqual(world.avoided(), ["10.2.2.3"]);
  assert.ok(world.peakPerSecond(0) <= 600);
});

test("HealthCheck tries endpoints that never respond once a minute", async () => {
  using world = await startWorld((world) => world.network.fail(among(CART_PODS)));
  world.network.attempts.length = 0;
  await world.run(300_000);
  const counts = Map.groupBy(world.network.attempts.filter(among(CART_PODS)), ({ host }) => host);
  assert.equal(counts.size, CART_PODS.length);
  for (const { length } of counts.values())
    assert.ok(length >= 4 && length <= 5, `${length} in five minutes`);
});

test("HealthCheck tries a pod so rarely that 50 clusters together stay below 10 per second, and reaches all its ports", async () => {
  const ports = [8080, 8081, 8082].map((port) => ({ ...HTTP, name: `port-${port}`, port }));
  using world = await startWorld((world) => {
    addPeers(world, 48);
    world.export("shop/cart", [pod("10.2.1.1", { ports })], { record: { ports }, cluster: WEST });
  });
  world.network.attempts.length = 0;
  await world.run(200_000);
  const remote = world.network.attempts.filter(({ host }) => !host.startsWith("10.1."));
  const most = Math.max(
    ...Map.groupBy(remote, ({ host }) => host)
      .values()
      .map(({ length }) => length),
  );
  assert.ok((most / 200) * 49 * 2 <= 10.3, `${most} handshakes with one pod`);
  assert.equal(new Set(remote.filter(onNode(1)).map(({ port }) => port)).size, 3);
});
