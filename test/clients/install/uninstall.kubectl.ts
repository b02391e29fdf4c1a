import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { after, test } from "node:test";
import { planInstallation } from "../../../src/cli/install/install-plan.ts";
import {
  MANAGED_BY,
  MANAGED_BY_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
} from "../../../src/model/well-known-labels.ts";
import { CRD_FILES, NAMESPACE, readManifests } from "../../../src/setup/deploy-files.ts";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { startEmptyApi } from "../../cli/install/empty-api.ts";
import { causeway } from "../../support/run-command.ts";
import { findKubectl } from "../kubectl.ts";

const CORE = `/api/v1/namespaces/${NAMESPACE}`;
const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-uninstall-`)).path;
const { api } = await startEmptyApi("east", folder, parts);
process.env.PATH = `${dirname(await findKubectl())}:${process.env.PATH}`;
process.env.KUBECONFIG = `${folder}/east.kubeconfig`;

function byName(objects: readonly KubeObject[]): ReadonlyMap<string, KubeObject> {
  return new Map(objects.map((object) => [`${object.kind}/${object.metadata.name}`, object]));
}

function plan(...existing: readonly KubeObject[]): ReadonlyMap<string, KubeObject> {
  const none = new Set<string>();
  const found = {
    kubernetesVersion: "v1.34.3",
    crds: none,
    secrets: none,
    propertyId: "",
    hasOneNode: false,
    ownMembers: [],
    objects: byName(existing),
  };
  return byName(
    planInstallation({ clusterId: "east", namespace: NAMESPACE, image: "causeway:1" }, found).objects,
  );
}

test("uninstall deletes Services, and the next install keeps the load balancer internal", async () => {
  const objects = plan();
  const gossip = `${CORE}/services/causeway-gossip`;
  const derived = `${CORE}/services/derived`;
  const settings = {
    metadata: { annotations: { internal: "true" } },
    spec: { loadBalancerSourceRanges: ["10.0.0.0/8"] },
  };
  const service = objects.get("Service/causeway-gossip")!;
  await api.save(CORE, objects.get(`Namespace/${NAMESPACE}`)!);
  await api.save(`${CORE}/configmaps/causeway`, objects.get("ConfigMap/causeway")!);
  await api.save(derived, {
    ...service,
    metadata: { name: "derived", labels: { [MANAGED_BY_LABEL]: MANAGED_BY } },
  });
  await api.save(gossip, service);
  await api.patch(gossip, settings);

  assert.partialDeepStrictEqual(await causeway("uninstall", "--context=east", "--yes"), { code: 0 });
  for (const path of [gossip, derived]) assert.equal(await api.get(path), undefined);
  const next = plan((await api.get(`${CORE}/configmaps/causeway`))!);
  assert.partialDeepStrictEqual(next.get("Service/causeway-gossip"), settings);
});

test("uninstall deletes the slices of an attached Service, and keeps the Service", async () => {
  const service = `${CORE}/services/cart`;
  const slice = `/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices/cart-causeway-0`;
  await api.save(service, {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "cart", annotations: { "causeway.dev/attach": "cart" } },
    spec: { selector: { app: "cart" }, ports: [{ port: 80 }] },
  });
  const labels = {
    "endpointslice.kubernetes.io/managed-by": "causeway.dev",
    "causeway.dev/attached-cluster": "west",
  };
  const metadata = { name: "cart-causeway-0", labels };
  await api.save(slice, {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata,
    addressType: "IPv4",
    endpoints: [],
  });
  const before = await api.get(service);

  const { stdout } = await causeway("uninstall", "--context=east", "--yes");
  assert.match(stdout, /keep only their local pods: causeway-system\/cart$/m);
  assert.deepEqual([await api.get(service), await api.get(slice)], [before, undefined]);
});

test("uninstall --crds keeps the ServiceImports, Services and EndpointSlices of other controllers", async () => {
  const [crd] = readManifests(CRD_FILES.find((file) => file.includes("serviceimports"))!);
  await api.save(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${crd!.metadata.name}`, crd!);
  const ports = [{ port: 80 }];
  const objects = [
    {
      apiVersion: "multicluster.x-k8s.io/v1alpha1",
      kind: "ServiceImport",
      spec: { type: "ClusterSetIP", ports },
    },
    { apiVersion: "v1", kind: "Service", spec: { ports } },
    { apiVersion: "discovery.k8s.io/v1", kind: "EndpointSlice", addressType: "IPv4", endpoints: [] },
  ];
  const owners = {
    own: { [MANAGED_BY_LABEL]: MANAGED_BY, [SLICE_MANAGED_BY_LABEL]: SLICE_MANAGED_BY },
    other: { [MANAGED_BY_LABEL]: "other", [SLICE_MANAGED_BY_LABEL]: "other" },
    unlabelled: {},
  };
  const expected = new Map<string, KubeObject | undefined>();
  for (const object of objects)
    for (const [name, labels] of Object.entries(owners)) {
      const { apiVersion, kind } = object;
      const path = `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/namespaces/default/${kind.toLowerCase()}s/${name}`;
      await api.save(path, { ...object, metadata: { name, labels } });
      expected.set(path, name === "own" ? undefined : await api.get(path));
    }
  assert.partialDeepStrictEqual(await causeway("uninstall", "--context=east", "--yes", "--crds"), {
    code: 0,
  });
  for (const [path, object] of expected) assert.deepEqual(await api.get(path), object, path);
});

test("install and uninstall refuse a namespace other than that of the installation", async () => {
  const path = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/causeway";
  const subjects = [{ kind: "ServiceAccount", name: "causeway", namespace: "platform" }];
  const binding = { ...plan().get("ClusterRoleBinding/causeway")!, subjects };
  await api.save(path, binding);
  assert.throws(() => plan(binding), /in namespace "platform"/);
  assert.match(
    (await causeway("uninstall", "--context=east", "--yes", "-n", NAMESPACE)).stderr,
    /in namespace "platform"/,
  );
  assert.ok(await api.get(path));
});
