import assert from "node:assert/strict";
import type { NodeFacts } from "../../harness/facts.ts";
import type { KubeObject } from "../../support/api-client.ts";
import type { PodObject } from "../../support/objects.ts";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { untilRolledOut } from "../../truth/faults.ts";
import { isReady, until } from "./pods.ts";

export const SYSTEM = "causeway-system";
const REPLICAS = 2;
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${SYSTEM}/leases/causeway-sequencer`;

interface Lease extends KubeObject {
  readonly spec: { readonly holderIdentity?: string };
}

export function daemonPods(cluster: TestCluster): Promise<readonly PodObject[]> {
  return cluster.pods(SYSTEM, "app.kubernetes.io/name=causeway");
}

/** Waits until both replicas are ready, and one of them is the leader. @returns their pods, the leader's first */
export async function untilDaemonsRun(cluster: TestCluster): Promise<readonly PodObject[]> {
  let ordered: readonly PodObject[] = [];
  await until(`the daemons of ${cluster.id}`, async () => {
    const pods = (await daemonPods(cluster)).filter(({ metadata }) => !metadata.deletionTimestamp);
    assert.equal(pods.filter(isReady).length, REPLICAS);
    const holder = (await cluster.api.find<Lease>(LEASE))?.spec.holderIdentity;
    const leader = pods.find(({ metadata }) => holder?.startsWith(metadata.name));
    assert.ok(leader, `the leader is ${holder}`);
    ordered = [leader, ...pods.filter((pod) => pod !== leader)];
  });
  return ordered;
}

/** Shuts all replicas down in order, and waits until their pods are gone. */
export async function stopDaemons(cluster: TestCluster, undo: AsyncDisposableStack): Promise<void> {
  const scale = (replicas: number) =>
    cluster.api.merge(resourcePath("deployments", SYSTEM, "causeway"), { spec: { replicas } });
  await scale(0);
  undo.defer(async () => {
    await scale(REPLICAS);
  });
  await until("the daemons to end", async () => assert.equal((await daemonPods(cluster)).length, 0));
}

/** Replaces the daemons by ones that send no handshakes, as a control. */
export async function turnCheckOff(cluster: TestCluster, undo: AsyncDisposableStack): Promise<void> {
  const setPathCheck = async (change: string) => {
    await cluster.kubectl.ok(`-n ${SYSTEM} set env deployment/causeway CAUSEWAY_CHECKS_PATH${change}`);
    await untilRolledOut(cluster, SYSTEM, "causeway");
  };
  undo.defer(() => setPathCheck("-"));
  await setPathCheck("=off");
}

/**
 * Replaces pods of the daemon until the leader and the other replica run on these nodes.
 * @returns whether a pod was replaced
 */
export async function placeDaemons(
  cluster: TestCluster,
  leader: NodeFacts,
  standby: NodeFacts,
): Promise<boolean> {
  for (let hasReplaced = false; ; hasReplaced = true) {
    const [first, second] = (await untilDaemonsRun(cluster)) as [PodObject, PodObject];
    const isOn = (pod: PodObject, node: NodeFacts) => pod.spec?.nodeName === node.name;
    if (isOn(first, leader) && isOn(second, standby)) return hasReplaced;
    // If the leader ends, the remaining replica takes over.
    if (isOn(first, leader)) await replaceDaemon(cluster, second, standby);
    else await replaceDaemon(cluster, first, isOn(second, leader) ? standby : leader);
  }
}

async function replaceDaemon(cluster: TestCluster, pod: PodObject, node: NodeFacts): Promise<void> {
  await using _cordon = await scheduleOnlyOn(cluster, [node]);
  await cluster.api.delete(resourcePath("pods", SYSTEM, pod.metadata.name));
  await until("the daemon to end", async () =>
    assert.ok((await daemonPods(cluster)).every(({ metadata }) => metadata.uid !== pod.metadata.uid)),
  );
  await untilDaemonsRun(cluster);
}

/** Cordons all other nodes until disposal. */
export async function scheduleOnlyOn(
  cluster: TestCluster,
  nodes: readonly NodeFacts[],
): Promise<AsyncDisposable> {
  const others = cluster.facts.nodes.filter((node) => !nodes.includes(node));
  await setCordon(cluster, others, true);
  return { [Symbol.asyncDispose]: () => setCordon(cluster, others, false) };
}

export async function setCordon(
  cluster: TestCluster,
  nodes: readonly NodeFacts[],
  unschedulable: boolean,
): Promise<void> {
  for (const { name } of nodes) await cluster.api.merge(`/api/v1/nodes/${name}`, { spec: { unschedulable } });
}
