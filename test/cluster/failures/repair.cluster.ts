/** If a user deletes or edits objects of the daemon, it restores them within 5 s, with the same ClusterSet IP. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { reconfigure } from "../situations/reconfigure.ts";
import type { KubeObject } from "../support/api-client.ts";
import { writes } from "../support/audit.ts";
import { HELLO, headlessService, helloService } from "../support/hello.ts";
import { endpointsOf, type Service } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];

const RESTORED_WITHIN_MS = 5_000;
const IMPORT_CRD = "serviceimports.multicluster.x-k8s.io";
const CRD_FILE = fileURLToPath(
  new URL("../../../deploy/crds/multicluster.x-k8s.io_serviceimports.yaml", import.meta.url),
);
/** The only writes of a restarted daemon: it claims an epoch, writes the states of its peers, and renews the Lease. */
const WRITES_OF_A_START = /^(update|create) (clustersetmembers|leases)/;

/** Exports a service, and waits until the importing cluster has all objects for it. */
async function exportHello(scene: Scene) {
  const addresses = await scene.deploy(exporter);
  await scene.export(exporter);
  const imported = await scene.imported(importer, ({ spec }) => (spec.ips?.length ?? 0) > 0);
  const slices = await scene.slices(importer, exporter, 1);
  const derived = await scene.derived(importer);
  return { addresses, ips: imported.spec.ips!, slices, derived: derived!.metadata.name };
}

test("a deleted derived Service is restored with its IP, and forwards packets to the pods", async () => {
  await using scene = await Scene.open(clusters);
  const { ips, derived, addresses } = await exportHello(scene);
  await importer.api.delete(scene.path("services", derived));
  await scene.within(RESTORED_WITHIN_MS, "the derived Service to be restored", async () => {
    const found = await scene.derived(importer);
    return found?.spec.clusterIPs?.join() === ips.join() ? true : undefined;
  });
  await scene.connected(importer, `pod ip ${addresses[0]}`, ips[0]!);
});

test("the ClusterSet IP stays when a tool prunes all Services and ServiceImports", async () => {
  await using scene = await Scene.open(clusters);
  const { ips, addresses } = await exportHello(scene);
  await importer.kubectl.ok(`-n ${scene.namespace} delete services,serviceimports --all --wait=false`);
  await scene.within(RESTORED_WITHIN_MS, "the derived Service to be restored", () => scene.derived(importer));
  assert.deepEqual((await scene.derived(importer))?.spec.clusterIPs, ips);
  await scene.connected(importer, `pod ip ${addresses[0]}`, ips[0]!);
});

test("an edited ServiceImport, derived Service and EndpointSlice are restored", async () => {
  await using scene = await Scene.open(clusters);
  const { derived, slices } = await exportHello(scene);
  const wrongPort = [{ name: "tcp", port: 4_343, protocol: "TCP" }];
  const slice = slices[0]!.metadata.name;
  await importer.api.merge(scene.path("serviceimports", HELLO), { spec: { ports: wrongPort } });
  await importer.api.merge(scene.path("services", derived), { spec: { ports: wrongPort } });
  await importer.api.merge(scene.path("endpointslices", slice), { endpoints: [], ports: wrongPort });
  await scene.within(RESTORED_WITHIN_MS, "all objects to be restored", async () => {
    const imported = await scene.importOf(importer);
    const service = await scene.derived(importer);
    const found = (await importer.importedSlices(scene.namespace, HELLO, exporter.id)).find(
      ({ metadata }) => metadata.name === slice,
    );
    const ports = [imported?.spec.ports, service?.spec.ports, found?.ports];
    const areRight = ports.every((each) => each?.map(({ port }) => port).join() === "42,42");
    return areRight && found?.endpoints?.length === 1 ? true : undefined;
  });
});

test("deleted EndpointSlices are restored", async () => {
  await using scene = await Scene.open(clusters);
  const { slices } = await exportHello(scene);
  for (const { metadata } of slices) await importer.api.delete(scene.path("endpointslices", metadata.name));
  await scene.within(RESTORED_WITHIN_MS, "the slices to be restored", async () => {
    const found = await importer.importedSlices(scene.namespace, HELLO, exporter.id);
    return found.length === slices.length ? true : undefined;
  });
});

test("ClusterSet IPs do not change when the ServiceImport CRD is deleted and created again", async () => {
  await using scene = await Scene.open(clusters);
  const { ips } = await exportHello(scene);
  await importer.kubectl.ok(`delete crd ${IMPORT_CRD}`);
  await sleep(1_000);
  assert.deepEqual((await scene.derived(importer))?.spec.clusterIPs, ips);
  await importer.kubectl.ok("apply --server-side -f -", [], { input: readFileSync(CRD_FILE, "utf8") });
  const found = await scene.imported(importer, ({ spec }) => (spec.ips?.length ?? 0) > 0);
  assert.deepEqual(found.spec.ips, ips);
});

