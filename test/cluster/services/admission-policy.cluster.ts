/** What the daemon's token can write under the admission policy, which the harness installs in all clusters that support it. */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { ApiClient, type KubeObject } from "../support/api-client.ts";
import { HELLO, HELLO_PORTS, headlessService } from "../support/hello.ts";
import { type EndpointSlice, endpointsOf } from "../support/objects.ts";
import { Scene } from "../support/scene.ts";
import { openClusters, resourcePath } from "../support/test-cluster.ts";
import { needsKubernetes } from "../support/versions.ts";

const { clusters } = openClusters();
const cluster = clusters[0]!;

const WITHIN_MS = 20_000;
const OWN = { "causeway.dev/managed-by": "causeway" };
const SLICE_MANAGER = "endpointslice.kubernetes.io/managed-by";
const SERVICE_NAME = "kubernetes.io/service-name";
/** Karmada gives this name to the Service for an import of `prometheus`. It has the form of Causeway's names. */
const FOREIGN_DERIVED = "derived-prometheus";
const NEW_DERIVED = "derived-0123456789";
const PORTS = [{ name: "tcp", port: 42 }];

/** A request that changes nothing, because it is a dry run. */
type Write = (api: ApiClient) => Promise<unknown>;

function create(path: string, object: KubeObject & Readonly<Record<string, unknown>>): Write {
  return (api) => api.create(`${path}?dryRun=All`, object);
}

function update(path: string, patch: object, subresource = ""): Write {
  return async (api) => {
    const changed = await cluster.api.merge(`${path}${subresource}?dryRun=All`, patch);
    return api.replace(`${path}${subresource}?dryRun=All`, changed);
  };
}

function remove(path: string): Write {
  return (api) => api.delete(`${path}?dryRun=All`);
}

function createSlice(namespace: string, service: string, manager = "causeway.dev"): Write {
  const labels = { [SERVICE_NAME]: service, [SLICE_MANAGER]: manager };
  const slice = { metadata: { name: "causeway-0123456789-0", labels }, addressType: "IPv4", endpoints: [] };
  return create(resourcePath("endpointslices", namespace), slice);
}

async function clientOf(namespace: string, account: string): Promise<ApiClient> {
  const token = await cluster.kubectl.ok(`-n ${namespace} create token ${account}`);
  return new ApiClient({ ...cluster.facts.api, token: token.trim() });
}

function slicesOf(scene: Scene, service: string): Promise<readonly EndpointSlice[]> {
  return cluster.api.list(scene.path("endpointslices"), `labelSelector=${SERVICE_NAME}=${service}`);
}

/** Exports a service, and waits for its import in the same cluster. */
async function importHello(scene: Scene): Promise<{ readonly derived: string; readonly slice: string }> {
  await scene.deploy(cluster);
  await scene.export(cluster);
  await scene.ready(cluster, "True", "Ready");
  const [slice] = await scene.slices(cluster, cluster, 1);
  return { derived: (await scene.derived(cluster))!.metadata.name, slice: slice!.metadata.name };
}

