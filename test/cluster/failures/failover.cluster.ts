/**
 * Clients send requests while something fails. Each test prints how many requests were lost, for how long, and how many were
 * answered by a less preferred cluster. The tests exist to measure these numbers, so the assertions have generous limits.
 * These daemons run outside pods, and so without the health check. The cases of staged/ have it.
 */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { HELLO } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import type { TrafficStats } from "../support/traffic.ts";
import { needsKubernetes } from "../support/versions.ts";
import {
  ANYWHERE,
  AT_ADDRESSES,
  assertNoneLost,
  Clients,
  printLosses,
  REPLICAS,
  STEADY_MS,
} from "./clients.ts";

const { clusters } = openClusters();
/** The clients run in `own`. The other cluster has the same service, and two nodes in two zones if it is `east`. */
const [other, own] = [clusters[0]!, clusters.at(-1)!];

let clients: Clients;

before(async () => {
  clients = await Clients.open(clusters);
});
after(() => clients?.[Symbol.asyncDispose]());

interface Outage {
  readonly begin: () => Promise<AsyncDisposable | Disposable>;
  /** Cluster that answers before and after the outage. `fallback` answers during the outage. */
  readonly best: TestCluster;
  readonly fallback: TestCluster;
  readonly withinMs?: number;
  /** Starts when the outage ends. */
  readonly afterEnd?: () => Promise<void>;
  /** Clients whose traffic must move. Default: all except "UDP from one port". */
  readonly targets?: readonly string[];
}

interface Losses {
  readonly during: Readonly<Record<string, TrafficStats>>;
  readonly afterwards: Readonly<Record<string, TrafficStats>>;
}

/** Starts and ends an outage while the clients send requests, and prints their losses. */
async function runOutage(t: TestContext, options: Outage): Promise<Losses> {
  const { begin, afterEnd, best, fallback, withinMs, targets = ANYWHERE } = options;
  await clients.answeredBy(best, targets);
  const failedMs = Date.now();
  const outage = await begin();
  try {
    await sleep(STEADY_MS);
    await clients.answeredBy(fallback, targets, withinMs);
  } finally {
    if (Symbol.dispose in outage) outage[Symbol.dispose]();
    else await outage[Symbol.asyncDispose]();
  }
  const during = clients.statsOf(failedMs, fallback === best ? best : undefined);
  printLosses(t, "during the outage", during);
  const endedMs = Date.now();
  await Promise.all([afterEnd?.(), clients.answeredBy(best, targets)]);
  const afterwards = clients.statsOf(endedMs, best);
  printLosses(t, "after the outage", afterwards);
  return { during, afterwards };
}

async function scaledToZero(cluster: TestCluster): Promise<AsyncDisposable> {
  await clients.scene.scale(cluster, 0);
  return {
    async [Symbol.asyncDispose]() {
      await clients.scene.scale(cluster, REPLICAS);
    },
  };
}

test("requests fail for less than 5 s after a pod is deleted", async (t) => {
  const begin = async () => {
    const [pod] = await own.pods(clients.scene.namespace, `app=${HELLO}`);
    await own.api.delete(clients.scene.path("pods", pod!.metadata.name));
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

test("without the health check, traffic leaves one disconnected peer and returns, and its own services keep their ClusterSet IPs", async (t) => {
  await clients.prefer(other);
  await using only = await Clients.open(clusters);
  await only.leaveOnlyRemotePods();
  const ip = await only.ipOf(HELLO);
  const begin = async () => {
    const cut = await unplug(other.facts.nodes);
    await sleep(15_000);
    return cut;
  };
  const afterEnd = async () => {
    const endedMs = Date.now();
    await only.answeredBy(other);
    printLosses(t, "after the outage of the only exporter", only.statsOf(endedMs, other));
  };
  const { during } = await runOutage(t, { begin, afterEnd, best: other, fallback: own });
  assert.ok(during.TCP!.lastLostMs < 20_000);
  assert.equal(await only.ipOf(HELLO), ip);
});

if (other.facts.nodes.length > 1) {
  test("with only probes, traffic avoids a lost node before Kubernetes has detected the loss", async (t) => {
    await clients.prefer(other, { probe: {} });
    await sleep(10_000); // The endpoints must answer probes before the outage.
    const begin = () => unplug(other.facts.nodes.slice(1));
    const { during } = await runOutage(t, { begin, best: other, fallback: other, withinMs: 40_000 });
    assert.ok(during.TCP!.lastLostMs < 30_000);
    await clients.prefer(other);
  });
}

test("no request is lost while the API servers and the only exporter's daemon are stopped", async (t) => {
  await clients.leaveOnlyRemotePods();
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
    await clients.scene.within(60_000, `the API server of ${cluster.id}`, () =>
      cluster.api.find(`/api/v1/namespaces/${clients.scene.namespace}`),
    );
});
