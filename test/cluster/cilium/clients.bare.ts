/** What the clients in east see with real Cilium. Each test exports its own service for the same two pods. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { NODE_AGENT_NAME } from "../../../src/model/node-agent.ts";
import { createNamespace, startPods, until } from "../failures/staged/pods.ts";
import { IMAGE } from "../harness/images.ts";
import { east, podWithCheckout, SHOP, shell, untilHealthy, west } from "../kubelet/shop.ts";
import { SOURCES } from "../pools/installed-programs.ts";
import { Results } from "../pools/results.ts";
import { unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { Client, Server, untilAnswers } from "./pods.ts";
import {
  addPolicy,
  BOTH,
  exportFrom,
  exportFromBoth,
  nameOf,
  stopDaemons,
  untilHandedOver,
  WEB,
} from "./services.ts";

let client: Client;
let local: Server;
let remote: Server;

before(async () => {
  for (const cluster of [east, west]) await createNamespace(cluster, SHOP);
  [client, local, remote] = await Promise.all([
    Client.start(east, SHOP),
    Server.start(east, SHOP, east.facts.nodes[1]!),
    Server.start(west, SHOP, west.facts.nodes[0]!),
  ]);
});

test("after install, install and join, a pod reaches a service of the other cluster by its name", async () => {
  assert.equal(await east.kubectl.ok("-n kube-system get daemonsets -o name"), "", "kube-proxy runs");
  await Promise.all([
    shell.run(`causeway install --image ${IMAGE} --node-agent on`, east),
    shell.run(`causeway install --image ${IMAGE}`, west),
  ]);
  await shell.run(`causeway join ${BOTH} --timeout 3m`);
  await exportFrom(west, "orders");
  using traffic = client.send({ orders: `tcp=${nameOf("orders")}:80` });
  await untilAnswers(traffic, { orders: [remote.address] });
  assert.match(await untilHealthy(), /Data plane: cilium/);
});

test("the reserve takes over while no daemon runs, and the local pod gets its traffic back", async () => {
  await exportFromBoth("cart");
  await addPolicy(east, "cart");
  await untilHandedOver("cart");
  // Only the daemon answers for the name.
  using traffic = client.send({ cart: `tcp=${(await east.serviceImport(SHOP, "cart"))!.spec.ips![0]}:80` });
  await untilAnswers(traffic, { cart: [local.address] });
  {
    await using _stopped = await stopDaemons(east);
    {
      await using _unready = await local.unready();
      await untilAnswers(traffic, { cart: [remote.address] });
    }
    await untilAnswers(traffic, { cart: [local.address] });
  }
  await untilHealthy();
});

test("a drain moves the clients without a lost connection, and an undrain brings them back", async () => {
  await exportFromBoth("search");
  await addPolicy(east, "search");
  await untilHandedOver("search");
  using traffic = client.send({ search: `tcp=${nameOf("search")}:80` });
  await untilAnswers(traffic, { search: [local.address] });
  const sinceMs = Date.now();
  await shell.run(`causeway drain east --service ${SHOP}/search ${BOTH} --yes`);
  await untilAnswers(traffic, { search: [remote.address] });
  assert.equal(traffic.stats("search", sinceMs).lost, 0);
  await shell.run(`causeway undrain east --service ${SHOP}/search ${BOTH}`);
  await untilAnswers(traffic, { search: [local.address] });
});

test("a connected UDP socket stays on a drained local pod, and drain does not promise that it moves", async () => {
  const udp = { ports: [{ name: "udp", protocol: "UDP", port: 42 }] };
  await exportFromBoth("stats", udp);
  await addPolicy(east, "stats");
  await untilHandedOver("stats");
  using traffic = client.send({ kept: `connected=${nameOf("stats")}`, fresh: `udp=${nameOf("stats")}` });
  await untilAnswers(traffic, { kept: [local.address], fresh: [local.address] });
  const output = await shell.run(`causeway drain east --service ${SHOP}/stats ${BOTH} --yes`);
  await untilAnswers(traffic, { kept: [local.address], fresh: [remote.address] });
  assert.doesNotMatch(output, /No restart is needed/);
  await shell.run(`causeway undrain east --service ${SHOP}/stats ${BOTH}`);
});

test("after a promotion, only the primary gets connections", async () => {
  await exportFromBoth("db");
  using traffic = client.send({ db: `tcp=${nameOf("db")}:80` });
  await untilAnswers(traffic, { db: [local.address, remote.address] });
  await shell.run(`causeway promote ${SHOP}/db --to east ${BOTH}`);
  await untilAnswers(traffic, { db: [local.address] });
  await shell.run(`causeway promote ${SHOP}/db --to west ${BOTH}`);
  await untilAnswers(traffic, { db: [remote.address] });
});

test("a port that only west has works, although it shares its target port with a port that stays local", async () => {
  await exportFrom(east, "ports");
  await exportFrom(west, "ports", { ports: [WEB, { name: "new", port: 8080, targetPort: 8080 }] });
  await addPolicy(east, "ports");
  await untilHandedOver("ports");
  using traffic = client.send({ web: `tcp=${nameOf("ports")}:80`, new: `tcp=${nameOf("ports")}:8080` });
  await untilAnswers(traffic, { web: [local.address], new: [remote.address] });
});

test("an application that is attached by its Namespace fails over under its usual name", async () => {
  await exportFromBoth("front");
  await east.kubectl.ok(`annotate namespace ${SHOP} causeway.dev/attach=true`);
  using traffic = client.send({ front: "tcp=front:80" });
  await untilAnswers(traffic, { front: [local.address] });
  {
    await using _unready = await local.unready();
    await untilAnswers(traffic, { front: [remote.address] });
  }
  await untilAnswers(traffic, { front: [local.address] });
  await east.kubectl.ok(`annotate namespace ${SHOP} causeway.dev/attach-`);
});

// This test is the last, because west is disconnected.
test("after a power loss, the node agent resets the connection of a gRPC client, which reaches the standby", async (t) => {
  const grpc = "grpc-js";
  const startNode = async (cluster: TestCluster, app: string, args: readonly string[]) => {
    const pod = podWithCheckout(app, {
      command: [process.execPath, ...args],
      env: [{ name: "HOST", value: nameOf("pool") }],
    });
    return (await startPods(cluster, SHOP, app, cluster.facts.nodes.slice(0, 1), pod))[0]!.name;
  };
  const tiers = [west, east].map(({ id }) => ({ type: "Clusters", clusters: [id] }));
  for (const cluster of [east, west]) await addPolicy(cluster, "pool", { mode: "ActivePassive", tiers });
  // East exports second, so that the client's connection leads to west.
  const exportServer = async (cluster: TestCluster) => {
    await startNode(cluster, "pool", [`${SOURCES}/server-process.ts`, cluster.id]);
    await exportFrom(cluster, "pool", { selector: { app: "pool" }, ports: [{ port: 9090 }] });
  };
  await exportServer(west);
  const pod = await startNode(east, "pool-client", [`${SOURCES}/clients-process.ts`, grpc]);
  using results = new Results(east, SHOP, pod);
  await exportServer(east);
  await untilHealthy();
  await results.untilOutcome(grpc, west.id);

  const sinceMs = Date.now();
  await using _off = await unplug(west.facts.nodes);
  await until("responses of east", () => assert.ok(results.movedAfterMs(grpc, east, sinceMs)));
  t.diagnostic(`back after ${results.movedAfterMs(grpc, east, sinceMs)} ms`);
  const agentLog = await east.kubectl.ok(
    `-n ${NODE_AGENT_NAME} logs -l app.kubernetes.io/name=${NODE_AGENT_NAME} --tail=-1`,
  );
  assert.match(agentLog, /connections reset/);
});