describe("the admission policy refuses", needsKubernetes("1.30"), () => {
  const parts = new AsyncDisposableStack();
  let scene: Scene;
  let daemon: ApiClient;
  /** Another account with the daemon's role. It shows that each write is valid, and that RBAC permits it. */
  let control: ApiClient;
  let own: Awaited<ReturnType<typeof importHello>>;
  let foreignSlice: string;

  before(async () => {
    scene = parts.use(await Scene.open([cluster]));
    own = await importHello(scene);
    foreignSlice = (await slicesOf(scene, HELLO))[0]!.metadata.name;
    await cluster.create(scene.path("services"), {
      metadata: { name: FOREIGN_DERIVED },
      spec: { ports: PORTS },
    });
    await cluster.create(scene.path("serviceimports"), foreignImport("theirs"));
    const binding = `clusterrolebinding ${scene.namespace}`;
    await cluster.kubectl.ok(
      `create ${binding} --clusterrole=causeway --serviceaccount=${scene.namespace}:default`,
    );
    parts.defer(async () => {
      await cluster.kubectl.ok(`delete ${binding}`);
    });
    daemon = parts.use(await clientOf("causeway-system", "causeway"));
    control = parts.use(await clientOf(scene.namespace, "default"));
  });
  after(() => parts.disposeAsync());

  function foreignImport(name: string) {
    const spec = { type: "Headless", ports: PORTS };
    return { apiVersion: "multicluster.x-k8s.io/v1beta1", kind: "ServiceImport", metadata: { name }, spec };
  }
  const service = (name: string) => scene.path("services", name);
  const slice = (name: string) => scene.path("endpointslices", name);
  const createService = (name: string, spec: object, labels: Record<string, string> = OWN) =>
    create(scene.path("services"), { metadata: { name, labels }, spec: { ports: PORTS, ...spec } });
  const labelled = (labels: object) => ({ metadata: { labels } });
  const externalIPs = ["192.0.2.1"];

  const FORBIDDEN: Readonly<Record<string, Readonly<Record<string, () => Write>>>> = {
    "only its own objects": {
      "changing a user's Service": () => update(service(HELLO), { spec: { selector: { app: "other" } } }),
      "labelling a user's Service as its own": () => update(service(HELLO), labelled(OWN)),
      "deleting a user's Service": () => remove(service(HELLO)),
      "deleting the Service of the API server": () =>
        remove(resourcePath("services", "default", "kubernetes")),
      "adopting another controller's derived Service": () => update(service(FOREIGN_DERIVED), labelled(OWN)),
      "adopting it by managedFields": () =>
        update(service(FOREIGN_DERIVED), {
          metadata: { labels: OWN, managedFields: [{ manager: "causeway" }] },
        }),
      "deleting another controller's derived Service": () => remove(service(FOREIGN_DERIVED)),
      "changing a slice of Kubernetes": () => update(slice(foreignSlice), { endpoints: [] }),
      "labelling it as its own": () =>
        update(slice(foreignSlice), labelled({ [SLICE_MANAGER]: "causeway.dev" })),
      "deleting it": () => remove(slice(foreignSlice)),
      "deleting the Endpoints of a user's Service": () => remove(scene.path("endpoints", HELLO)),
      "changing a foreign ServiceImport": () => update(scene.path("serviceimports", "theirs"), labelled(OWN)),
      "writing its status": () =>
        update(
          scene.path("serviceimports", "theirs"),
          { status: { clusters: [{ cluster: "a" }] } },
          "/status",
        ),
      "deleting that import": () => remove(scene.path("serviceimports", "theirs")),
    },
    "only objects with its managed-by label": {
      "a Service without the label": () => createService(NEW_DERIVED, {}, {}),
      "a slice in the name of Kubernetes": () =>
        createSlice(scene.namespace, HELLO, "endpointslice-controller.k8s.io"),
      "a ServiceImport without the label": () => create(scene.path("serviceimports"), foreignImport("new")),
    },
    "only derived Services": {
      "a Service with a name that clients look up": () => createService("database", {}),
    },
    "only Services of type ClusterIP, without externalIPs": {
      "a Service with externalIPs": () => createService(NEW_DERIVED, { externalIPs }),
      "a load balancer": () => createService(NEW_DERIVED, { type: "LoadBalancer" }),
      "node ports": () => createService(NEW_DERIVED, { type: "NodePort" }),
      "an ExternalName": () =>
        createService(NEW_DERIVED, { type: "ExternalName", externalName: "a.example" }),
      "adding externalIPs to its own Service": () => update(service(own.derived), { spec: { externalIPs } }),
    },
    "is protected": {
      "a slice for the cluster's DNS": () => createSlice("kube-system", "kube-dns"),
      "a slice in another namespace of Kubernetes": () => createSlice("kube-public", "any"),
      "a slice for the daemon's DNS": () => createSlice("causeway-system", "causeway-dns"),
      "a slice for the API server": () => createSlice("default", "kubernetes"),
    },
  };

  for (const [reason, writes] of Object.entries(FORBIDDEN)) {
    for (const [name, write] of Object.entries(writes)) {
      test(name, async () => {
        await scene.within(WITHIN_MS, "the write to pass without the policy", () =>
          write()(control).then(() => true),
        );
        await assert.rejects(write()(daemon), {
          status: 403,
          message: new RegExp(`'causeway' denied .*${reason}`),
        });
      });
    }
  }

  test("no endpoints for a Service outside the protected namespaces, as the manual warns", async () => {
    await createSlice(scene.namespace, HELLO)(daemon);
  });
});

