/** Which evidence takes out a remote node, and which NetworkPolicies must not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostPort } from "../../src/model/network/host-port.ts";
import type { Endpoint } from "../../src/model/record.ts";
import { WEST } from "../resolve/builders.ts";
import { LargePeer } from "./large-peer.ts";
import { nodeOf } from "./path-network.ts";
import { among, inWest, LONE_NODE_MS, NODE_MS, onNode, pod, World } from "./world.ts";

const range = (length: number, first = 0) => Array.from({ length }, (_, at) => first + at);

/** West, with services whose pods are placed by the numbers of their nodes. Node N is in zone N % 3. */
class West extends World {
  readonly #pods = new Map<string, readonly Endpoint[]>();
  readonly #countByNode = new Map<number, number>();

  add(service: string, nodes: readonly number[]): readonly Endpoint[] {
    const pods = nodes.map((node) => {
      const number = (this.#countByNode.get(node) ?? 10) + 1;
      this.#countByNode.set(node, number);
      return pod(`10.2.${node}.${number}`, { zone: `zone-${node % 3}` });
    });
    this.#pods.set(service, pods);
    this.export(service, pods);
    return pods;
  }

  get leftOut(): readonly string[] {
    return [...this.#pods.keys()].flatMap((service) => this.avoided(service));
  }
}

const inZone = (address: HostPort): boolean => inWest(address) && nodeOf(address.host) % 3 === 1;

/** Six nodes, each with the single pods of three namespaces. */
async function startSinglePods(): Promise<West> {
  const west = new West();
  for (const at of range(18)) west.add(`team-${at}/api`, [1 + (at % 6)]);
  await west.run(15_000);
  return west;
}

test("HealthCheck leaves the only node that falls silent, although another pod hangs or refuses", async () => {
  for (const result of ["timedOut", "refused"] as const) {
    using west = await startSinglePods();
    const [failed] = west.add("other/web", [3, 4]);
    await west.run(10_000);
    west.network.fail((address) => among([failed!])(address) && address.port === 8080, result);
    await west.run(5_000);
    west.network.fail(onNode(2));
    await west.run(LONE_NODE_MS);
    assert.equal(west.leftOut.filter((host) => nodeOf(host) === 2).length, 3, result);
  }
});

test("HealthCheck keeps two nodes of single pods that fall silent together, and warns of their services", async () => {
  using west = await startSinglePods();
  west.network.fail((address) => onNode(1)(address) || onNode(2)(address));
  await west.run(60_000, () => assert.deepEqual(west.leftOut, []));
  assert.equal(west.west.unexplained?.length, 6);
});

test("HealthCheck keeps a node whose silent services are also silent on a node that responds", async () => {
  using west = new West();
  const layout = [
    [1, 3],
    [1, 2],
    [2, 3],
    [1, 2],
  ];
  const blocked = layout.flatMap((nodes, at) => west.add(`team-${at}/api`, nodes));
  west.add("open/api", [3, 3]);
  await west.run(15_000);
  west.network.fail(among(blocked));
  await west.run(120_000, () => assert.deepEqual(west.leftOut, []));
});

test("HealthCheck finds the same zone twice in time, and a restart in the outage forgets no node", async () => {
  using peer = new LargePeer({ nodeCount: 300, podCount: 3_000, serviceCount: 300, isRandom: true });
  await peer.world.run(30_000);
  for (let left = 2; left > 0; left -= 1) {
    const repair = peer.loseZone();
    assert.ok((await peer.untilZoneIsLeft()) <= NODE_MS / 1_000);
    await peer.world.run(1_000);
    peer.world.restart();
    await peer.world.run(10_000, () =>
      assert.deepEqual(peer.countLeftNodes(), { inZone: 100, elsewhere: 0 }),
    );
    repair();
    await peer.world.run(60_000);
    assert.deepEqual(peer.countLeftNodes(), { inZone: 0, elsewhere: 0 });
  }
});

for (const hasResponded of [false, true])
  test(`a lost zone does not keep out the pods behind a policy ${hasResponded ? "that came later" : "that was always there"}`, async () => {
    using west = new West();
    for (const at of range(4)) west.add(`team-${at}/api`, range(60, 1));
    const hidden = range(6).flatMap((at) => west.add(`vault-${at}/db`, [61 + 3 * at]));
    if (hasResponded) await west.run(20_000);
    west.network.fail(among(hidden));
    await west.run(30_000);
    const repair = west.network.fail(inZone);
    await west.run(30_000);
    assert.equal(west.leftOut.length, 4 * 20);
    repair();
    await west.run(30_000);
    assert.deepEqual(west.leftOut, []);
  });

test("one tenant's silence in a zone moves no traffic of another tenant", async () => {
  using west = new West();
  const noisy = west.add("noisy/api", range(30, 1));
  const hidden = west.add(
    "bank/db",
    range(20).map((at) => 100 + 3 * at),
  );
  west.network.fail(among(hidden));
  await west.run(30_000);
  west.network.fail((address) => among(noisy)(address) && inZone(address));
  await west.run(30_000, () => assert.deepEqual(west.avoided("bank/db"), []));
  assert.equal(west.avoided("noisy/api").length, 10);
});

test("the namespaces of other nodes do not lift the limit for overloads in a silent zone", async () => {
  using west = new West();
  west.network.fail(({ port }) => port === 4);
  west.add("shop/cart", range(60, 1));
  for (const at of range(2)) west.add(`team-${at}/api`, range(3, 61));
  await west.run(30_000);
  west.network.fail(inZone);
  await west.run(20_000);
  const { noRoute = [], silent = [] } = Object.groupBy(
    west.check.findingsOf(WEST).list,
    ({ cause }) => cause,
  );
  assert.deepEqual(
    [noRoute.flatMap(({ node }) => node ?? []), silent.filter(({ node }) => node).length],
    [["node-61"], 20],
  );
});
