/** Tests the names in `cluster.local` of attached Services with a mode, as the cluster's CoreDNS answers them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { familyOf } from "../harness/topology.ts";
import { HELLO, headlessService, helloService, REQUEST } from "../support/hello.ts";
import type { Service } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, type TestCluster } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const [first, last] = [clusters[0]!, clusters.at(-1)!];
const NEEDS_ORDINALS = needsKubernetes("1.27");

function attached(service: Service, name: string, mode: string): Service {
  const annotations = { "causeway.dev/attach": name, "causeway.dev/attach-mode": mode };
  return {
    ...service,
    metadata: { name, annotations },
    spec: { ...service.spec, publishNotReadyAddresses: true },
  };
}

/** Runs `hello-1` as the only pod of the last cluster. @returns its addresses */
async function startSecondPod(scene: Scene): Promise<readonly string[]> {
  await last.api.merge(scene.path("statefulsets", HELLO), { spec: { ordinals: { start: 1 } } });
  return scene.scale(last, 1, "StatefulSet");
}

async function expectAddresses(scene: Scene, name: string, addresses: readonly string[]): Promise<void> {
  const wanted = addresses.filter((address) => familyOf(address) === "IPv4").toSorted();
  const host = `${name}.${scene.namespace}.svc.cluster.local.`;
  for (const cluster of [first, last])
    await scene.lookedUp(cluster, "A", (found) => found.addresses.toSorted().join() === wanted.join(), host);
}

async function listAttachmentProblems(scene: Scene, cluster: TestCluster): Promise<readonly unknown[]> {
  const { problems } = await cluster.status();
  return problems.filter(({ object }) => object.startsWith(`Service ${scene.namespace}/`));
}

test("a pod of a StatefulSet keeps its name when it moves to another cluster", NEEDS_ORDINALS, async () => {
  await using scene = await Scene.open([first, last]);
  const deployed = {
    service: attached(headlessService(), HELLO, "all-pods"),
    workload: "StatefulSet",
  } as const;
  const before = await scene.deploy(first, { ...deployed, replicas: 2 });
  await scene.deploy(last, { ...deployed, replicas: 0 });
  for (const cluster of [first, last]) await scene.export(cluster);
  await expectAddresses(scene, HELLO, before);

  const staying = await scene.scale(first, 1, "StatefulSet");
  const moved = await startSecondPod(scene);
  await expectAddresses(scene, `hello-0.${HELLO}`, staying);
  await expectAddresses(scene, `hello-1.${HELLO}`, moved);
  await expectAddresses(scene, HELLO, [...staying, ...moved]);
  await scene.connected(first, moved[0]!, `hello-1.${HELLO}`);
  const zone = `${HELLO}.${scene.namespace}.svc.cluster.local.`;
  const { services } = await scene.lookUp(first, "SRV", `_tcp._tcp.${zone}`);
  assert.deepEqual(
    new Set(services.map(({ target }) => target)),
    new Set([`hello-0.${zone}`, `hello-1.${zone}`]),
  );
  // These clusters forward reverse ranges, which costs the moved pod its reverse name in cluster.local. So `check` warns of them.
  const reverseNames = await first.exec(scene.namespace, REQUEST, `dig +short -x ${moved[0]}`);
  assert.equal(reverseNames.trim(), `hello-1.${last.id}.${scene.name}`);

  for (const cluster of [first, last]) {
    await scene.slices(cluster, first, 1); // Nothing is exported again.
    await scene.slices(cluster, last, 1);
  }
  await scene.unexport(last);
  await scene.lookedUp(first, "A", ({ isUnknown }) => isUnknown, `hello-1.${zone}`);
});

test(
  "a Service for each pod, copied into every cluster, leads to its pod wherever that runs",
  NEEDS_ORDINALS,
  async () => {
    await using scene = await Scene.open([first, last]);
    const addresses = [await scene.deploy(first, { workload: "StatefulSet" })];
    await scene.deploy(last, { workload: "StatefulSet", replicas: 0 });
    addresses.push(await startSecondPod(scene));
    // MongoDB's operator always sets publishNotReadyAddresses. Both kinds of Service must work with it.
    const services = Object.entries({ headless: headlessService, svc: helloService }).flatMap(
      ([suffix, create]) =>
        addresses.map(([address], ordinal) => {
          const name = `hello-${ordinal}-${suffix}`;
          const selector = { "statefulset.kubernetes.io/pod-name": `hello-${ordinal}` };
          return { name, address: address!, object: attached(create({ selector }), name, "local-first") };
        }),
    );
    for (const cluster of [first, last])
      for (const { name, object } of services) {
        await cluster.create(scene.path("services"), object);
        await cluster.export(scene.namespace, name);
      }
    for (const cluster of [first, last]) {
      for (const { name, address } of services) {
        await scene.connected(cluster, address, name);
        const answers = await scene.answers(cluster, 3, name);
        assert.deepEqual(
          answers.map(({ pod }) => pod.split(",")[0]),
          Array(3).fill(address),
          `${name} in ${cluster.id}`,
        );
      }
      await scene.within(60_000, `the problems in ${cluster.id} to end`, async () => {
        assert.deepEqual(await listAttachmentProblems(scene, cluster), []);
        return true;
      });
    }
  },
);
