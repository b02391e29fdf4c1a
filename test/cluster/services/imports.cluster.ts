/**
 * Tests the ServiceImport of an exported Service in every cluster. Each test covers one test of the public conformance suite
 * (kubernetes-sigs/mcs-api conformance/service_import.go).
 */
import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import { HELLO_PORTS, headlessService, helloService } from "../support/hello.ts";
import type { ServiceImport, ServicePort } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters, isDualStack } = openClusters();
const [first, second] = [clusters[0]!, clusters[1]!];

/** Time for which the conformance suite checks that something does not change. */
const STAYS_MS = 5_000;

function portsOf({ spec }: ServiceImport): readonly ServicePort[] {
  return spec.ports.toSorted((a, b) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1));
}

test("a ServiceImport exists as long as one cluster exports the service", async () => {
  await using scene = await Scene.open(clusters);
  const isThere = async () => (await scene.importOf(first)) !== undefined;
  await scene.deploy(first);
  await scene.export(first);
  await scene.imported(first);
  await scene.deploy(second);
  await scene.exportLater(second);
  await scene.stays(STAYS_MS, "the import stays while both export", isThere);
  await scene.unexport(first);
  await scene.stays(STAYS_MS, "the import stays while the other cluster exports", isThere);
  await scene.unexport(second);
  await scene.notImported();
});

test("a ServiceImport has the exported labels and annotations, and none of the Service's own", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first);
  await scene.export(first, {
    metadata: {
      name: "hello",
      labels: { "dummy-svcexport": "dummy" },
      annotations: { "dummy-svcexport": "dummy" },
    },
    spec: { exportedLabels: { team: "blue" }, exportedAnnotations: { "example.com/about": "greets" } },
  });
  for (const cluster of clusters) {
    const { metadata } = await scene.imported(cluster, (found) => found.metadata.labels?.team === "blue");
    assert.equal(metadata.annotations?.["example.com/about"], "greets");
    for (const key of ["dummy-svc", "dummy-svcexport"]) {
      assert.equal(metadata.labels?.[key], undefined);
      assert.equal(metadata.annotations?.[key], undefined);
    }
  }
});

test("if exported labels and annotations conflict, the older export wins, and both report the conflict", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first);
  await scene.export(first, { metadata: { name: "hello" }, spec: metadataOf("first") });
  await scene.imported(first);
  await scene.deploy(second);
  await scene.exportLater(second, { metadata: { name: "hello" }, spec: metadataOf("second") });
  await scene.condition(first, "Conflict", "True");
  await scene.condition(second, "Conflict", "True");
  const { metadata } = await scene.imported(first);
  assert.equal(metadata.labels?.first, "label");
  assert.equal(metadata.annotations?.first, "annotation");
  assert.equal(metadata.labels?.second, undefined);
  assert.equal(metadata.annotations?.second, undefined);
});

function metadataOf(key: string) {
  return { exportedLabels: { [key]: "label" }, exportedAnnotations: { [key]: "annotation" } };
}

for (const { kind, service, type } of [
  { kind: "ClusterIP", service: helloService(), type: "ClusterSetIP" },
  { kind: "headless", service: headlessService(), type: "Headless" },
]) {
  test(`a ${kind} Service is imported by every cluster with type ${type}, until it is unexported`, async () => {
    await using scene = await Scene.open(clusters);
    await scene.deploy(first, { service });
    await scene.export(first);
    await scene.condition(first, "Valid", "True");
    for (const cluster of clusters) assert.equal((await scene.imported(cluster)).spec.type, type);
    await scene.unexport(first);
    await scene.notImported();
  });
}

test("a ServiceImport has the traffic settings and ports of the exported Service", async () => {
  await using scene = await Scene.open(clusters);
  const ports = [
    ...HELLO_PORTS,
    { name: "web", port: 80, protocol: "TCP", appProtocol: "kubernetes.io/h2c" },
  ];
  const service = helloService({ ports });
  await scene.deploy(first, { service });
  await scene.export(first);
  for (const cluster of clusters) {
    const imported = await scene.imported(cluster);
    assert.equal(imported.spec.sessionAffinity, "ClientIP");
    assert.deepEqual(imported.spec.sessionAffinityConfig, { clientIP: { timeoutSeconds: 10 } });
    assert.equal(imported.spec.internalTrafficPolicy, "Cluster");
    assert.deepEqual(portsOf(imported), ports);
  }
});

