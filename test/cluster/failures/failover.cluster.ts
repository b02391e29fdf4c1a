/**
 * Clients send requests while something fails. Each test prints how many requests were lost, for how long, and how many were
 * answered by a less preferred cluster. The tests exist to measure these numbers, so the assertions have generous limits.
 */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeObject } from "../support/api-client.ts";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic, type TrafficStats } from "../support/traffic.ts";
import { needsKubernetes } from "../support/versions.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
/** The clients run in `own`. The other cluster has the same service, and two nodes in two zones if it is `east`. */
const [other, own] = [clusters[0]!, clusters.at(-1)!];

const STICKY = "sticky";
const PEERS = "peers";
const REPLICAS = 2;
/** Traffic counts as moved when all answers come from the expected cluster for this time. */
const STEADY_MS = 1_500;
const MOVED_WITHIN_MS = 45_000;
const AT_ADDRESSES = ["TCP", "UDP", "TCP with ClientIP affinity"] as const;
const AT_NAMES = ["TCP to a headless name"] as const;
const ANYWHERE = [...AT_ADDRESSES, ...AT_NAMES] as const;
/**
 * All clients. kube-proxy keeps a UDP flow on its endpoint while that endpoint is serving. So the traffic of "UDP from one
 * port" does not return to the best cluster, and no test waits for it.
 */
const ALL = [...ANYWHERE, "UDP from one port"] as const;

let scene: Scene;
let traffic: Traffic;

before(async () => {
  scene = await Scene.open(clusters);
  const plain = { sessionAffinity: "None", sessionAffinityConfig: null };
  for (const cluster of [other, own]) {
    await scene.deploy(cluster, { service: helloService(plain), replicas: REPLICAS });
    for (const [name, service] of [
      [STICKY, helloService()],
      [PEERS, headlessService()],
    ] as const)
      await cluster.create(scene.path("services"), { ...service, metadata: { name } });
    for (const name of [HELLO, STICKY, PEERS]) await cluster.export(scene.namespace, name);
  }
  await prefer(own);
  const [hello, sticky] = await Promise.all([HELLO, STICKY].map(ipOf));
  traffic = new Traffic(own, {
    TCP: `tcp=${hello}`,
    UDP: `udp=${hello}`,
    "UDP from one port": `flow=${hello}`,
    "TCP with ClientIP affinity": `tcp=${sticky}`,
    "TCP to a headless name": `name=${PEERS}.${scene.namespace}.svc.clusterset.local.`,
  });
  await answeredBy(own);
});

after(async () => {
  traffic?.[Symbol.dispose]();
  await scene?.[Symbol.asyncDispose]();
});

function ipOf(name: string): Promise<string> {
  return waitFor(
    `the ClusterSet IP of ${name}`,
    async () => (await own.serviceImport(scene.namespace, name))?.spec.ips?.[0],
    { timeoutMs: 30_000 },
  );
}

interface Policy extends KubeObject {
  readonly spec: object;
}

/** Creates a policy in the clients' cluster that prefers this cluster. The other cluster is the reserve. */
async function prefer(cluster: TestCluster, more: object = {}): Promise<void> {
  const path = scene.path("failoverpolicies");
  await own.api.delete(`${path}/first`);
  await own.create<Policy>(path, {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: "first" },
    spec: {
      targetRef: { selector: {} },
      tiers: [{ type: "Clusters", clusters: [cluster.id] }],
      mode: "ActivePassive",
      dns: { headless: "Nearest" },
      ...more,
    },
  });
}

/** Waits until all answers in {@link STEADY_MS} come from pods of this cluster. */
async function answeredBy(
  cluster: TestCluster,
  targets: readonly string[] = ANYWHERE,
  withinMs = MOVED_WITHIN_MS,
): Promise<void> {
  await waitFor(
    `all answers to be from ${cluster.id}`,
    async () => {
      const sinceMs = Date.now() - STEADY_MS;
      const wrong = targets.filter((target) => {
        const pods = traffic.podsSince(sinceMs, target).slice(0, -1);
        return pods.length < 10 || pods.some((pod) => pod === undefined || !isOf(cluster, pod));
      });
      if (wrong.length === 0) return true;
      throw new Error(`wrong answers for ${wrong.join(", ")}`);
    },
    { timeoutMs: withinMs },
  );
}

interface Outage {
  readonly begin: () => Promise<AsyncDisposable | Disposable>;
  /** Cluster that answers before and after the outage. `fallback` answers during the outage. */
  readonly best: TestCluster;
  readonly fallback: TestCluster;
  readonly withinMs?: number;
  /** Clients whose traffic must move. Default: all except "UDP from one port". */
  readonly targets?: readonly string[];
}

interface Losses {
  readonly during: Readonly<Record<string, TrafficStats>>;
  readonly afterwards: Readonly<Record<string, TrafficStats>>;
}

/** Starts and ends an outage while the clients send requests, and prints their losses. */
async function runOutage(t: TestContext, options: Outage): Promise<Losses> {
  const { begin, best, fallback, withinMs, targets = ANYWHERE } = options;
  await answeredBy(best, targets);
  const failedMs = Date.now();
  const outage = await begin();
  try {
    await sleep(STEADY_MS);
    await answeredBy(fallback, targets, withinMs);
  } finally {
    if (Symbol.dispose in outage) outage[Symbol.dispose]();
    else await outage[Symbol.asyncDispose]();
  }
  const during = statsOf(failedMs, fallback === best ? best : undefined);
  printLosses(t, "during the outage", during);
  const endedMs = Date.now();
  await answeredBy(best, targets);
  const afterwards = statsOf(endedMs, best);
  printLosses(t, "after the outage", afterwards);
  return { during, afterwards };
}

