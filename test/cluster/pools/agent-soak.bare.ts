/** The node agent resets no connection during an hour of ordinary changes and short outages. `SOAK_MINUTES` sets another length. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../commands.ts";
import { nodeAddress } from "../failures/staged/addresses.ts";
import { SYSTEM, untilDaemonsRun } from "../failures/staged/daemon-pods.ts";
import { until } from "../failures/staged/pods.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { east, ON_REAL_NODES, SHOP, shell, west } from "../kubelet/shop.ts";
import { outageRules } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { addRule, rollOut } from "../truth/faults.ts";
import { countResets, readAgentLogs } from "./agent-log.ts";
import { useIptablesInWest } from "./proxy-mode.ts";
import type { Result, Results } from "./results.ts";
import {
  BUSY_CLIENT,
  CART,
  CLIENTS,
  deployServers,
  otherThan,
  PORTS,
  prepareImage,
  startClients,
  untilSettled,
  untilUsingOtherCluster,
} from "./soak-shop.ts";

const MINUTES = Number(process.env.SOAK_MINUTES ?? 60);
assert.ok(MINUTES > 0, `SOAK_MINUTES must be a positive number: got "${process.env.SOAK_MINUTES}"`);

const CLUSTERS = [east, west];
const NODES = [...west.facts.nodes, ...east.facts.nodes];
const OUTAGE_SECONDS = [5, 4, 3, 2];
/** The time to add the rules of an outage, and to start its measurement. */
const LEAD_SECONDS = 3;
/** A wrong reset would come with a retransmission after the outage, and be logged within this time. */
const AFTERMATH_MS = 12_000;
const COUNTER = "resets-by-the-node";

interface Change {
  readonly name: string;
  readonly apply: () => Promise<void>;
}

/** West has only one node, whose drain would be a long outage. */
const CHANGES: readonly Change[] = east.facts.nodes.flatMap((node, at) => {
  const cluster = CLUSTERS[at]!;
  return [
    { name: `a drain of ${node.name}`, apply: () => drain(node) },
    { name: `a rollout of the servers in ${cluster.id}`, apply: () => rollOutServers(cluster) },
    { name: `a rollout of the daemon in ${cluster.id}`, apply: () => rollOut(cluster, SYSTEM, "causeway") },
  ];
});

const clients = new Map<TestCluster, Results>();

async function connectNewClients(undo: AsyncDisposableStack): Promise<void> {
  for (const cluster of CLUSTERS) {
    await untilUsingOtherCluster(cluster);
    const results = undo.use(await startClients(cluster));
    clients.set(cluster, results);
    await results.untilOutcome(BUSY_CLIENT, otherThan(cluster).id);
  }
}

async function rollOutServers(cluster: TestCluster): Promise<void> {
  await rollOut(cluster, SHOP, CART);
  await untilSettled(cluster);
}

async function drain({ name }: NodeFacts): Promise<void> {
  await shell.run(
    `kubectl drain --ignore-daemonsets --pod-selector='app!=client' --timeout=4m ${name}`,
    east,
  );
  await east.kubectl.ok(`uncordon ${name}`);
  await untilSettled(east);
  await untilDaemonsRun(east);
}

/** Drops all packets from and to a node. The kernel ends the outage after `seconds`, or at disposal. */
async function startOutage(node: NodeFacts, seconds: number): Promise<AsyncDisposable> {
  await using undo = new AsyncDisposableStack();
  for (const rule of outageRules(Date.now() + LEAD_SECONDS * 1_000, seconds))
    await addRule([node], `${rule} -j DROP`, undo);
  return undo.move();
}

/** @returns the longest time in seconds without a response to the pings of another node */
async function playOutage(node: NodeFacts, seconds: number): Promise<number> {
  const { namespace } = NODES.find((other) => other !== node)!;
  const ping = `ping -D -n -i 0.05 -w ${LEAD_SECONDS + seconds + 2} ${nodeAddress(node)}`;
  const pinging = run("ip", ["netns", "exec", namespace, ...ping.split(" ")]);
  await using _outage = await startOutage(node, seconds);
  const times = Array.from((await pinging).matchAll(/^\[(\S+)\] \d+ bytes/gm), ([, time]) => Number(time));
  return Math.max(0, ...times.slice(1).map((time, at) => time - times[at]!));
}

/**
 * Counts the TCP resets that a node itself sends to its pods in the name of a server, which only the agent does. A server's own
 * resets are forwarded, so they do not pass this chain.
 */
function addResetCounter({ facts }: TestCluster, undo: AsyncDisposableStack): Promise<void> {
  const match = `-d ${facts.podCidrs[0]} -p tcp --tcp-flags RST RST -m multiport --sports ${PORTS.join()}`;
  return addRule(facts.nodes, `OUTPUT -t raw ${match} -m comment --comment ${COUNTER}`, undo);
}

