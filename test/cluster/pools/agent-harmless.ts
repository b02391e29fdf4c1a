/** Situations in which the node agent must reset nothing. The same clients also run on a node without it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { allAddresses, nodeAddress, podRange } from "../failures/staged/addresses.ts";
import { daemonPods } from "../failures/staged/daemon-pods.ts";
import { until } from "../failures/staged/pods.ts";
import { east, SHOP, shell, west } from "../kubelet/shop.ts";
import { losePackets, outageRules, unplug } from "../support/packets.ts";
import { pauseProcesses, podPids } from "../support/pod-processes.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { addRule, rollOut, untilRolledOut } from "../truth/faults.ts";
import { listedAddresses, onAgentNodes, WITH_AGENT } from "./agent.ts";
import { countResets } from "./agent-log.ts";
import { type Client, clientsOf } from "./client-pod.ts";
import { programs } from "./host-pods.ts";
import { Measurement } from "./measurement.ts";
import {
  DNS_CACHE_MS,
  raiseTerm,
  SERVICES,
  untilInUse,
  untilResolvedToWest,
  untilSettled,
} from "./servers.ts";

const CART = SERVICES.defaults;
const REQUESTS = clientsOf("requests", "no deadline");
const CLIENTS = [...REQUESTS, ...clientsOf("stream", "quiet stream", "headless", "database")];
/** A dead connection is reset within this time. */
const LASTING_MS = 20_000;
/** Requests end within their deadline of 5 s, and the agent logs its resets within the same time. */
const REPORTED_MS = 6_000;

interface Scene {
  readonly name: string;
  /** These clients must not fail at all. */
  readonly lossless: readonly Client[];
  /** Runs before the clients start. */
  prepare?(undo: AsyncDisposableStack): Promise<void>;
  play(undo: AsyncDisposableStack): Promise<void>;
}

const SCENES: readonly Scene[] = [
  { name: "outages of 2 s", lossless: CLIENTS, play: () => playOutages(2) },
  { name: "outages of 5 s", lossless: ["go-http1-no-deadline"], play: () => playOutages(5) },
  {
    name: "a rollout",
    lossless: REQUESTS,
    async play() {
      await rollOut(west, SHOP, CART);
      await untilSettled(west);
    },
  },
  {
    name: "a drain",
    lossless: CLIENTS,
    async play(undo) {
      await raiseTerm(east);
      undo.defer(async () => {
        await shell.run("causeway undrain west --context west");
      });
      await shell.run("causeway drain west --yes --contexts east,west");
      await stayFailedOver();
    },
  },
  {
    name: "cut gossip",
    lossless: CLIENTS,
    async play(undo) {
      const rule = `PREROUTING -t raw -s ${allAddresses(east)} -p tcp -m multiport --ports 7300 -j DROP`;
      await addRule(west.facts.nodes, rule, undo);
      await east.kubectl.ok("wait csm west --for=jsonpath={.status.verdict}=unreachable");
      await sleep(LASTING_MS);
    },
  },
  {
    name: "blocked handshakes of the daemon",
    lossless: CLIENTS,
    async play(undo) {
      await blockDaemons(east, west.facts.podCidrs[0]!, undo);
      await untilServerIsListed();
      await stayFailedOver();
    },
  },
  {
    name: "a frozen server",
    lossless: ["go-http1-no-deadline"],
    async play() {
      using _frozen = pauseProcesses(await podPids(west, programs.go, "serve"));
      await stayFailedOver();
    },
  },
  {
    name: "a power loss of a service without another cluster",
    lossless: ["go-http1-no-deadline"],
    async prepare(undo) {
      for (const name of [CART, `${CART}-headless`]) {
        await east.api.delete(resourcePath("serviceexports", SHOP, name));
        undo.defer(() => east.export(SHOP, name));
      }
    },
    async play() {
      await using _off = await unplug(west.facts.nodes);
      await sleep(LASTING_MS);
    },
  },
  {
    name: "a member that reports a healthy node as down",
    lossless: CLIENTS,
    async prepare(undo) {
      undo.defer(() => moveServers(null));
      await moveServers(west.facts.nodes[1]!.name);
    },
    async play(undo) {
      const node = west.facts.nodes[1]!;
      await blockDaemons(west, `${nodeAddress(node)},${podRange(node)}`, undo);
      await untilServerIsListed();
      await stayFailedOver();
    },
  },
];

export function addHarmlessScenes(): void {
  for (const scene of SCENES) test(`the agent resets nothing for ${scene.name}`, () => observe(scene));
}

async function observe(scene: Scene): Promise<void> {
  await using undo = new AsyncDisposableStack();
  await scene.prepare?.(undo);
  await sleep(DNS_CACHE_MS);
  await untilResolvedToWest();
  await using clients = await Measurement.start({ defaults: CLIENTS, ...onAgentNodes(CLIENTS) });
  await clients.untilAnsweredBy(west);
  const resets = await countResets(east);
  const sinceMs = Date.now();
  await scene.play(undo);
  const listed = await listedAddresses();
  await sleep(REPORTED_MS);
  clients.print(
    `Failures for ${scene.name}, with ${listed.length} listed addresses at the end`,
    ({ results }, client) => results.failures(client, sinceMs).length,
  );
  assert.equal((await countResets(east)) - resets, 0, "the agents have logged resets");
  for (const settings of WITH_AGENT) {
    for (const client of scene.lossless) {
      const [failure] = clients.pod(settings).results.failures(client, sinceMs);
      assert.equal(failure, undefined, `${settings}, ${client}: ${failure?.outcome}`);
    }
  }
}

async function playOutages(seconds: number): Promise<void> {
  const startsMs = [3, 15, 27].map((afterSeconds) => Date.now() + afterSeconds * 1_000);
  await using _outages = await losePackets(
    west,
    startsMs.flatMap((startMs) => outageRules(startMs, seconds)),
  );
  await sleep(startsMs.at(-1)! + 2 * seconds * 1_000 - Date.now());
}

/** Shows that the scene has an effect on new connections, and gives the agent time for a mistake. */
async function stayFailedOver(): Promise<void> {
  await untilInUse(west, CART, 0);
  await sleep(LASTING_MS);
}

async function untilServerIsListed(): Promise<void> {
  const address = (await west.pods(SHOP, `app=${CART}`))[0]!.status!.podIPs![0]!.ip;
  await until("a wrong list", async () => assert.ok((await listedAddresses()).includes(address)));
}

/** Drops the handshakes of a cluster's daemons, except those of gossip. */
async function blockDaemons(
  cluster: TestCluster,
  targets: string,
  undo: AsyncDisposableStack,
): Promise<void> {
  const sources = (await daemonPods(cluster)).map(({ status }) => status!.podIPs![0]!.ip).join();
  await addRule(
    cluster.facts.nodes,
    `PREROUTING -t raw -s ${sources} -d ${targets} -p tcp --syn ! --dport 7300 -j DROP`,
    undo,
  );
}

/** @param nodeName null leaves the choice to the scheduler */
async function moveServers(nodeName: string | null): Promise<void> {
  await west.api.merge(resourcePath("deployments", SHOP, CART), {
    spec: { template: { spec: { nodeName } } },
  });
  await untilRolledOut(west, SHOP, CART);
  await untilSettled(west);
}
