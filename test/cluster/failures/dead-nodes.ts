import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../harness/facts.ts";
import { WAIT } from "../install/user.ts";
import { HELLO } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import type { TestCluster } from "../support/test-cluster.ts";
import { type Scene, stopPods, untilRolledOut } from "../truth/faults.ts";
import { waitFor } from "../wait.ts";

const SYSTEM = "causeway-system";
/** The daemons check each node once a second, and a node must have responded before its failure counts. */
const FIRST_CHECKS_MS = 3_000;

export interface NodeFailure {
  /** Indexes of the nodes that fail. The first node runs the control plane. */
  readonly nodes: readonly number[];
  /** Index of the leader's node. The other replica runs on the second node. */
  readonly leader: number;
}

/** Leaves the service only in the server's cluster, so that the clients cannot escape by avoiding that whole cluster. */
export async function prepareNodeFailure(
  scene: Scene,
  namespace: string,
  { leader }: NodeFailure,
): Promise<void> {
  const { server, client, undo } = scene;
  await stopPods(client, namespace, HELLO, undo);
  undo.defer(() => placePods(server, namespace, HELLO, server.facts.nodes.slice(0, 2)));
  await placePods(server, namespace, HELLO, server.facts.nodes);
  await placeDaemons(server, [server.facts.nodes[leader]!, server.facts.nodes[1]!]);
  const isConnected = async () =>
    (await client.kubectl.ok(`get csm ${server.id} -o jsonpath={.status.verdict}`)) === "connected" ||
    undefined;
  await waitFor(`${server.id} to be connected`, isConnected, WAIT);
  await sleep(FIRST_CHECKS_MS);
}

export async function applyNodeFailure({ server, undo }: Scene, { nodes }: NodeFailure): Promise<void> {
  undo.use(await unplug(nodes.map((at) => server.facts.nodes[at]!)));
}

/** Runs one replica of the daemon on each of these nodes. That on the first one is the leader. */
export async function placeDaemons(cluster: TestCluster, nodes: readonly NodeFacts[]): Promise<void> {
  const waitForLeader = async (): Promise<void> => {
    const [pod] = await cluster.pods(SYSTEM, "app.kubernetes.io/name=causeway");
    const readHolder = async () => {
      const holder = await cluster.kubectl.ok(
        `-n ${SYSTEM} get lease causeway-sequencer -o jsonpath={.spec.holderIdentity}`,
      );
      assert.ok(holder.startsWith(pod!.metadata.name), `the leader is ${holder}`);
      return true;
    };
    await waitFor("the first replica to be the leader", readHolder, WAIT);
  };
  await placePods(cluster, SYSTEM, "causeway", nodes.slice(0, 1));
  await waitForLeader();
  for (const [at, node] of nodes.entries())
    if (at > 0) await addPod(cluster, SYSTEM, "causeway", node, at + 1);
}

/** Replaces the pods of a Deployment by one pod on each of these nodes. */
export async function placePods(
  cluster: TestCluster,
  namespace: string,
  name: string,
  nodes: readonly NodeFacts[],
): Promise<void> {
  await stopPods(cluster, namespace, name, new AsyncDisposableStack());
  for (const [at, node] of nodes.entries()) await addPod(cluster, namespace, name, node, at + 1);
}

async function addPod(
  cluster: TestCluster,
  namespace: string,
  name: string,
  node: NodeFacts,
  replicas: number,
): Promise<void> {
  const cordonOthers = (unschedulable: boolean) =>
    Promise.all(
      cluster.facts.nodes
        .filter((other) => other !== node)
        .map((other) => cluster.api.merge(`/api/v1/nodes/${other.name}`, { spec: { unschedulable } })),
    );
  await cordonOthers(true);
  await cluster.kubectl.ok(`-n ${namespace} scale deployment ${name} --replicas=${replicas}`);
  await untilRolledOut(cluster, namespace, name);
  await cordonOthers(false);
}
