/**
 * Tests the daemon with CRDs that differ from its own (KEP-1645, "Version Skew Strategy"). Other software may have installed
 * older versions without newer fields, or a future version with an additional field. CRDs may also be missing.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { afterEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { writes } from "../support/audit.ts";
import { HELLO, helloService } from "../support/hello.ts";
import type { ServiceImport } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters } from "../support/test-cluster.ts";
import { hasKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const [exporter, importer] = [clusters[0]!, clusters.at(-1)!];

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const IMPORTS = "serviceimports.multicluster.x-k8s.io";
const EXPORTS = "serviceexports.multicluster.x-k8s.io";
const MEMBERS = "clustersetmembers.causeway.dev";

/** A CRD of this release, with the fields that the tests change. */
interface Definition {
  readonly metadata: { readonly name: string };
  readonly spec: { versions: Version[] };
}
interface Version {
  readonly name: string;
  storage: boolean;
  readonly schema: { readonly openAPIV3Schema: { readonly properties: Record<"spec" | "status", Schema> } };
}
interface Schema {
  readonly properties: Record<string, object>;
}

function definitionOf(name: string): Definition {
  const [plural, ...group] = name.split(".");
  const file = new URL(`../../../deploy/crds/${group.join(".")}_${plural}.yaml`, import.meta.url);
  return parse(readFileSync(fileURLToPath(file), "utf8")) as Definition;
}

/** Names of changed CRDs, which are restored after each test. */
const changed = new Set<string>();

/** Replaces a CRD, which deletes its objects. */
async function define(name: string, change: (definition: Definition) => void = () => {}): Promise<void> {
  changed.add(name);
  const definition = definitionOf(name);
  change(definition);
  await importer.api.delete(`${CRDS}/${name}`);
  await importer.kubectl.ok(`wait --for=delete crd/${name} --timeout=30s`);
  await importer.kubectl.ok("create -f -", [], { input: JSON.stringify(definition) });
  await importer.kubectl.ok(`wait --for=condition=Established crd/${name} --timeout=30s`);
}

afterEach(async () => {
  for (const name of changed) await define(name);
  changed.clear();
});

/** API path of a resource in version v1alpha1, in the namespace of a scene. */
function oldPath(scene: Scene, resource: "serviceimports" | "serviceexports"): string {
  return `/apis/multicluster.x-k8s.io/v1alpha1/namespaces/${scene.namespace}/${resource}`;
}

/** Keeps only v1alpha1, with the fields of its first release. */
function toFirstRelease({ spec }: Definition): void {
  spec.versions = spec.versions.filter(({ name }) => name === "v1alpha1");
  for (const version of spec.versions) {
    version.storage = true;
    const { properties } = version.schema.openAPIV3Schema.properties.spec;
    for (const field of ["ipFamilies", "internalTrafficPolicy", "trafficDistribution", "exportedLabels"])
      delete properties[field];
  }
}

test("the daemon supports the first v1alpha1 CRDs, and does not rewrite objects because of missing fields", async () => {
  await using scene = await Scene.open(clusters);
  await define(IMPORTS, toFirstRelease);
  await define(EXPORTS, toFirstRelease);
  const service = helloService({ trafficDistribution: "PreferClose" });
  const [address] = await scene.deploy(exporter, { service });
  await scene.export(exporter);
  const imported = await scene.within(30_000, "the import", async () => {
    const found = await importer.api.find<ServiceImport>(`${oldPath(scene, "serviceimports")}/${HELLO}`);
    return (found?.spec.ips?.length ?? 0) > 0 ? found : undefined;
  });
  assert.equal(imported.spec.trafficDistribution, undefined);
  if (hasKubernetes("1.31"))
    assert.equal((await scene.derived(importer))?.spec.trafficDistribution, "PreferClose");
  await scene.connected(importer, `pod ip ${address}`, scene.name);
  const sinceMs = Date.now();
  await scene.stays(3_000, "nothing is written again", async () =>
    writes(importer, sinceMs).every((write) => !write.includes("serviceimports")),
  );
  await scene.deploy(importer, { service });
  await importer.create(oldPath(scene, "serviceexports"), {
    apiVersion: "multicluster.x-k8s.io/v1alpha1",
    kind: "ServiceExport",
    metadata: { name: HELLO },
  });
  await scene.imported(exporter, ({ status }) => status?.clusters?.length === 2);
});

test("endpointSliceObjects is set if the CRD has the field (KEP-1645, Using EndpointSlice objects)", async () => {
  await using scene = await Scene.open(clusters);
  await define(IMPORTS, ({ spec }) => {
    for (const { schema } of spec.versions)
      schema.openAPIV3Schema.properties.status.properties.endpointSliceObjects = {
        type: "string",
        enum: ["Present", "Absent"],
      };
  });
  await scene.deploy(exporter);
  await scene.export(exporter);
  await scene.within(30_000, "the status", async () => {
    const { status } = (await scene.importOf(importer)) ?? {};
    return status?.endpointSliceObjects === "Present" || undefined;
  });
});

test("without the ClusterSetMember CRD, a daemon serves DNS, reports the problem, and joins once the CRD exists", async () => {
  await using scene = await Scene.open(clusters);
  await scene.deploy(exporter);
  await scene.export(exporter);
  await scene.ready(importer, "True", "Ready");
  await importer.api.delete(`${CRDS}/${MEMBERS}`);
  await importer.restart("SIGTERM");
  await scene.lookedUp(importer, "A", ({ addresses }) => addresses.length === 1);
  const { problems } = await importer.status();
  assert.ok(problems.some(({ code, object }) => code === "KindAbsent" && object === MEMBERS));
  await define(MEMBERS);
  await scene.deploy(importer);
  await scene.export(importer);
  await scene.imported(exporter, ({ status }) => status?.clusters?.length === 2);
});
