/** Karmada is not run. Its control plane is an embedded API server, and this test copies the objects to the real members. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LAST_APPLIED } from "../../../src/embedded-kubernetes/api/merge/last-applied.ts";
import { fieldOf } from "../../clients/charts/helm.ts";
import { startEmbedded } from "../../clients/cluster.ts";
import { Kubectl } from "../../clients/kubectl.ts";
import { ApiFilter, propagate } from "../../deploy/with/karmada-policies.ts";
import { type Manifest, parseManifests, schemalessCrd } from "../../support/manifests.ts";
import { readFacts } from "../harness/facts.ts";
import { Shell } from "../install/user.ts";
import { openClusters } from "../support/test-cluster.ts";
import { oldMcsCrds } from "./old-mcs-crds.ts";
import { expectResponse, startClient, statusOf, stepsOf, untilPasses } from "./pages.ts";

const POLICY_VERSION = "policy.karmada.io/v1alpha1";
const CLUSTER_VERSION = "cluster.karmada.io/v1alpha1";
const TEMPLATE_KINDS =
  "crd,ns,sa,cm,clusterroles,clusterrolebindings,roles,rolebindings,svc,pdb,deploy,serviceexports.v1alpha1.multicluster.x-k8s.io";
const POLICY_KINDS = "clusterpropagationpolicies,propagationpolicies,overridepolicies";

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const shell = new Shell();
const kubeconfig = `${shell.folder}/karmada.kubeconfig`;
const karmada = new Kubectl(readFacts().kubectl, kubeconfig, shell.folder);
const parts = new AsyncDisposableStack();
const delivered = new Map<string, readonly Manifest[]>();
const filters = new Map([east, west].map(({ id }) => [id, new ApiFilter()]));

before(async () => {
  await startEmbedded(kubeconfig, parts);
  await karmada.ok("config rename-context tests karmada");
  await karmada.ok("delete crd --all");
  await send(karmada, "apply", oldMcsCrds());
  await send(karmada, "create", [
    schemalessCrd(POLICY_VERSION, "ClusterPropagationPolicy", "clusterpropagationpolicies", "Cluster"),
    schemalessCrd(POLICY_VERSION, "PropagationPolicy", "propagationpolicies"),
    schemalessCrd(POLICY_VERSION, "OverridePolicy", "overridepolicies"),
    schemalessCrd(CLUSTER_VERSION, "Cluster", "clusters", "Cluster"),
  ]);
  await send(
    karmada,
    "apply",
    [east, west].map(({ id }) => clusterObject(id, [])),
  );
});
after(() => parts.disposeAsync());

async function send(kubectl: Kubectl, verb: string, items: readonly Manifest[]): Promise<void> {
  if (items.length > 0)
    await kubectl.ok(`${verb} -f -`, [], {
      input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    });
}

function clusterObject(name: string, kinds: readonly string[]): Manifest {
  const status = { apiEnablements: [{ resources: kinds.map((kind) => ({ kind })) }] };
  return { apiVersion: CLUSTER_VERSION, kind: "Cluster", metadata: { name }, status };
}

function customKindsOf(objects: readonly Manifest[] = []): readonly string[] {
  return objects.flatMap((object) => (fieldOf(object, "spec.names.kind") as string | undefined) ?? []);
}

/** Runs the commands under headings of the page, and then updates the members. */
async function follow(...headings: readonly string[]): Promise<void> {
  for (const heading of headings)
    await shell.run(`KUBECONFIG=$KUBECONFIG:${kubeconfig}\n${stepsOf("karmada", heading)}`);
  const list = async (kinds: string) =>
    (JSON.parse(await karmada.ok(`get ${kinds} -A -o json`)) as { items: Manifest[] }).items;
  const templates = (await list(TEMPLATE_KINDS)).flatMap(({ metadata }) =>
    parseManifests(metadata.annotations?.[LAST_APPLIED] ?? ""),
  );
  const objects = [...templates, ...(await list(POLICY_KINDS))];
  for (const { id, kubectl } of [east, west]) {
    const { labels } = (JSON.parse(await karmada.ok(`get cluster ${id} -o json`)) as Manifest).metadata;
    const selected = propagate(objects, { name: id, region: "eu" });
    const wanted = filters.get(id)!.apply(selected, customKindsOf(delivered.get(id)), labels);
    const isRemoved = ({ kind, metadata }: Manifest) =>
      !wanted.some((each) => each.kind === kind && each.metadata.name === metadata.name);
    await send(kubectl, "delete", delivered.get(id)?.filter(isRemoved) ?? []);
    await send(kubectl, "apply", wanted);
    delivered.set(id, wanted);
    await send(karmada, "apply", [clusterObject(id, customKindsOf(wanted))]);
  }
}

test("after the commands of the page, a pod reaches the service of the other member, with v1alpha1 CRDs", async () => {
  // The export exists before the members have its CRD, as for a member that joins later.
  await follow("Install", "Export a service");
  await follow();
  assert.equal(await west.kubectl.ok("get serviceexports -A -o name"), "");
  await follow("Join");
  await startClient(east);
  await expectResponse(east, west);
  assert.equal(
    await east.kubectl.ok("-n shop get serviceimport orders -o jsonpath={.apiVersion}"),
    "multicluster.x-k8s.io/v1alpha1",
  );
  await untilPasses("a status without problems", async () => {
    const { self, problems } = await statusOf(shell, east);
    assert.deepEqual([self.cluster, self.region, problems], ["east", "eu", []]);
  });
});

test("a service that is moved keeps its name, its ServiceImports and its ClusterSet IPs", async () => {
  const imports = () =>
    Promise.all(
      [east, west].map(({ kubectl }) =>
        kubectl.ok("-n shop get serviceimport orders -o jsonpath={.metadata.uid}{.spec.ips[0]}"),
      ),
    );
  const first = await imports();
  await follow("Move a service");
  await startClient(west);
  await expectResponse(west, east);
  await expectResponse(east, east);
  assert.deepEqual(await imports(), first);
});

test("causeway status reports a propagated ServiceImport", async () => {
  await send(east.kubectl, "create", [
    {
      apiVersion: "multicluster.x-k8s.io/v1alpha1",
      kind: "ServiceImport",
      metadata: { namespace: "shop", name: "cart" },
      spec: { type: "ClusterSetIP", ports: [{ port: 80 }] },
    },
  ]);
  await untilPasses("the problem", async () => {
    assert.deepEqual(
      (await statusOf(shell, east)).problems.map(({ code }) => code),
      ["OtherController"],
    );
  });
});