function statsOf(sinceMs: number, best: TestCluster | undefined): Readonly<Record<string, TrafficStats>> {
  return Object.fromEntries(ALL.map((target) => [target, traffic.stats(target, sinceMs, best)]));
}

function printLosses(
  t: TestContext,
  when: string,
  statsByTarget: Readonly<Record<string, TrafficStats>>,
): void {
  for (const [target, { sent, lost, lastLostMs, worse, lastWorseMs }] of Object.entries(statsByTarget)) {
    const lostFor = lost === 0 ? "" : `, the last after ${seconds(lastLostMs)}`;
    const worseFor =
      worse === 0 ? "" : `; ${worse} to a less preferred cluster, the last after ${seconds(lastWorseMs)}`;
    t.diagnostic(`${when}, ${target}: ${lost} of ${sent} lost${lostFor}${worseFor}`);
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

/**
 * Number of datagrams that may be lost. If a client uses the same port as an earlier client, conntrack sends its datagram to the
 * earlier endpoint, which can be in the other cluster. Conntrack entries for UDP last 30 s.
 */
const STRAY_DATAGRAMS = 3;

function assertNoneLost(statsByTarget: Readonly<Record<string, TrafficStats>>): void {
  for (const target of ANYWHERE) {
    const { lost } = statsByTarget[target]!;
    assert.ok(lost <= (target === "UDP" ? STRAY_DATAGRAMS : 0), `${target}: ${lost} lost`);
  }
}

async function scaledToZero(cluster: TestCluster): Promise<AsyncDisposable> {
  await scene.scale(cluster, 0);
  return {
    async [Symbol.asyncDispose]() {
      await scene.scale(cluster, REPLICAS);
    },
  };
}

test("requests fail for less than 5 s after a pod is deleted", async (t) => {
  const begin = async () => {
    const [pod] = await own.pods(scene.namespace, `app=${HELLO}`);
    await own.api.delete(scene.path("pods", pod!.metadata.name));
    return { [Symbol.dispose]() {} };
  };
  const { during } = await runOutage(t, { begin, best: own, fallback: own });
  assert.ok(during.TCP!.lastLostMs < 5_000);
});

test("traffic moves to the reserve when the local pods are gone, and returns with them", async (t) => {
  const { during } = await runOutage(t, { begin: () => scaledToZero(own), best: own, fallback: other });
  assert.ok(during.TCP!.lastLostMs < 5_000);
});

test("traffic moves to the reserve while the local daemon is stopped", needsKubernetes("1.26"), async (t) => {
  using _stopped = own.daemon.stopped();
  // This test does not use names: without the daemon, the resolver returns cached addresses.
  const outage = { begin: () => scaledToZero(own), best: own, fallback: other, targets: AT_ADDRESSES };
  const { during } = await runOutage(t, outage);
  assert.ok(during.TCP!.lastLostMs < 5_000);
});

test("a disconnected cluster loses no request to its own pods", async (t) => {
  const begin = async () => {
    // The nodes of this cluster can still reach each other.
    const cut = await unplug(clusters.flatMap((each) => (each === own ? [] : each.facts.nodes)));
    await sleep(20_000);
    return cut;
  };
  const { during } = await runOutage(t, { begin, best: own, fallback: own });
  assertNoneLost(during);
});

test("traffic leaves a preferred cluster whose daemon is paused, and returns, without a lost request", async (t) => {
  await prefer(other);
  const { during, afterwards } = await runOutage(t, {
    begin: async () => other.daemon.paused(),
    best: other,
    fallback: own,
  });
  for (const statsByTarget of [during, afterwards]) assertNoneLost(statsByTarget);
});

test("traffic leaves a preferred cluster whose nodes are all disconnected, and returns", async (t) => {
  const begin = () => unplug(other.facts.nodes);
  const { during } = await runOutage(t, { begin, best: other, fallback: own });
  assert.ok(during.TCP!.lastLostMs < 20_000);
});

if (other.facts.nodes.length > 1) {
  test("with probes, traffic avoids a lost node before Kubernetes has detected the loss", async (t) => {
    await prefer(other, { probe: {} });
    await sleep(10_000); // The endpoints must answer probes before the outage.
    const begin = () => unplug(other.facts.nodes.slice(1));
    const { during } = await runOutage(t, { begin, best: other, fallback: other, withinMs: 40_000 });
    assert.ok(during.TCP!.lastLostMs < 30_000);
    await prefer(other);
  });
}

test("a service keeps its ClusterSet IP while its only exporter is disconnected, and is reachable afterwards", async (t) => {
  for (const name of [HELLO, STICKY, PEERS]) await own.unexport(scene.namespace, name);
  await answeredBy(other);
  const ip = await ipOf(HELLO);
  const cut = await unplug(other.facts.nodes);
  await sleep(15_000);
  await cut[Symbol.asyncDispose]();
  const endedMs = Date.now();
  await answeredBy(other);
  printLosses(t, "after the outage", statsOf(endedMs, other));
  assert.equal(await ipOf(HELLO), ip);
});

test("no request is lost while the API servers and the only exporter's daemon are stopped", async (t) => {
  const begin = async () => {
    const parts = new DisposableStack();
    for (const cluster of [own, other]) parts.use(cluster.apiServer.stopped());
    parts.use(other.daemon.stopped());
    await sleep(10_000);
    return parts;
  };
  const { during, afterwards } = await runOutage(t, { begin, best: other, fallback: other });
  for (const statsByTarget of [during, afterwards]) assertNoneLost(statsByTarget);
  for (const cluster of [own, other])
    await scene.within(60_000, `the API server of ${cluster.id}`, () =>
      cluster.api.find(`/api/v1/namespaces/${scene.namespace}`),
    );
});
