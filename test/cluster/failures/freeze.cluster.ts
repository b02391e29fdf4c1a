/** Run it with `--clusters 3` to let the peers fall silent and return one by one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { KubeObject } from "../support/api-client.ts";
import { HELLO, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";
import { assertNoneLost, Clients, printLosses } from "./clients.ts";

const { clusters } = openClusters();
const [preferred, own] = [clusters[0]!, clusters.at(-1)!];
/** The same pods under `PreferLocal`, which shows that the isolation would have moved the traffic. */
const CONTROL = "control";
const MIN_ISOLATION_MS = 22_000;
const PATIENCE = { timeoutMs: 120_000 };

async function startTraffic(scene: Scene): Promise<Traffic> {
  const service = helloService({ sessionAffinity: "None", sessionAffinityConfig: null });
  for (const cluster of [preferred, own]) {
    await scene.deploy(cluster, { service, replicas: 2 });
    await cluster.create(scene.path("services"), { ...service, metadata: { name: CONTROL } });
    for (const name of [HELLO, CONTROL]) await cluster.export(scene.namespace, name);
  }
  const targets: Record<string, string> = {};
  for (const [name, onIsolation] of [
    [HELLO, "Freeze"],
    [CONTROL, "PreferLocal"],
  ] as const) {
    const tiers = [{ type: "Clusters", clusters: [preferred.id] }];
    await own.create<KubeObject & { readonly spec: object }>(scene.path("failoverpolicies"), {
      apiVersion: "causeway.dev/v1alpha1",
      kind: "FailoverPolicy",
      metadata: { name },
      spec: { targetRef: { name }, tiers, mode: "ActivePassive", onIsolation },
    });
    const readIp = async () => (await own.serviceImport(scene.namespace, name))?.spec.ips?.[0];
    targets[name] = `tcp=${await waitFor(`the ClusterSet IP of ${name}`, readIp, PATIENCE)}`;
  }
  return new Traffic(own, targets);
}

async function answeredBy(traffic: Traffic, target: string, cluster: TestCluster): Promise<void> {
  const isSteady = async () => {
    const pods = traffic.podsSince(Date.now() - 5_000, target).slice(0, -1);
    return (pods.length >= 10 && pods.every((pod) => pod !== undefined && isOf(cluster, pod))) || undefined;
  };
  await waitFor(`all answers of ${target} to be from ${cluster.id}`, isSteady, PATIENCE);
}

test("a cluster that loses all peers loses no request to its own pods, and with Freeze gives them none", async (t) => {
  await using scene = await Scene.open(clusters);
  using traffic = await startTraffic(scene);
  await using local = await Clients.open(clusters);
  for (const target of [HELLO, CONTROL]) await answeredBy(traffic, target, preferred);
  const startMs = Date.now();
  {
    await using cuts = new AsyncDisposableStack();
    const peers = clusters.filter((each) => each !== own);
    for (const cut of await Promise.all(peers.map(({ facts }) => unplug(facts.nodes)))) {
      cuts.defer(() => sleep(5_000)); // The preferred cluster returns last.
      cuts.use(cut);
    }
    await answeredBy(traffic, CONTROL, own);
    await sleep(Math.max(15_000, startMs + MIN_ISOLATION_MS - Date.now()));
    await local.answeredBy(own);
    const during = local.statsOf(startMs, own);
    printLosses(t, "clients that prefer their own cluster", during);
    assertNoneLost(during);
  }
  await local.answeredBy(own);
  for (const target of [HELLO, CONTROL]) await answeredBy(traffic, target, preferred);
  await sleep(20_000); // Freeze ends in this time.
  const [frozen, control] = [HELLO, CONTROL].map((target) => traffic.stats(target, startMs, preferred));
  t.diagnostic(
    `local pods answered ${frozen!.worse} of ${frozen!.sent}, and ${control!.worse} of ${control!.sent} without Freeze`,
  );
  assert.equal(frozen!.worse, 0);
});
