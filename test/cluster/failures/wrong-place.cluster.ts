/** Connections must reach the endpoints that `/explain` calls chosen: all of them, and no others. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { familyOf } from "../harness/topology.ts";
import { HELLO, HELLO_PORTS, helloService } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";

const { clusters, isDualStack } = openClusters();
/** The clients run in `own`. */
const [other, own] = [clusters[0]!, clusters.at(-1)!];
const PLAIN = { sessionAffinity: "None", sessionAffinityConfig: null };
const WITHIN_MS = 60_000;

async function preferOwn(scene: Scene): Promise<void> {
  await own.create(scene.path("failoverpolicies"), {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: HELLO },
    spec: { targetRef: { name: HELLO } },
  });
  await scene.within(WITHIN_MS, "the policy to be applied to the derived Service", async () => {
    const { labels = {}, annotations = {} } = (await scene.derived(own))?.metadata ?? {};
    return (
      labels["causeway.dev/own-endpoints"] === "kubernetes" ||
      "causeway.dev/no-selector" in annotations ||
      undefined
    );
  });
}

/** Starts a pod that the Service does not select. @returns its first address */
async function startOtherPod(scene: Scene, cluster: TestCluster): Promise<string> {
  await cluster.create(scene.path("pods"), {
    metadata: { name: "other", labels: { app: "other" } },
    spec: { containers: [{ name: HELLO, image: HELLO }] },
  });
  return scene.within(WITHIN_MS, "the address of the other pod", async () => {
    const [pod] = await cluster.pods(scene.namespace, "app=other");
    return pod?.status?.podIPs?.[0]?.ip;
  });
}

async function listByHand(scene: Scene, cluster: TestCluster, address: string): Promise<void> {
  await cluster.create(scene.path("endpointslices"), {
    metadata: { name: "by-hand", labels: { "kubernetes.io/service-name": HELLO } },
    addressType: familyOf(address),
    ports: HELLO_PORTS,
    endpoints: [{ addresses: [address] }],
  });
}

/** Waits until 20 successive connections are all answered by one of these pods. */
async function allAnsweredBy(scene: Scene, pods: readonly string[], flags = ""): Promise<void> {
  await scene.within(WITHIN_MS, `20 answers from ${pods.join(", ")}`, async () => {
    const answers = await scene.answers(own, 20, scene.name, 42, flags);
    if (answers.length === 20 && answers.every(({ at }) => pods.includes(at))) return true;
    throw new Error(`the answers came from ${answers.map(({ at }) => at).join(", ")}`);
  });
}

test("an activator beside the pods gets the connections while a policy prefers the own cluster", async () => {
  await using scene = await Scene.open([own]);
  const pods = await scene.deploy(own, {
    service: helloService({ ...PLAIN, ipFamilyPolicy: "SingleStack" }),
  });
  await scene.export(own);
  await preferOwn(scene);
  await allAnsweredBy(scene, pods);
  const activator = await startOtherPod(scene, own);
  await listByHand(scene, own, activator);
  await scene.scale(own, 0);
  await scene.connected(own, `pod ip ${activator}`, scene.name);
  await allAnsweredBy(scene, [activator]);
});

test("pods get no connections over an IP family that their cluster does not export", {
  skip: !isDualStack && "needs two IP families",
}, async () => {
  await using scene = await Scene.open([other, own]);
  const remote = await scene.deploy(other, { service: helloService(PLAIN) });
  await scene.export(other);
  await scene.imported(own, ({ spec }) => spec.ips?.length === 2);
  const service = helloService({ ...PLAIN, ipFamilyPolicy: "SingleStack", ipFamilies: ["IPv4"] });
  const local = await scene.deploy(own, { service });
  await scene.exportLater(own);
  await preferOwn(scene);
  await allAnsweredBy(scene, local, "-4");
  await allAnsweredBy(scene, remote, "-6");
});

test("an endpoint of another cluster at the address of a local pod is left out and reported", async () => {
  await using scene = await Scene.open([other, own]);
  const unrelated = await startOtherPod(scene, own);
  // A selected pod proves that the Nodes' ranges are in use. These clusters run CoreDNS and the daemon outside of pods.
  await own.create(scene.path("services"), {
    ...helloService({ selector: { app: "other" } }),
    metadata: { name: "other" },
  });
  const remote = await scene.deploy(other, {
    service: helloService({ ...PLAIN, ipFamilyPolicy: "SingleStack" }),
  });
  await listByHand(scene, other, unrelated);
  await scene.export(other);
  await scene.connected(own, `pod ip ${remote[0]}`, scene.name);
  await allAnsweredBy(scene, remote);
  const problem = (await own.status()).problems.find(({ code }) => code === "PodRangesOverlap");
  assert.equal(problem?.object, other.id);
  assert.ok(problem.message.includes(unrelated) && problem.message.includes("--network"), problem.message);
  await other.api.delete(scene.path("endpointslices", "by-hand"));
  await scene.within(WITHIN_MS, "the problem to end", async () => {
    return (await own.status()).problems.every(({ code }) => code !== "PodRangesOverlap") || undefined;
  });
});
