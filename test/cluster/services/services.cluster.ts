/** Tests how an import follows changes of the exported Service (KEP-1645, "Exporting Services" and "Service Types"). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { endpointsOf, type Service } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];

const UNNAMED = [{ port: 42, protocol: "TCP" }];

async function replaceService(scene: Scene, service: Service): Promise<void> {
  await exporter.api.delete(scene.path("services", HELLO));
  await exporter.create(scene.path("services"), service);
}

test("a Service that changes to headless and back gets the same ClusterSet IP, and resolves in each state", async () => {
  await using scene = await Scene.open(clusters);
  const [address] = await scene.deploy(exporter);
  await scene.export(exporter);
  const { ips } = (await scene.imported(importer, ({ spec }) => (spec.ips?.length ?? 0) > 0)).spec;
  await replaceService(scene, headlessService());
  const headless = await scene.imported(importer, ({ spec }) => spec.type === "Headless");
  assert.equal(headless.spec.ips?.length ?? 0, 0);
  await scene.lookedUp(importer, "A", ({ addresses }) => addresses.join() === address);
  await replaceService(scene, helloService());
  await scene.imported(importer, ({ spec }) => spec.ips?.join() === ips!.join());
  await scene.lookedUp(importer, "A", ({ addresses }) => addresses.join() === ips![0]);
  await scene.connected(importer, `pod ip ${address}`, scene.name);
});

test("a Service is not imported while its type is ExternalName", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(exporter);
  await scene.export(exporter);
  await scene.imported(importer);
  const path = scene.path("services", HELLO);
  await exporter.api.merge(path, {
    spec: {
      type: "ExternalName",
      externalName: "example.com",
      clusterIP: null,
      clusterIPs: null,
      ipFamilies: null,
      ipFamilyPolicy: null,
      internalTrafficPolicy: null,
      sessionAffinity: "None",
      sessionAffinityConfig: null,
    },
  });
  await scene.condition(exporter, "Valid", "False", "InvalidServiceType");
  await scene.notImported();
  await exporter.api.merge(path, { spec: { type: "ClusterIP", externalName: null } });
  await scene.condition(exporter, "Valid", "True");
  await scene.imported(importer, ({ spec }) => (spec.ips?.length ?? 0) > 0);
});

for (const type of ["NodePort", "LoadBalancer"]) {
  test(`a ${type} Service is imported as ClusterSetIP, and keeps its own type`, async () => {
    await using scene = await Scene.open(clusters);
    const [address] = await scene.deploy(exporter, { service: helloService({ type }) });
    const before = await exporter.service(scene.namespace, HELLO);
    await scene.export(exporter);
    const { spec } = await scene.imported(importer);
    assert.equal(spec.type, "ClusterSetIP");
    assert.ok(spec.ports.every((port) => !("nodePort" in port)));
    await scene.connected(importer, `pod ip ${address}`, scene.name);
    assert.deepEqual(await exporter.service(scene.namespace, HELLO), before);
  });
}

test("the ports and policies of an import follow changes of the exported Service", async (t) => {
  await using scene = await Scene.open(clusters);
  const [address] = await scene.deploy(exporter);
  await scene.export(exporter);
  await scene.connected(importer, `pod ip ${address}`, scene.name);
  const ports = [{ name: "other", port: 4242, targetPort: 42, protocol: "TCP" }];
  await exporter.api.merge(scene.path("services", HELLO), {
    spec: { ports, sessionAffinity: "None", sessionAffinityConfig: null },
  });
  const { spec } = await scene.imported(importer, (found) => found.spec.sessionAffinity === "None");
  assert.deepEqual(spec.ports, [{ name: "other", port: 4242, protocol: "TCP" }]);
  await scene.connected(importer, `pod ip ${address}`, scene.name, 4242);
  assert.doesNotMatch(await scene.connect(importer, scene.name), /pod ip/);
  await t.test("trafficDistribution", needsKubernetes("1.31"), async () => {
    await exporter.api.merge(scene.path("services", HELLO), { spec: { trafficDistribution: "PreferClose" } });
    await scene.imported(importer, (found) => found.spec.trafficDistribution === "PreferClose");
  });
});

test(
  "with trafficDistribution, every ready endpoint has hints for zones of the importing cluster",
  needsKubernetes("1.31"),
  async () => {
    await using scene = await Scene.open(clusters);
    const service = helloService({ trafficDistribution: "PreferClose", ipFamilyPolicy: "SingleStack" });
    await scene.deploy(exporter, { service, replicas: 2 });
    await scene.export(exporter);
    for (const cluster of [exporter, importer]) {
      const slices = await scene.slices(cluster, exporter, 2);
      const hints = endpointsOf(slices).map(
        (endpoint) => endpoint.hints?.forZones?.map(({ name }) => name) ?? [],
      );
      assert.ok(hints.every((zones) => zones.length > 0) || hints.every((zones) => zones.length === 0));
      const zones = new Set(cluster.facts.nodes.map(({ zone }) => zone));
      assert.deepEqual(new Set(hints.flat()), zones);
    }
  },
);

test("an unnamed port is imported unchanged, and has no SRV record (KEP-1645, DNS)", async () => {
  await using scene = await Scene.open(clusters);
  const [address] = await scene.deploy(exporter, { service: helloService({ ports: UNNAMED }) });
  await scene.export(exporter);
  const { spec } = await scene.imported(importer);
  assert.deepEqual(spec.ports, UNNAMED);
  await scene.connected(importer, `pod ip ${address}`, scene.name);
  const { services } = await scene.lookUp(importer, "SRV", `_tcp._tcp.${scene.name}`);
  assert.deepEqual(services, []);
});

test("a younger export with named ports is reached at the unnamed port of the older export", async () => {
  await using scene = await Scene.open(clusters);
  const unbound = { sessionAffinity: "None", sessionAffinityConfig: null };
  await scene.deploy(exporter, { service: helloService({ ...unbound, ports: UNNAMED }) });
  await scene.export(exporter);
  const ports = [
    { name: "tcp", port: 42, protocol: "TCP" },
    { name: "more", port: 4242, targetPort: 42, protocol: "TCP" },
  ];
  const [younger] = await scene.deploy(importer, { service: helloService({ ...unbound, ports }) });
  await scene.exportLater(importer);
  for (const cluster of [exporter, importer]) {
    const { message } = await scene.condition(cluster, "Conflict", "True", "PortConflict");
    assert.match(message, /more:4242\/TCP of ".*" is left out/);
    assert.deepEqual((await scene.imported(cluster)).spec.ports, UNNAMED);
    await scene.connected(cluster, `pod ip ${younger}`, scene.name);
  }
});
