/** Two clusters in different networks, which reach each other's attached Service through its load balancer. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { east, SHOP, shell, west } from "../kubelet/shop.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { Client, LOST, PACE, readHealth, Server, untilAnswers } from "./pods.ts";
import { BOTH, exportFromBoth } from "./services.ts";

const EDGE = "edge";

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

test("a cluster that has failed over does not pass the connections of another network on", async () => {
  const readBalancer = () => readField(east, ".status.loadBalancer.ingress[0].ip");
  await until("the load balancer of east", async () => (await readBalancer()) !== "");
  using inside = client.send({ [EDGE]: `tcp=${EDGE}:80` });
  using outside = new Traffic(west, { [EDGE]: `tcp=${await readBalancer()}:80` }, 0, PACE);
  for (const traffic of [inside, outside]) await untilAnswers(traffic, { [EDGE]: [local.address] });

  await using _unready = await local.unready();
  await untilAnswers(inside, { [EDGE]: [remote.address] });
  // If east sent these to west, and west sent them back, they would circle until their hop limit ends.
  await untilAnswers(outside, { [EDGE]: [LOST] });
  const port = Number(await readField(east, ".spec.healthCheckNodePort"));
  for (const node of east.facts.nodes) assert.equal(await readHealth(node, port), 503);
});
