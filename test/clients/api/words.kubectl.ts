import assert from "node:assert/strict";
import { test } from "node:test";
import { rows, useKubectl } from "../cluster.ts";

const kubectl = await useKubectl(async (kubectl) => {
  await kubectl.ok("apply -f deploy/examples/namespace.yaml");
});

test("kubectl version shows the server's", async () => {
  const { serverVersion } = JSON.parse(await kubectl.ok("version -o json")) as {
    serverVersion: { major: string; minor: string; gitVersion: string };
  };
  assert.equal(serverVersion.major, "1");
  assert.match(serverVersion.gitVersion, /^v1\.\d+\.\d+/);
});

test("kubectl api-resources lists built-in and custom kinds with short names and verbs", async () => {
  const listed = rows(await kubectl.ok("api-resources")).map((row) => row.join(" "));
  for (const expected of [
    "services svc v1 true Service",
    "deployments deploy apps/v1 true Deployment",
    "endpointslices discovery.k8s.io/v1 true EndpointSlice",
    "leases coordination.k8s.io/v1 true Lease",
    "customresourcedefinitions crd,crds apiextensions.k8s.io/v1 false CustomResourceDefinition",
    "serviceexports svcex,svcexport multicluster.x-k8s.io/v1beta1 true ServiceExport",
    "serviceimports svcim,svcimport multicluster.x-k8s.io/v1beta1 true ServiceImport",
    "clustersetmembers csm causeway.dev/v1alpha1 false ClusterSetMember",
    "failoverpolicies fop causeway.dev/v1alpha1 true FailoverPolicy",
    "clusterproperties about.k8s.io/v1beta1 false ClusterProperty",
  ]) {
    assert.ok(listed.includes(expected), `${expected} in\n${listed.join("\n")}`);
  }
  assert.match(
    await kubectl.ok("api-resources --api-group=apps -o wide"),
    /create,delete,deletecollection,get,list,patch,update,watch/,
  );
});

test("kubectl api-versions lists both versions of the Multi-Cluster API", async () => {
  const versions = (await kubectl.ok("api-versions")).trim().split("\n");
  for (const version of [
    "v1",
    "apps/v1",
    "multicluster.x-k8s.io/v1alpha1",
    "multicluster.x-k8s.io/v1beta1",
  ]) {
    assert.ok(versions.includes(version), version);
  }
});

test("kubectl explain shows the fields of our kinds", async () => {
  const custom = await kubectl.ok("explain serviceexport.spec");
  assert.match(custom, /^KIND: +ServiceExport$/m);
  assert.match(custom, /^FIELD: spec <Object>$/m);
  assert.match(custom, /exportedLabels\s+<map\[string\]string>/);
  assert.match(await kubectl.ok("explain csm.status.verdict"), /ENUM:\s+connected\s+relayed/);
  assert.match(
    await kubectl.ok("explain clustersetmembers.causeway.dev.status"),
    /^FIELD: status <Object>$/m,
  );
  assert.match(await kubectl.fails("explain csm.spec.nonsense"), /field "nonsense" does not exist/);
});

test("kubectl get --raw reads health and version", async () => {
  assert.equal(await kubectl.ok("get --raw /readyz"), "ok");
  assert.equal(await kubectl.ok("get --raw /livez"), "ok");
});

function manifest(kind: string, name: string, spec: unknown, apiVersion = "v1"): string {
  return JSON.stringify({ apiVersion, kind, metadata: { name, namespace: "shop" }, spec });
}