async function countResetPackets({ facts }: TestCluster): Promise<number> {
  let sum = 0;
  for (const { namespace } of facts.nodes) {
    const rules = await run("ip", ["netns", "exec", namespace, "iptables-save", "-c", "-t", "raw"]);
    sum += Number(new RegExp(String.raw`^\[(\d+):.*${COUNTER}`, "m").exec(rules)![1]);
  }
  return sum;
}

function failuresOf(results: Results, sinceMs: number): readonly Result[] {
  return CLIENTS.flatMap((client) => results.failures(client, sinceMs));
}

/** The clients of a cluster whose last result came from the other cluster. */
function remoteClientsOf(cluster: TestCluster): readonly string[] {
  const results = clients.get(cluster)!;
  return CLIENTS.filter((client) => results.of(client).at(-1)?.outcome === otherThan(cluster).id);
}

/** Plays one event, and prints what the clients saw. @param play returns its description */
async function observe(play: () => Promise<string>): Promise<void> {
  const sinceMs = Date.now();
  const remote = CLUSTERS.flatMap(remoteClientsOf).length;
  assert.ok(remote > 0, "no client has a connection that the agent could reset");
  const event = await play();
  await sleep(AFTERMATH_MS);
  const failures = [...clients.values()].flatMap((results) => failuresOf(results, sinceMs));
  const errors = Map.groupBy(failures, ({ outcome }) => outcome.replaceAll(/[\d.]+:\d+/g, "ADDRESS"));
  console.log(`${new Date(sinceMs).toISOString()} ${event}; ${remote} clients used the other cluster`);
  for (const [error, { length }] of errors) console.log(`  ${length} ${error}`);
  for (const cluster of CLUSTERS) {
    const resets = await countResetPackets(cluster);
    if (resets > 0) console.log(`  ${resets} resets by the agents of ${cluster.id} so far`);
  }
}

describe("default clients on nodes with the agent", ON_REAL_NODES, () => {
  const undo = new AsyncDisposableStack();
  after(() => undo.disposeAsync());
  before(async () => {
    await useIptablesInWest();
    await Promise.all([
      prepareImage(),
      ...CLUSTERS.map((each) => shell.run(`causeway install --image ${IMAGE} --node-agent on`, each)),
    ]);
    await shell.run("causeway join --contexts east,west --timeout 4m");
    await Promise.all(CLUSTERS.map(deployServers));
    for (const cluster of CLUSTERS) await addResetCounter(cluster, undo);
    await connectNewClients(undo);
  });

  test(`are not reset in ${MINUTES} minutes of rollouts, node drains and outages of up to 5 s`, async (t) => {
    const endMs = Date.now() + MINUTES * 60_000;
    const outages: number[] = [];
    const observeOutage = (): Promise<void> =>
      observe(async () => {
        const node = NODES[outages.length % NODES.length]!;
        const seconds = OUTAGE_SECONDS[outages.length % OUTAGE_SECONDS.length]!;
        const measured = await playOutage(node, seconds);
        outages.push(measured);
        return `an outage of ${node.name} for ${seconds} s, measured as ${measured.toFixed(2)} s`;
      });
    let changeCount = 0;
    for (; Date.now() < endMs; changeCount += 1) {
      await observeOutage();
      await observeOutage();
      const { name, apply } = CHANGES[changeCount % CHANGES.length]!;
      await observe(() => apply().then(() => name));
    }
    const longest = Math.max(...outages);
    t.diagnostic(`${changeCount} changes, and ${outages.length} outages of up to ${longest.toFixed(2)} s`);
    assert.ok(longest > 4, "the outages had no effect");
    let listCount = 0;
    for (const cluster of CLUSTERS) {
      const lists = (await readAgentLogs(cluster)).filter((line) => /"addresses":[1-9]/.test(line));
      t.diagnostic(`${cluster.id}: the agents have applied ${lists.length} lists with failed addresses`);
      listCount += lists.length;
      assert.equal(await countResetPackets(cluster), 0, `the nodes of ${cluster.id} have counted resets`);
      assert.equal(await countResets(cluster), 0, `the agents of ${cluster.id} have logged resets`);
    }
    assert.ok(listCount > 0, "no agent has had a failed address");
  });

  test("are reset in a long outage afterwards, and reach their own cluster", async (t) => {
    // A connection that was opened during a failover would not use the other cluster.
    await connectNewClients(undo);
    const sinceMs = Date.now();
    await using _outage = await startOutage(west.facts.nodes[0]!, 600);
    for (const [cluster, results] of clients) {
      await results.untilOutcome(BUSY_CLIENT, cluster.id);
      assert.ok(failuresOf(results, sinceMs).some(({ outcome }) => outcome.includes("reset by peer")));
      assert.ok((await countResetPackets(cluster)) > 0);
      await until("the agents to log the resets", async () => (await countResets(cluster)) > 0);
      const [logged, sent] = [await countResets(cluster), await countResetPackets(cluster)];
      t.diagnostic(
        `${cluster.id}: the agents have logged ${logged} resets, and the nodes have counted ${sent}`,
      );
    }
  });
});
