import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeFacts } from "../harness/facts.ts";
import { WAIT } from "../install/user.ts";
import { HELLO } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { type Scene, stopPods, untilPeerState, untilRolledOut } from "../truth/faults.ts";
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
  const { nodes } = server.facts;
  await Promise.all([stopPods(client, namespace, HELLO, undo), addPodToEachNode(server, namespace, undo)]);
  await placeDaemons(server, nodes[leader]!, nodes[1]!);
  await untilPeerState(client, server, "connected");
  await sleep(FIRST_CHECKS_MS);
}

export async function applyNodeFailure({ server, undo }: Scene, { nodes }: NodeFailure): Promise<void> {
  undo.use(await unplug(nodes.map((at) => server.facts.nodes[at]!)));
}

export async function addPodToEachNode(
  cluster: TestCluster,
  namespace: string,
  undo: AsyncDisposableStack,
): Promise<void> {
  const suffix = Date.now().toString(36);
  for (const node of cluster.facts.nodes) {
    const name = `${HELLO}-${node.name}-${suffix}`;
    const spec = { nodeName: node.name, containers: [{ name: HELLO, image: HELLO }] };
    await cluster.create(resourcePath("pods", namespace), {
      metadata: { name, labels: { app: HELLO, extra: suffix } },
      spec,
    });
    undo.defer(async () => {
      await cluster.api.delete(resourcePath("pods", namespace, name));
    });
  }
  await waitFor(
    "the pods",
    () => cluster.kubectl.ok(`-n ${namespace} wait pods -l extra=${suffix} --for=condition=Ready`),
    WAIT,
  );
}

/** Replaces the daemon's pods by two on these nodes. The first one starts alone, and so becomes the leader. */
export async function placeDaemons(
  cluster: TestCluster,
  leader: NodeFacts,
  standby: NodeFacts,
): Promise<void> {
  await stopPods(cluster, SYSTEM, "causeway", new AsyncDisposableStack());
  await addReplica(cluster, leader, 1);
  const [pod] = await cluster.pods(SYSTEM, "app.kubernetes.io/name=causeway");
  const isLeader = async () => {
    const holder = await cluster.kubectl.ok(
      `-n ${SYSTEM} get lease causeway-sequencer -o jsonpath={.spec.holderIdentity}`,
    );
    assert.ok(holder.startsWith(pod!.metadata.name), `the leader is ${holder}`);
    return true;
  };
  await waitFor("the first replica to be the leader", isLeader, WAIT);
  await addReplica(cluster, standby, 2);
}

async function addReplica(cluster: TestCluster, node: NodeFacts, replicas: number): Promise<void> {
  const others = cluster.facts.nodes.filter((other) => other !== node);
  const cordonOthers = (unschedulable: boolean) =>
    Promise.all(
      others.map(({ name }) => cluster.api.merge(`/api/v1/nodes/${name}`, { spec: { unschedulable } })),
    );
  await cordonOthers(true);
  await cluster.kubectl.ok(`-n ${SYSTEM} scale deployment causeway --replicas=${replicas}`);
  await untilRolledOut(cluster, SYSTEM, "causeway");
  await cordonOthers(false);
}
