/** Two clusters in different networks, which reach each other's attached Service through its load balancer. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { run } from "../commands.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { east, SHOP, shell, west } from "../kubelet/shop.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { Client, LOST, PACE, readHealth, Server, untilAnswers } from "./pods.ts";
import { addPolicy, BOTH, exportFromBoth, stopDaemons } from "./services.ts";

const EDGE = "edge";
/** A client sends its SYN up to three times in three seconds. The rest allows for ARP and IPv6 neighbour discovery. */
const MAX_PACKETS = 20;

let client: Client;
let local: Server;
let remote: Server;

before(async () => {
  for (const cluster of [east, west]) await createNamespace(cluster, SHOP);
  [client, local, remote] = await Promise.all([
    Client.start(east, SHOP),
    Server.start(east, SHOP, east.facts.nodes[1]!),
    Server.start(west, SHOP, west.facts.nodes[0]!),
    ...[east, west].map((each) => shell.run(`causeway install --image ${IMAGE} --network ${each.id}`, each)),
  ]);
  await shell.run(`causeway join ${BOTH} --timeout 3m`);
  await exportFromBoth(EDGE, { type: "LoadBalancer", externalTrafficPolicy: "Local" });
  for (const cluster of [east, west])
    await cluster.kubectl.ok(`-n ${SHOP} annotate service ${EDGE} causeway.dev/attach=true`);
});

function readField(cluster: TestCluster, path: string): Promise<string> {
  return cluster.kubectl.ok(`-n ${SHOP} get service ${EDGE} -o jsonpath={${path}}`);
}

function readBalancer(): Promise<string> {
  return readField(east, ".status.loadBalancer.ingress[0].ip");
}

/** Runs a command in the network of west's only node. */
function inWest(command: readonly string[]): Promise<string> {
  return run("ip", ["netns", "exec", west.facts.nodes[0]!.namespace, ...command]);
}

test("a cluster that has failed over does not pass the connections of another network on", async () => {
  await until("the load balancer of east", async () => (await readBalancer()) !== "");
  using inside = client.send({ [EDGE]: `tcp=${EDGE}:80` });
  using outside = new Traffic(west, { [EDGE]: `tcp=${await readBalancer()}:80` }, 0, PACE);
  for (const traffic of [inside, outside]) await untilAnswers(traffic, { [EDGE]: [local.address] });

  await using _unready = await local.unready();
  await untilAnswers(inside, { [EDGE]: [remote.address] });
  await untilAnswers(outside, { [EDGE]: [LOST] });
  const port = Number(await readField(east, ".spec.healthCheckNodePort"));
  for (const node of east.facts.nodes) assert.equal(await readHealth(node, port), 503);
});

test("a connection does not circle between two networks whose pods have failed while no daemon runs", async (t) => {
  const tiers = [{ type: "Clusters", clusters: [east.id, west.id] }];
  for (const cluster of [east, west]) await addPolicy(cluster, EDGE, { tiers });
  for (const from of [client, await Client.start(west, SHOP)]) {
    using traffic = from.send({ [EDGE]: `tcp=${EDGE}:80` });
    await untilAnswers(traffic, { [EDGE]: [local.address, remote.address] });
  }
  const balancer = await readBalancer();
  await using _stopped = await stopDaemons(east, west);
  await using _east = await local.unready();
  await using _west = await remote.unready();
  {
    using outside = new Traffic(west, { [EDGE]: `tcp=${balancer}:80` }, 0, PACE);
    await untilAnswers(outside, { [EDGE]: [LOST] });
  }

  const countReceived = async () =>
    Number(await inWest(["cat", "/sys/class/net/eth0/statistics/rx_packets"]));
  const countBefore = await countReceived();
  await assert.rejects(inWest(["nc", "-z", "-w", "3", balancer, "80"]));
  const count = (await countReceived()) - countBefore;
  const health = await readHealth(
    east.facts.nodes[0]!,
    Number(await readField(east, ".spec.healthCheckNodePort")),
  );
  t.diagnostic(`west received ${count} packets, and the health port of east answered ${health}`);
  assert.ok(count <= MAX_PACKETS, `west received ${count} packets`);
});
