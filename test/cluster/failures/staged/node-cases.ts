import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../../harness/facts.ts";
import { unplug } from "../../support/packets.ts";
import { addRule, loseRoute } from "../../truth/faults.ts";
import { PROMISED_SECONDS } from "../promised-times.ts";
import { isOnNodes, podRange } from "./addresses.ts";
import { AFTER_RESTART_MS } from "./cluster-cases.ts";
import { placeDaemons, stopDaemons } from "./daemon-pods.ts";
import { expectNeverCritical } from "./reported.ts";
import type { Case, Stage } from "./stage.ts";

// The server's nodes, by index. Node 0 runs the control plane, and the daemons run on nodes 1 and 2. Nodes 2 and 3 are one zone,
// with four of the shop's six pods.

type Fail = (stage: Stage, nodes: readonly NodeFacts[]) => Promise<unknown>;

/** Failures of some of a cluster's nodes. In this order, each leaves the leader on the node where the next needs it. */
export const NODE_CASES: readonly Case[] = [
  nodeFailure("the leader's zone fails", cutOff, [2, 3], 2),
  nodeFailure("a node fails", cutOff, [3], 1),
  nodeFailure("one of three zones fails", cutOff, [2, 3], 1),
  nodeFailure("the pod network of a node without a daemon fails", stopForwarding, [3], 1),
  nodeFailure("the pod network of a node with a daemon fails", stopForwarding, [2], 1),
  nodeFailure("the pod network of a zone fails", stopForwarding, [2, 3], 1),
  nodeFailure("the route to the pods of a node is lost", loseRoutes, [3], 1),
  nodeFailure("the leader's node fails", cutOff, [1], 1),
  {
    name: "while the API server of their cluster is down",
    async run(stage) {
      const { server, shop, undo } = stage;
      undo.use(server.apiServer.paused());
      await sleep(AFTER_RESTART_MS); // The leader's Lease expires.
      // A pod cannot be deleted without the API server. Each of these two shares its node with another pod.
      const dead = [shop.pods[2]!.address, shop.pods[3]!.address];
      await stage.expectFailover({
        name: "some pods die",
        limitSeconds: PROMISED_SECONDS.pod,
        apply: () => addRule(server.facts.nodes.slice(2), `FORWARD -d ${dead.join()} -j DROP`, undo),
        isFailed: (address) => dead.includes(address),
      });
      await expectNodeToBeLeft(stage, dead);
    },
  },
];

/** The daemon stays away for longer than the restart that it has announced, which takes a minute. */
export const DAEMON_OUTAGE: Case = {
  name: "while the daemon of their cluster is down",
  async run(stage) {
    const { set, server, undo } = stage;
    const other = await stage.openShop("dying");
    const apply = async () => {
      await stopDaemons(server, undo);
      const dead = other.pods.slice(2, 4);
      await stage.expectFailover({
        name: "some pods die",
        shop: other,
        limitSeconds: PROMISED_SECONDS.pod,
        apply: () => other.removePods(dead),
        isFailed: (address) => dead.some((pod) => pod.address === address),
      });
      await set.untilPeerState("unreachable");
      await sleep(AFTER_RESTART_MS);
    };
    await expectNeverCritical(stage, () =>
      stage.expectNoMove({ name: "working pods keep their traffic", apply }),
    );
    await expectNodeToBeLeft(stage, []);
  },
};

/** @param dead the addresses that have failed before */
function expectNodeToBeLeft(stage: Stage, dead: readonly string[]): Promise<void> {
  const nodes = stage.server.facts.nodes.slice(3);
  return stage.expectFailover({
    name: "a node dies",
    limitSeconds: PROMISED_SECONDS.unreportedNode,
    apply: () => cutOff(stage, nodes),
    isFailed: (address) => dead.includes(address) || isOnNodes(nodes)(address),
  });
}

function nodeFailure(name: string, fail: Fail, indexes: readonly number[], leader: 1 | 2): Case {
  const run = async (stage: Stage) => {
    const { nodes } = stage.server.facts;
    const failed = indexes.map((at) => nodes[at]!);
    if (await placeDaemons(stage.server, nodes[leader]!, nodes[3 - leader]!)) await stage.set.untilHealthy();
    await stage.expectFailover({
      limitSeconds: PROMISED_SECONDS.node,
      apply: () => fail(stage, failed),
      isFailed: isOnNodes(failed),
      mayLeaveCluster: indexes.length > 1 && indexes.includes(leader),
    });
  };
  return { name, run };
}

async function cutOff({ undo }: Stage, nodes: readonly NodeFacts[]): Promise<void> {
  undo.use(await unplug(nodes));
}

/** The nodes themselves still respond. */
function stopForwarding({ undo }: Stage, nodes: readonly NodeFacts[]): Promise<void> {
  return addRule(nodes, "FORWARD -j DROP", undo);
}

/** Only the client's cluster loses the routes. */
function loseRoutes(stage: Stage, nodes: readonly NodeFacts[]): Promise<unknown> {
  return Promise.all(nodes.map((node) => loseRoute(stage, podRange(node))));
}