/** Invalid input and the messages that users see. */
const REFUSED = [
  {
    what: "an unknown namespace",
    input: JSON.stringify({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "x", namespace: "nowhere" },
    }),
    says: /Error from server \(NotFound\).*namespaces "nowhere" not found/s,
  },
  {
    what: "an unknown kind",
    input: manifest("Widget", "x", {}),
    says: /no matches for kind "Widget" in version "v1"/,
  },
  {
    what: "a bad name",
    input: manifest("ConfigMap", "Bad_Name", {}).replace(',"spec":{}', ""),
    says: /The ConfigMap "Bad_Name" is invalid: metadata\.name: Invalid value: "Bad_Name": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters/,
  },
  {
    what: "a Service without ports",
    input: manifest("Service", "bad", { selector: { app: "x" } }),
    says: /The Service "bad" is invalid: spec\.ports: Required value/,
  },
  {
    what: "a port out of range",
    input: manifest("Service", "bad", { ports: [{ port: 70_000, targetPort: 80 }] }),
    says: /The Service "bad" is invalid: spec\.ports\[0\]\.port: Invalid value: 70000: must be between 1 and 65535, inclusive/,
  },
  {
    what: "a field of the wrong type",
    input: manifest("Service", "bad", { ports: "many" }),
    says: /Error from server \(BadRequest\).*cannot (be handled|unmarshal)/s,
  },
  {
    what: "an unknown field",
    input: manifest("Service", "bad", { ports: [{ port: 80 }], nonsense: true }),
    says: /strict decoding error: unknown field "spec\.nonsense"/,
  },
  {
    what: "a Deployment whose selector does not match its pods",
    input: manifest(
      "Deployment",
      "bad",
      {
        selector: { matchLabels: { a: "1" } },
        template: { metadata: { labels: { a: "2" } }, spec: { containers: [{ name: "c", image: "i" }] } },
      },
      "apps/v1",
    ),
    says: /The Deployment "bad" is invalid: spec\.template\.metadata\.labels: Invalid value: .*`selector` does not match template `labels`/,
  },
  {
    what: "a custom object with a value outside its enum",
    input: manifest("ServiceImport", "bad", { type: "Other", ports: [] }, "multicluster.x-k8s.io/v1beta1"),
    says: /The ServiceImport "bad" is invalid: spec\.type: Unsupported value: "Other": supported values: "ClusterSetIP", "Headless"/,
  },
  {
    what: "a custom object that lacks a field",
    input: manifest("ServiceImport", "bad", { type: "Headless" }, "multicluster.x-k8s.io/v1beta1"),
    says: /The ServiceImport "bad" is invalid: spec\.ports: Required value/,
  },
  {
    what: "a member that is no cluster id",
    input: JSON.stringify({
      apiVersion: "causeway.dev/v1alpha1",
      kind: "ClusterSetMember",
      metadata: { name: "a.b.c" },
    }),
    says: /The ClusterSetMember "a\.b\.c" is invalid: metadata\.name: Invalid value: "a\.b\.c": metadata\.name in body should match/,
  },
];

for (const { what, input, says } of REFUSED) {
  test(`kubectl create tells about ${what}`, async () => {
    assert.match(await kubectl.fails("create -f -", [], { input }), says);
  });
}

test("kubectl create tells that an object is there already", async () => {
  const input = JSON.stringify({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "twice", namespace: "shop" },
  });
  await kubectl.ok("create -f -", [], { input });
  assert.match(
    await kubectl.fails("create -f -", [], { input }),
    /Error from server \(AlreadyExists\).*configmaps "twice" already exists/s,
  );
});

test("kubectl tells that a Service's IP cannot change, and that one is taken", async () => {
  const service = (name: string) =>
    manifest("Service", name, { clusterIP: "10.96.7.7", ports: [{ port: 80 }] });
  await kubectl.ok("create -f -", [], { input: service("first") });
  assert.match(
    await kubectl.fails("create -f -", [], { input: service("second") }),
    /spec\.clusterIPs: Invalid value: .*10\.96\.7\.7.*provided IP is already allocated/,
  );
  assert.match(
    await kubectl.fails("patch service first -n shop --type=merge -p", [
      '{"spec":{"clusterIP":"10.96.7.8","clusterIPs":["10.96.7.8"]}}',
    ]),
    /spec\.clusterIPs\[0\]: Invalid value: .*may not change once set/,
  );
});

test("kubectl tells of a kind and a resource that the server does not have", async () => {
  assert.match(await kubectl.fails("get widgets"), /the server doesn't have a resource type "widgets"/);
  assert.match(await kubectl.fails("get pods/one services/two -n shop"), /pods "one" not found/);
});

test("kubectl create warns of nothing that is right", async () => {
  for (const file of ["cart", "db", "cart-export"]) {
    const { stderr, code } = await kubectl.run(`create -f deploy/examples/${file}.yaml`);
    assert.deepEqual([code, stderr], [0, ""]);
  }
});
