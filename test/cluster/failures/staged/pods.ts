import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { run } from "../../commands.ts";
import type { NodeFacts } from "../../harness/facts.ts";
import { HELLO } from "../../support/hello.ts";
import type { PodObject } from "../../support/objects.ts";
import { resourcePath, type TestCluster } from "../../support/test-cluster.ts";
import { waitFor } from "../../wait.ts";

export interface Pod {
  readonly name: string;
  readonly address: string;
  readonly node: NodeFacts;
}

/** The pod behind the Services of a shop. Process 1 of a pod is the node program. */
export const SHOP_POD = withoutTimeWait("exec /proc/1/exe serve");
/** The same pod, with the manual's `preStop` hook of 5 s. */
export const SLOWLY_ENDING = withoutTimeWait(
  "trap 'sleep 5; kill $server; wait' TERM; /proc/1/exe serve & server=$!; wait",
);
/** A pod that answers ten connections per second. */
export const LIMITED_POD = withoutTimeWait(
  `exec ${process.execPath} ${import.meta.dirname}/limited-server.ts`,
);

/**
 * The client reaches one pod through several ClusterIPs, and uses the same source ports for all. A new connection can then meet a
 * socket of the pod in TIME_WAIT and be lost, also without Causeway. The setting applies only to the pod's network namespace.
 */
export function withoutTimeWait(script: string): object {
  const command = ["sh", "-c", `sysctl -qw net.ipv4.tcp_max_tw_buckets=0 || exit; ${script}`];
  return { containers: [{ name: HELLO, image: HELLO, command }] };
}

/** Waits until `check` neither throws nor returns `false`. The limit only ends a test that hangs. */
export async function until(what: string, check: () => unknown, timeoutMs = 120_000): Promise<void> {
  await waitFor(what, async () => (await check()) !== false, { timeoutMs });
}

/** Waits until a pod accepts a connection from its node at port 42. */
export function untilListening({ name, address, node }: Pod): Promise<void> {
  return until(`pod ${name} to listen`, () =>
    run("ip", ["netns", "exec", node.namespace, "nc", "-z", "-w", "1", address, "42"]),
  );
}

/** Waits until kube-proxy on a node sends connections to each of the pods. */
export function untilRulesExist(node: NodeFacts, pods: readonly Pod[]): Promise<void> {
  const parts = pods.map(({ address }) => `${address}:`);
  return untilRulesContain(node, parts);
}

/**
 * Waits until kube-proxy on a node has a rule for each ClusterIP. A connection before its rule would leave an entry of connection
 * tracking that leads to no endpoint, and each connection from the same source port would be lost for two minutes.
 */
export function untilServiceRulesExist(node: NodeFacts, ips: readonly string[]): Promise<void> {
  const parts = ips.map((ip) => `-A KUBE-SERVICES -d ${ip}/32 `);
  return untilRulesContain(node, parts);
}

function untilRulesContain({ namespace }: NodeFacts, parts: readonly string[]): Promise<void> {
  return until("the rules of kube-proxy", async () => {
    const rules = await run("ip", ["netns", "exec", namespace, "iptables-save", "-t", "nat"]);
    for (const part of parts) assert.ok(rules.includes(part), `no rule has "${part}"`);
  });
}

/** Creates a namespace, and waits until it can have pods. */
export async function createNamespace(cluster: TestCluster, name: string): Promise<void> {
  await cluster.create("/api/v1/namespaces", { metadata: { name } });
  await until(`the service account of ${name}`, async () =>
    assert.ok(await cluster.api.find(`/api/v1/namespaces/${name}/serviceaccounts/default`)),
  );
}

/** Deletes a namespace, and waits until it is gone. */
export async function deleteNamespace(cluster: TestCluster, name: string): Promise<void> {
  const path = `/api/v1/namespaces/${name}`;
  await cluster.api.delete(path);
  await until(`the end of namespace ${name}`, async () => assert.ok(!(await cluster.api.find(path))));
}

/**
 * Starts a pod for each entry of `nodes`, and waits until all are ready.
 * @param spec replaces fields of the default, which is a pod that answers at port 42
 */
export async function startPods(
  cluster: TestCluster,
  namespace: string,
  app: string,
  nodes: readonly NodeFacts[],
  spec: object = {},
): Promise<readonly Pod[]> {
  const start = async (node: NodeFacts): Promise<Pod> => {
    const name = `${app}-${randomBytes(4).toString("hex")}`;
    await cluster.create(resourcePath("pods", namespace), {
      metadata: { name, labels: { app } },
      spec: { nodeName: node.name, containers: [{ name: app, image: HELLO }], ...spec },
    });
    let pod: PodObject | undefined;
    await until(`pod ${name}`, async () => {
      pod = await cluster.api.find<PodObject>(resourcePath("pods", namespace, name));
      assert.ok(pod && isReady(pod));
    });
    return { name, node, address: pod!.status!.podIPs![0]!.ip };
  };
  return Promise.all(nodes.map(start));
}

/** How long the default pod still answers after its deletion: `drainTime` in node/serve.go. */
export const DRAIN_MS = 2_000;

/** Deletes pods, and waits until they are gone. */
export async function deletePods(
  cluster: TestCluster,
  namespace: string,
  pods: readonly Pod[],
): Promise<void> {
  const remove = async ({ name }: Pod) => {
    const path = resourcePath("pods", namespace, name);
    await cluster.api.delete(path);
    await until(`the end of pod ${name}`, async () => assert.ok(!(await cluster.api.find(path))));
  };
  await Promise.all(pods.map(remove));
}

export function isReady({ metadata, status }: PodObject): boolean {
  const condition = status?.conditions?.find(({ type }) => type === "Ready");
  return metadata.deletionTimestamp === undefined && condition?.status === "True";
}