describe("under the admission policy", { ...needsKubernetes("1.30"), concurrency: true }, () => {
  test("the API server finds no type error in the policy", async () => {
    const path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/causeway";
    const policy = await cluster.api.find<KubeObject & { readonly status?: { typeChecking?: object } }>(path);
    assert.deepEqual(policy?.status?.typeChecking, {});
  });

  test("the daemon restores its labels, and undoes external addresses", async () => {
    await using scene = await Scene.open([cluster]);
    const { derived, slice } = await importHello(scene);
    for (const [path, label, spec] of [
      [
        scene.path("services", derived),
        "causeway.dev/managed-by",
        { type: "NodePort", externalIPs: ["192.0.2.1"] },
      ],
      [scene.path("serviceimports", HELLO), "causeway.dev/managed-by", undefined],
      [scene.path("endpointslices", slice), SLICE_MANAGER, undefined],
    ] as const) {
      await cluster.api.merge(path, { metadata: { labels: { [label]: null }, annotations: null }, spec });
      await scene.within(
        WITHIN_MS,
        `the label of ${path}`,
        async () => (await cluster.api.find(path))?.metadata.labels?.[label],
      );
    }
    assert.doesNotMatch(JSON.stringify((await scene.derived(cluster))?.spec), /NodePort|externalIPs/);
  });

  for (const finalizers of [[], ["example.com/backup"]])
    test(`the daemon ${finalizers[0] ? "empties" : "deletes"} what Kubernetes has left for a derived Service`, async () => {
      await using scene = await Scene.open([cluster]);
      const { derived } = await importHello(scene);
      const policy = {
        apiVersion: "causeway.dev/v1alpha1",
        kind: "FailoverPolicy",
        metadata: { name: HELLO },
      };
      const spec = { targetRef: { name: HELLO }, mode: "ActivePassive", tiers: [{ type: "OwnCluster" }] };
      await cluster.create(scene.path("failoverpolicies"), { ...policy, spec });
      const countLeft = async () => {
        const slices = await slicesOf(scene, derived);
        const endpoints = await cluster.api.find(scene.path("endpoints", derived));
        return (
          slices.filter(({ metadata }) => metadata.labels?.[SLICE_MANAGER] !== "causeway.dev").length +
          Number(!!endpoints)
        );
      };
      await scene.within(
        WITHIN_MS,
        "the objects of Kubernetes",
        async () => (await countLeft()) > 1 || undefined,
      );
      const builtIn = (await slicesOf(scene, derived)).find(
        ({ metadata }) => metadata.labels?.[SLICE_MANAGER] !== "causeway.dev",
      );
      const path = scene.path("endpointslices", builtIn!.metadata.name);
      await cluster.api.merge(path, { metadata: { finalizers } });
      await cluster.api.delete(scene.path("failoverpolicies", HELLO));
      await scene.within(WITHIN_MS, "them to be deleted", async () => (await countLeft()) === 0 || undefined);
      if (finalizers.length === 0) return;
      assert.deepEqual(endpointsOf([(await cluster.api.find<EndpointSlice>(path))!]), []);
      await cluster.api.merge(path, { metadata: { finalizers: null } });
    });

  test("a protected namespace gets imports, and attached endpoints only for the Services that it names", async () => {
    await using scene = await Scene.open([cluster], "kube");
    await importHello(scene);
    await cluster.create(scene.path("services"), { ...headlessService(), metadata: { name: "members" } });
    await cluster.export(scene.namespace, "members");
    await scene.within(
      WITHIN_MS,
      "the headless import",
      async () => (await cluster.importedSlices(scene.namespace, "members"))[0],
    );
    const permit = (names: string) =>
      cluster.kubectl.ok(`annotate namespace ${scene.namespace} --overwrite`, [
        `causeway.dev/attachable=${names}`,
      ]);
    await permit("other, front-2");
    const metadata = { name: "front", annotations: { "causeway.dev/attach": HELLO } };
    await cluster.create(scene.path("services"), { metadata, spec: { ports: HELLO_PORTS } });
    await scene.within(WITHIN_MS, "an Event with the remedy", async () => {
      const events = await cluster.kubectl.ok(`-n ${scene.namespace} get events`);
      return events.match(/Service front is protected.* causeway.dev\/attachable/) ?? undefined;
    });
    assert.deepEqual(await slicesOf(scene, "front"), []);
    await permit("other, front");
    await scene.within(
      90_000,
      "the attached endpoints",
      async () => endpointsOf(await slicesOf(scene, "front"))[0],
    );
    await permit("");
    await cluster.api.merge(scene.path("services", "front"), { metadata: { annotations: null } });
    await scene.within(
      WITHIN_MS,
      "them to go",
      async () => (await slicesOf(scene, "front")).length === 0 || undefined,
    );
  });
});
