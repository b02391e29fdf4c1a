import assert from "node:assert/strict";
import { realpathSync } from "node:fs";
import type { TestContext } from "node:test";
import { PROJECT } from "../../../deploy/release/project.ts";
import { createNamespace, startPods, until } from "../failures/staged/pods.ts";
import { apply } from "../gitops/cluster-steps.ts";
import type { NodeFacts } from "../harness/facts.ts";
import { IMAGE } from "../harness/images.ts";
import { Shell, WAIT } from "../install/user.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Program } from "../support/program.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { type Request, Traffic } from "../support/traffic.ts";

export const SHOP = "shop";
/** The client looks this name up for each connection. */
export const TARGET = `${HELLO}.${SHOP}.svc.clusterset.local.`;
/** A state counts as steady after this many successive requests, which take five seconds. */
const STEADY_COUNT = 100;
/** A pod without a request gets almost no CPU time while others start. */
const resources = { requests: { cpu: "100m" } };

const { clusters } = openClusters();
export const [east, west] = [clusters[0]!, clusters[1]!];
export const shell = new Shell();
/** Options for a suite that the stand-in cannot run. */
export const ON_REAL_NODES = { skip: east.facts.nodes[0]!.pidFile === undefined && "needs real nodes" };

/** Installs and joins both clusters, and exports a service from east. @returns the requests of a pod in west */
export async function openShop(): Promise<Traffic> {
  await Promise.all([east, west].map((each) => shell.run(`causeway install --image ${IMAGE}`, each)));
  await shell.run("causeway join --contexts east,west --timeout 3m");
  for (const cluster of [east, west]) await createNamespace(cluster, SHOP);
  await exportHello(east);
  const traffic = await startClient(west, [TARGET]);
  await untilAnsweredBy(traffic, 2);
  return traffic;
}

/** Returns the spec of a pod that can run the Node.js and the files of this checkout. @param fields more fields of its container */
export function podWithCheckout(name: string, fields: object = {}): object {
  const paths = [PROJECT, process.execPath].map((path, at) => ({ name: `host-${at}`, path }));
  const volumeMounts = paths.map(({ name, path }) => ({ name, mountPath: path, readOnly: true }));
  return {
    containers: [{ name, image: name, resources, volumeMounts, ...fields }],
    volumes: paths.map(({ name, path }) => ({ name, hostPath: { path: realpathSync(path) } })),
  };
}

/** Starts a pod on the first node that looks these names up, and connects to them. */
export async function startClient(cluster: TestCluster, names: readonly string[]): Promise<Traffic> {
  const nodes = cluster.facts.nodes.slice(0, 1);
  const [client] = await startPods(cluster, SHOP, "client", nodes, podWithCheckout("client"));
  const targets = Object.fromEntries(names.map((name) => [name, `name=${name}`]));
  return new Traffic(cluster, targets, { namespace: SHOP, pod: client!.name });
}

/** Exports a service with two pods, on different nodes if there are several. */
export async function exportHello(cluster: TestCluster): Promise<void> {
  const labels = { app: HELLO };
  const labelSelector = { matchLabels: labels };
  const container = {
    name: HELLO,
    image: HELLO,
    resources,
    readinessProbe: { tcpSocket: { port: 42 }, periodSeconds: 2 },
    // The server needs 2 s more to end. So the pod serves for 5 s, as with the manual's hook and a server that ends at once.
    lifecycle: { preStop: { sleep: { seconds: 3 } } },
  };
  const spread = {
    topologyKey: "kubernetes.io/hostname",
    maxSkew: 1,
    whenUnsatisfiable: "DoNotSchedule",
    labelSelector,
  };
  const template = {
    metadata: { labels },
    spec: { containers: [container], topologySpreadConstraints: [spread] },
  };
  const spec = { replicas: 2, selector: labelSelector, template };
  await apply(cluster, [
    { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: HELLO, namespace: SHOP }, spec },
  ]);
  await cluster.create(
    resourcePath("services", SHOP),
    helloService({ sessionAffinity: "None", sessionAffinityConfig: null }),
  );
  await cluster.export(SHOP, HELLO);
}

/** Waits until no request is lost, and this many pods respond. */
export function untilAnsweredBy(traffic: Traffic, podCount: number): Promise<void> {
  const sinceMs = Date.now();
  const check = () => {
    const pods = traffic.podsSince(sinceMs, TARGET).slice(-STEADY_COUNT);
    assert.equal(pods.filter((pod) => pod !== undefined).length, STEADY_COUNT);
    assert.equal(new Set(pods).size, podCount);
  };
  return until(`responses of ${podCount} pods`, check, WAIT.timeoutMs);
}

/** Asserts that the client loses no request during a change, after which two pods respond. */
export async function withoutLoss(
  t: TestContext,
  traffic: Traffic,
  change: () => Promise<unknown>,
): Promise<void> {
  const sinceMs = Date.now();
  await change();
  await untilAnsweredBy(traffic, 2);
  const requests = traffic.since(sinceMs);
  t.diagnostic(`${requests.length} requests`);
  const lost = requests.filter(({ pod }) => pod === undefined);
  assert.deepEqual(lost.map(describeLoss), []);
}

export function describeLoss({ atMs, sourcePort }: Request): string {
  return `${new Date(atMs).toISOString()} ${sourcePort ? "connection" : "lookup"}`;
}

/** Shows that changes still arrive. Unchanged answers prove nothing, because disconnected daemons keep their answers. */
export async function expectPropagation(traffic: Traffic): Promise<void> {
  for (const replicas of [3, 2]) {
    await east.kubectl.ok(`-n ${SHOP} scale deployment hello --replicas=${replicas}`);
    await untilAnsweredBy(traffic, replicas);
  }
}

/** Ends all processes of a node without a packet to their peers. The node boots again on disposal. */
export async function cutPower(node: NodeFacts): Promise<AsyncDisposable> {
  const parts = new AsyncDisposableStack();
  parts.use(await unplug([node]));
  parts.use(new Program(node.pidFile!).stopped());
  return parts;
}

/** Runs kubectl in the daemon's namespace, for up to five minutes. */
export function inSystem(cluster: TestCluster, command: string): Promise<string> {
  return shell.run(`kubectl -n causeway-system ${command}`, cluster);
}

export function untilHealthy(): Promise<string> {
  return shell.run("causeway status --contexts east,west --wait --timeout 4m");
}
