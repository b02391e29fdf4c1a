import { setTimeout as sleep } from "node:timers/promises";
import { planClusters } from "../harness/topology.ts";
import { HELLO } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { pauseDaemonPods } from "../support/pod-processes.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import {
  addRule,
  rollOut,
  type Scene,
  stopPods,
  untilPath,
  untilPeerState,
  untilRolledOut,
} from "../truth/faults.ts";
import { applyNodeFailure, type NodeFailure, prepareNodeFailure } from "./dead-nodes.ts";

// The cases of every-failure.cluster.ts. `server` and `client` both export the service, and the client runs in `client`.

export const NAMESPACE = "shop";

export interface Change {
  readonly name: string;
  /** Whether the clusterset needs a third member. Otherwise it has two. */
  readonly needsThird?: true;
  readonly apply: (scene: Scene) => Promise<unknown>;
}

export interface Failure extends Change {
  /** Maximum time from the start of `apply` to the last lost connection. */
  readonly limitSeconds: number;
  /** Runs before the time starts. */
  readonly prepare?: (scene: Scene) => Promise<unknown>;
}

export const FAILURES: readonly Failure[] = [
  // This case is first, because gossip turns its fast detection off for a peer with several outages in the last minutes.
  { name: "a cluster fails in a set of two", limitSeconds: 4, apply: cutOff },
  nodeFailure("a node fails", 6, { nodes: [2], leader: 0 }),
  nodeFailure("one of three zones fails", 6, { nodes: [2, 3], leader: 0 }),
  nodeFailure("the leader's node fails", 13, { nodes: [2], leader: 2 }),
  nodeFailure("the leader's zone fails", 13, { nodes: [2, 3], leader: 2 }),
  {
    name: "the path between pods drops packets, while the daemons stay connected",
    limitSeconds: 10,
    apply: (scene) => blockPods(scene, "DROP"),
  },
  {
    name: "the path between pods rejects connections, while the daemons stay connected",
    limitSeconds: 10,
    apply: (scene) => blockPods(scene, "REJECT"),
  },
  {
    name: "the path between pods breaks, and does not return while the own daemon is replaced",
    limitSeconds: 10,
    async apply(scene) {
      await blockPods(scene, "DROP");
      await untilPath(scene.client, scene.server, "Unresponsive");
      await rollOut(scene.client, "causeway-system", "causeway");
      await sleep(10_000);
    },
  },
  {
    name: "a cluster is shut down in order: its daemon, then its pods",
    limitSeconds: 6,
    prepare: stopDaemon,
    apply: ({ server, undo }) => stopPods(server, NAMESPACE, HELLO, undo),
  },
  {
    name: "a cluster is shut down in order: its daemon, then its network",
    limitSeconds: 6,
    prepare: stopDaemon,
    apply: cutOff,
  },
  { name: "a cluster fails in a set of three", needsThird: true, limitSeconds: 4, apply: cutOff },
  {
    name: "a cluster fails that is reached only through a relay",
    needsThird: true,
    limitSeconds: 8,
    prepare: blockDirectGossip,
    apply: cutOff,
  },
];

export const HARMLESS_CHANGES: readonly Change[] = [
  {
    name: "a rollout of both daemons",
    apply: ({ server, client }) =>
      Promise.all([server, client].map((cluster) => rollOut(cluster, "causeway-system", "causeway"))),
  },
  {
    name: "a restart of all daemon pods of the other cluster",
    async apply({ server }) {
      await server.kubectl.ok("-n causeway-system delete pods -l app.kubernetes.io/name=causeway");
      await untilRolledOut(server, "causeway-system", "causeway");
    },
  },
  { name: "a rollout of the service", apply: ({ server }) => rollOut(server, NAMESPACE, HELLO) },
  { name: "a pause of the other cluster's daemon for 3 s", apply: (scene) => pauseDaemon(scene, 3_000) },
  { name: "a pause of the other cluster's daemon for 20 s", apply: (scene) => pauseDaemon(scene, 20_000) },
  {
    name: "an outage of the other cluster's daemon that outlasts its announced restart",
    async apply(scene) {
      await stopDaemon(scene);
      await untilPeerState(scene.client, scene.server, "unreachable");
      await sleep(10_000);
    },
  },
  {
    name: "a restart of the own daemon behind a firewall that refuses it and admits the clients",
    async apply({ server, client, undo }) {
      // The client runs on a node, and the daemon is the only pod that connects to the other cluster.
      const match = `-s ${client.facts.podCidrs[0]} -d ${server.facts.podCidrs[0]} ${NOT_GOSSIP}`;
      await stopPods(client, "causeway-system", "causeway", undo);
      await using firewall = new AsyncDisposableStack();
      await addRule(client.facts.nodes, `FORWARD ${match} -j DROP`, firewall);
      await undo.disposeAsync();
      await sleep(20_000);
    },
  },
];

const NOT_GOSSIP = "-p tcp ! --dport 7300 ! --sport 7300";

function nodeFailure(name: string, limitSeconds: number, failure: NodeFailure): Failure {
  const prepare = (scene: Scene) => prepareNodeFailure(scene, NAMESPACE, failure);
  return { name, limitSeconds, prepare, apply: (scene) => applyNodeFailure(scene, failure) };
}

async function cutOff({ server, undo }: Scene): Promise<void> {
  undo.use(await unplug(server.facts.nodes));
}

/** The chain OUTPUT affects the client, which runs on a node. FORWARD affects pods. */
async function blockPods({ server, client, undo }: Scene, action: "DROP" | "REJECT"): Promise<void> {
  for (const chain of ["FORWARD", "OUTPUT"])
    await addRule(
      client.facts.nodes,
      `${chain} -d ${server.facts.podCidrs[0]} ${NOT_GOSSIP} -j ${action}`,
      undo,
    );
}

function stopDaemon({ server, undo }: Scene): Promise<void> {
  return stopPods(server, "causeway-system", "causeway", undo);
}

async function pauseDaemon({ server }: Scene, forMs: number): Promise<void> {
  using _paused = await pauseDaemonPods(server);
  await sleep(forMs);
}

async function blockDirectGossip({ server, client, undo }: Scene): Promise<void> {
  const block = (from: TestCluster, to: TestCluster) =>
    addRule(
      to.facts.nodes,
      `PREROUTING -t raw -s ${addressesOf(from)} -p tcp -m multiport --ports 7300 -j DROP`,
      undo,
    );
  await block(server, client);
  await block(client, server);
  await untilPeerState(client, server, "relayed");
  await sleep(10_000); // The loss of the direct connection must be over.
}

/** The source addresses of a cluster's packets, for iptables. */
function addressesOf(cluster: TestCluster): string {
  const plans = planClusters({ clusterCount: 2, families: ["IPv4"], reverse: false, hasThirdZone: true });
  const { podCidrs, nodes, loadBalancerPrefix } = plans.find(({ id }) => id === cluster.id)!;
  return [...podCidrs, ...nodes.flatMap(({ addresses }) => addresses), `${loadBalancerPrefix}.0/24`].join();
}