test(
  "a ServiceImport has the trafficDistribution of the exported Service",
  needsKubernetes("1.31"),
  async () => {
    await using scene = await Scene.open(clusters);
    await scene.deploy(first, { service: helloService({ trafficDistribution: "PreferClose" }) });
    await scene.export(first);
    for (const cluster of clusters)
      assert.equal((await scene.imported(cluster)).spec.trafficDistribution, "PreferClose");
  },
);

test("a ClusterSetIP import gets the IPs of all its families at the same time", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first);
  await scene.export(first);
  for (const cluster of clusters) {
    const { spec } = await scene.imported(cluster, (found) => (found.spec.ips?.length ?? 0) > 0);
    const families = spec.ips!.map((ip) => `IPv${isIP(ip)}`);
    assert.deepEqual(families, spec.ipFamilies);
    assert.deepEqual(families, isDualStack ? ["IPv4", "IPv6"] : ["IPv4"]);
  }
});

test("a Headless import never has an IP", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first, { service: headlessService(), replicas: 2 });
  await scene.export(first);
  await scene.imported(first);
  await scene.stays(STAYS_MS, "the import stays without IPs", async () => {
    const found = await scene.importOf(first);
    return found !== undefined && (found.spec.ips?.length ?? 0) === 0;
  });
});

test("an ExternalName Service makes the export invalid, and is not imported", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first, { service: externalNameService() });
  await scene.export(first);
  await scene.condition(first, "Valid", "False");
  await scene.stays(STAYS_MS, "nothing is imported", async () => {
    const found = await Promise.all(clusters.map((cluster) => scene.importOf(cluster)));
    return found.every((each) => each === undefined);
  });
});

function externalNameService() {
  const service = helloService();
  return { ...service, spec: { type: "ExternalName", externalName: "example.com" } };
}

test("compatible ports of two exports are merged, and both exports report the difference", async () => {
  await using scene = await Scene.open(clusters);
  const others = [
    { name: "tcp", port: 42, protocol: "TCP" },
    { name: "stcp", port: 142, protocol: "SCTP" },
  ];
  await exportFromBoth(scene, others);
  for (const cluster of clusters) {
    await scene.imported(cluster, (found) => {
      const names = portsOf(found).map(({ name, port, protocol }) => `${name} ${port}/${protocol}`);
      return names.join() === "stcp 142/SCTP,tcp 42/TCP,udp 42/UDP";
    });
  }
});

test("if the ports of two exports conflict, the older export wins, and both report the conflict", async () => {
  await using scene = await Scene.open(clusters);
  await exportFromBoth(scene, [{ name: "tcp", port: 43, protocol: "TCP" }]);
  for (const cluster of clusters) {
    assert.deepEqual(portsOf(await scene.imported(cluster)), HELLO_PORTS);
  }
});

/** Exports from the first cluster, then with other ports from the second, and waits until both report a conflict. */
async function exportFromBoth(scene: Scene, ports: readonly ServicePort[]): Promise<void> {
  await scene.deploy(first);
  await scene.export(first);
  await scene.imported(first);
  await scene.deploy(second, { service: helloService({ ports }) });
  await scene.exportLater(second);
  await scene.condition(first, "Conflict", "True");
  await scene.condition(second, "Conflict", "True");
}

test("if only one of two exports is headless, the older export decides the type, and both report the conflict", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(first);
  await scene.export(first);
  await scene.imported(first);
  await scene.deploy(second, { service: headlessService() });
  await scene.exportLater(second);
  await scene.condition(first, "Conflict", "True");
  await scene.condition(second, "Conflict", "True");
  for (const cluster of clusters) assert.equal((await scene.imported(cluster)).spec.type, "ClusterSetIP");
});
