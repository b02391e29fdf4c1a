/** Holds the table of resolvers in deploy/manual/reference/dns.md against the real ones, behind CoreDNS with the shipped block. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { HELLO, headlessService, REQUEST } from "../support/hello.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { buildClients } from "./resolver-clients.ts";

const { clusters } = openClusters();
const [own, other] = [clusters[0]!, clusters[1]!];
const CONNECTIONS = 1_000;
/** Four standard deviations of a share of 1,000 random choices. */
const TOLERANCE = 0.065;
const JAVA_CACHE_MS = 30_000;
const missing = ["gcc", "musl-gcc", "go", "javac"].filter((name) => spawnSync("which", [name]).status !== 0);

test("connections to a headless name are spread as the policy says, within the limits of each resolver", {
  skip: missing.length > 0 && `needs ${missing.join(", ")}`,
}, async (t) => {
  const clients = await buildClients(own.facts.folder);
  await using scene = await Scene.open([own, other]);
  const [ownPod] = await scene.deploy(own, { service: headlessService() });
  await scene.deploy(other, { service: headlessService(), replicas: 3 });
  for (const cluster of [own, other]) await scene.export(cluster);

  const reachedPods = async (command: string): Promise<readonly string[]> => {
    const pods = (await own.exec(scene.namespace, REQUEST, command)).match(/(?<=pod ip )\S+/g) ?? [];
    assert.equal(pods.length, CONNECTIONS, command);
    return pods;
  };
  const args = `${scene.name} ${CONNECTIONS}`;
  // The name has only IPv4 addresses, and a pod's interface has no subnet: no resolver sorts the addresses.
  const commands = {
    Go: `${clients.go} ${args}`,
    glibc: `${clients.glibc} ${args}`,
    musl: `${clients.musl} ${args}`,
    "Java without its cache": `${clients.java} ${args} 0`,
  };
  const expectShare = async (situation: string, addressCount: number, share: number): Promise<void> => {
    await scene.lookedUp(own, "A", ({ addresses }) => addresses.length === addressCount);
    for (const [resolver, command] of Object.entries(commands)) {
      const found = (await reachedPods(command)).filter((pod) => pod === ownPod).length / CONNECTIONS;
      const report = `${situation}, ${resolver}: the own pod should get ${share}, and gets ${found}`;
      t.diagnostic(report);
      assert.ok(Math.abs(found - share) <= (share === 0 ? 0 : TOLERANCE), report);
    }
    const startMs = performance.now();
    const pods = new Set(await reachedPods(`${clients.java} ${args}`));
    assert.ok(pods.size <= 1 + (performance.now() - startMs) / JAVA_CACHE_MS, "Java keeps one address");
    assert.ok(share > 0 || !pods.has(ownPod!), "Java's address is one of the answer");
  };
  const policy = scene.path("failoverpolicies", HELLO);
  const expectReported = (pattern: RegExp) =>
    scene.within(20_000, `the policy to report ${pattern}`, async () => {
      assert.match(await own.kubectl.ok(`-n ${scene.namespace} get failoverpolicy ${HELLO}`), pattern);
      return true;
    });

  await expectShare("no policy", 4, 0.25);

  const spec = {
    targetRef: { name: HELLO },
    dns: { headless: "Nearest" },
    tiers: [{ type: "Clusters", clusters: [other.id] }],
  };
  const object = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { name: HELLO },
    spec,
  };
  await own.create(scene.path("failoverpolicies"), object);
  await expectReported(new RegExp(other.id));
  await expectShare("the other cluster first", 3, 0);

  // With one of three endpoints ready, the own cluster spills about half of its traffic.
  const unready = [1, 2].map((host) => ({
    addresses: [ownPod!.replace(/\d+\.\d+$/, `250.${host}`)],
    conditions: { ready: false },
  }));
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { name: "unready", labels: { "kubernetes.io/service-name": HELLO } },
    addressType: "IPv4",
    ports: [{ name: "tcp", port: 42 }],
    endpoints: unready,
  };
  await own.create(scene.path("endpointslices"), slice);
  await own.api.merge(policy, { spec: { tiers: [{ type: "OwnCluster" }] } });
  await expectReported(/own cluster 50 %/);
  await expectShare("a spill", 2, 0.5);
});