test("copies of an import in another namespace are deleted, and the original stays", async () => {
  await using scene = await Scene.open(clusters);
  await using other = await Scene.open([importer]);
  const { ips, addresses } = await exportHello(scene);
  const kinds = ["services", "serviceimports", "endpointslices"] as const;
  for (const kind of kinds) {
    for (const { metadata, ...rest } of await importer.api.list<Partial<Service> & KubeObject>(
      scene.path(kind),
    )) {
      const { name, labels = {}, annotations = {} } = metadata;
      const spec = rest.spec && { ...rest.spec, clusterIP: undefined, clusterIPs: undefined };
      await importer.create(other.path(kind), { ...rest, metadata: { name, labels, annotations }, spec });
    }
  }
  await other.within(RESTORED_WITHIN_MS, "the copies to be deleted", async () => {
    const left = await Promise.all(kinds.map((kind) => importer.api.list(other.path(kind))));
    return left.flat().length === 0 || undefined;
  });
  await scene.connected(importer, `pod ip ${addresses[0]}`, ips[0]!);
});

test(
  "with generatedMetadata, an import works where a policy requires a label",
  needsKubernetes("1.30"),
  async () => {
    await using scene = await Scene.open(clusters);
    await using _policy = await requireTeamLabel(scene);
    await using _settings = await reconfigure(importer, {
      generatedMetadata: { labels: { team: "platform" } },
    });
    const { ips, addresses } = await exportHello(scene);
    await scene.connected(importer, `pod ip ${addresses[0]}`, ips[0]!);
  },
);

/** Makes the importer refuse each Service, EndpointSlice and ServiceImport in the scene's namespace that lacks the label `team`. */
async function requireTeamLabel(scene: Scene): Promise<AsyncDisposable> {
  const { namespace: name } = scene;
  const group = "/apis/admissionregistration.k8s.io/v1";
  const resources = ["services", "endpointslices", "serviceimports"];
  const matchConstraints = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } },
    resourceRules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE", "UPDATE"], resources }],
  };
  const validations = [{ expression: "'team' in object.metadata.labels" }];
  const specs = Object.entries({
    validatingadmissionpolicies: { matchConstraints, validations },
    validatingadmissionpolicybindings: { policyName: name, validationActions: ["Deny"] },
  });
  const parts = new AsyncDisposableStack();
  for (const [kind, spec] of specs) {
    await importer.create(`${group}/${kind}`, { metadata: { name }, spec });
    parts.defer(() => importer.api.delete(`${group}/${kind}/${name}`));
  }
  await scene.within(20_000, "the policy to be enforced", () =>
    assert
      .rejects(importer.create(`${scene.path("services")}?dryRun=All`, helloService()), /team/)
      .then(() => true),
  );
  return parts;
}

test("a daemon that restarts while its peers run writes only ClusterSetMembers and its Lease", async () => {
  await using scene = await Scene.open(clusters);
  await exportHello(scene);
  await importer.waitForNamespaceCleanup();
  await sleep(2_000); // Wait until the daemon has written everything about the export.
  const sinceMs = Date.now();
  await importer.restart("SIGTERM");
  await sleep(3_000); // Wait for the first reconciliations after the start.
  const unexpected = writes(importer, sinceMs).filter((write) => !WRITES_OF_A_START.test(write));
  assert.deepEqual(unexpected, []);
  await scene.lookedUp(importer, "A", ({ addresses }) => addresses.length === 1);
});

test("a daemon that starts while all peers are stopped deletes nothing (submariner-io/lighthouse#1675, istio/istio#38440)", async () => {
  await using scene = await Scene.open(clusters);
  const addresses = await scene.deploy(exporter, { service: headlessService() });
  await scene.export(exporter);
  await scene.slices(importer, exporter, 1);
  await scene.ready(importer, "True", "Ready"); // The daemon writes this condition last.
  const others = clusters.filter((cluster) => cluster !== importer);
  await importer.waitForNamespaceCleanup();
  const sinceMs = Date.now();
  {
    using away = new DisposableStack();
    for (const cluster of others) away.use(cluster.daemon.stopped());
    await importer.restart("SIGKILL");
    await scene.lookedUp(importer, "A", (lookup) => lookup.addresses.join() === addresses[0]);
    await scene.stays(3_000, "the endpoints stay", async () => {
      const slices = await importer.importedSlices(scene.namespace, HELLO, exporter.id);
      return endpointsOf(slices).length === addresses.length;
    });
  }
  for (const cluster of others) await cluster.waitUntilReady();
  assert.deepEqual(
    writes(importer, sinceMs).filter((write) => /^delete|serviceimports|services /.test(write)),
    [],
  );
});
