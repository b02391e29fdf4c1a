/** Calico's CRD changes the slices even where kube-proxy implements the Services. That must not harm UDP clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { HELLO, helloService } from "../support/hello.ts";
import { unplug } from "../support/packets.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { isOf, Traffic } from "../support/traffic.ts";
import { waitFor } from "../wait.ts";

const { clusters } = openClusters();
/** The clients run in `own`, and prefer `other`. */
const [other, own] = [clusters[0]!, clusters.at(-1)!];

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const CALICO_CRD = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "felixconfigurations.crd.projectcalico.org" },
  spec: {
    group: "crd.projectcalico.org",
    scope: "Cluster",
    names: { plural: "felixconfigurations", kind: "FelixConfiguration" },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};
const WAIT = { timeoutMs: 90_000 };
const STEADY_MS = 1_500;
/** kube-proxy applies a change within its `minSyncPeriod` of 1 s. */
const SYNC_MS = 2_000;
/** Datagrams that can be lost by chance, because an old entry of connection tracking has their port. */
const STRAY_DATAGRAMS = 3;

/** Waits until only this cluster has answered the clients for some time. */
async function answeredBy(cluster: TestCluster, traffic: Traffic, targets = traffic.targets): Promise<void> {
  const isSteady = (target: string) => {
    const pods = traffic.podsSince(Date.now() - STEADY_MS, target);
    return pods.length >= 10 && pods.every((pod) => pod !== undefined && isOf(cluster, pod));
  };
  await waitFor(`answers from ${cluster.id}`, async () => targets.every(isSteady) || undefined, WAIT);
}

/** Waits until the slices of the preferred cluster are idle. @returns the protocols of their ports */
function protocolsWhenIdle({ namespace }: Scene): Promise<readonly (string | undefined)[]> {
  const read = async () => {
    const slices = await own.importedSlices(namespace, HELLO, other.id);
    if (slices.some(({ endpoints }) => endpoints?.some(({ conditions }) => conditions?.serving)))
      return undefined;
    return [...new Set(slices.flatMap(({ ports }) => ports ?? []).map(({ protocol }) => protocol))];
  };
  return waitFor("idle slices", read, WAIT);
}

async function drain(): Promise<AsyncDisposable> {
  const set = async (value: string) => {
    await own.kubectl.ok(`patch csm ${other.id} --type merge -p {"spec":{"drain":${value}}}`);
  };
  await set("{}");
  return { [Symbol.asyncDispose]: () => set("null") };
}

/** @returns the lost datagrams of each phase and client */
async function measureLosses(
  scene: Scene,
  ip: string,
  idleProtocols: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const losses = new Map<string, number>();
  const outages = { drain, failover: () => unplug(other.facts.nodes) };
  for (const [name, begin] of Object.entries(outages)) {
    // An open socket stays on the reserve after a failback, so each outage gets a new one.
    using traffic = new Traffic(own, { "new sockets": `udp=${ip}`, "an open socket": `flow=${ip}` });
    const record = (phase: string, sinceMs: number) => {
      for (const target of traffic.targets)
        losses.set(`${phase}, ${target}`, traffic.stats(target, sinceMs).lost);
    };
    await answeredBy(other, traffic);
    const beganMs = Date.now();
    {
      await using _outage = await begin();
      assert.deepEqual(await protocolsWhenIdle(scene), idleProtocols);
      // The time to detect a failure varies by seconds, and does not depend on the slices.
      const sinceMs = name === "failover" ? Date.now() + SYNC_MS : beganMs;
      await sleep(SYNC_MS + STEADY_MS);
      await answeredBy(own, traffic);
      record(name, sinceMs);
    }
    const endedMs = Date.now();
    await answeredBy(other, traffic, ["new sockets"]);
    record(`failback after the ${name}`, endedMs);
  }
  return losses;
}

test("with Calico's CRD, idle slices have no UDP port, and clients of kube-proxy lose no more datagrams", async (t) => {
  await using scene = await Scene.open(clusters);
  const service = helloService({ sessionAffinity: "None", sessionAffinityConfig: null });
  const policy = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: HELLO },
    spec: {
      targetRef: { name: HELLO },
      tiers: [{ type: "Clusters", clusters: [other.id] }],
      mode: "ActivePassive",
    },
  };
  await own.create(scene.path("failoverpolicies"), policy);
  for (const cluster of [other, own]) await scene.deploy(cluster, { service, replicas: 2 });
  await other.export(scene.namespace, HELLO);
  const readIp = async () => (await own.serviceImport(scene.namespace, HELLO))?.spec.ips?.[0];
  const ip = await waitFor("the ClusterSet IP", readIp, WAIT);
  await own.export(scene.namespace, HELLO);

  const control = await measureLosses(scene, ip, ["TCP", "UDP"]);
  await own.create(CRDS, CALICO_CRD);
  t.after(() => own.api.delete(`${CRDS}/${CALICO_CRD.metadata.name}`));
  for (const [phase, lost] of await measureLosses(scene, ip, ["TCP"])) {
    const result = `${phase}: ${lost} lost, and ${control.get(phase)} without the CRD`;
    t.diagnostic(result);
    assert.ok(lost <= control.get(phase)! + STRAY_DATAGRAMS, result);
  }
});
