import assert from "node:assert/strict";
import { test } from "node:test";
import { rows, useKubectl } from "../cluster.ts";

const MORE = `
apiVersion: v1
kind: Secret
metadata: { name: token, namespace: shop }
stringData: { key: value }
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: holder, namespace: shop }
spec: { holderIdentity: somebody, leaseDurationSeconds: 6 }
---
apiVersion: about.k8s.io/v1beta1
kind: ClusterProperty
metadata: { name: cluster.clusterset.k8s.io }
spec: { value: east }
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceImport
metadata: { name: cart, namespace: shop }
spec: { type: ClusterSetIP, ips: [10.96.1.2], ports: [{ name: http, port: 80, protocol: TCP }] }
---
apiVersion: causeway.dev/v1alpha1
kind: ClusterSetMember
metadata: { name: west }
spec: { pinned: true }
`;

const kubectl = await useKubectl(async (kubectl) => {
  for (const file of ["namespace", "cart", "db", "cart-export", "cart-failover"]) {
    await kubectl.ok(`apply -f deploy/examples/${file}.yaml`);
  }
  await kubectl.ok("apply -f -", [], { input: MORE });
  await kubectl.ok("-n shop rollout status deployment/cart statefulset/db --timeout=30s");
});

/** Header of each list. `-o wide` adds the columns in `wide`. */
const COLUMNS = [
  { kind: "namespaces", header: "NAME STATUS AGE", wide: "" },
  {
    kind: "nodes",
    header: "NAME STATUS ROLES AGE VERSION",
    wide: "INTERNAL-IP EXTERNAL-IP OS-IMAGE KERNEL-VERSION CONTAINER-RUNTIME",
  },
  { kind: "pods", header: "NAME READY STATUS RESTARTS AGE", wide: "IP NODE NOMINATED NODE READINESS GATES" },
  { kind: "services", header: "NAME TYPE CLUSTER-IP EXTERNAL-IP PORT(S) AGE", wide: "SELECTOR" },
  { kind: "endpointslices", header: "NAME ADDRESSTYPE PORTS ENDPOINTS AGE", wide: "" },
  { kind: "deployments", header: "NAME READY UP-TO-DATE AVAILABLE AGE", wide: "CONTAINERS IMAGES SELECTOR" },
  { kind: "replicasets", header: "NAME DESIRED CURRENT READY AGE", wide: "CONTAINERS IMAGES SELECTOR" },
  { kind: "statefulsets", header: "NAME READY AGE", wide: "CONTAINERS IMAGES" },
  { kind: "configmaps", header: "NAME DATA AGE", wide: "" },
  { kind: "secrets", header: "NAME TYPE DATA AGE", wide: "" },
  { kind: "leases", header: "NAME HOLDER AGE", wide: "" },
  { kind: "events", header: "LAST SEEN TYPE REASON OBJECT MESSAGE", wide: undefined },
  { kind: "customresourcedefinitions", header: "NAME CREATED AT", wide: "" },
  { kind: "serviceexports", header: "NAME AGE ENDPOINTS IMPORTED MESSAGE", wide: "CONFLICT" },
  { kind: "serviceimports", header: "NAME TYPE IP AGE AVAILABLE MESSAGE", wide: "DETAILS" },
  { kind: "clusterproperties", header: "NAME VALUE AGE", wide: "" },
  { kind: "failoverpolicies", header: "NAME TARGET IN-EFFECT ACTIVE SINCE REASON AGE", wide: undefined },
  {
    kind: "clustersetmembers",
    header: "NAME VERDICT SINCE TRAFFIC RTT-MS LAG-S RECORDS LAST-REFUSAL REFUSED-AT AGE",
    wide: undefined, // The additional columns are between the others.
  },
];

for (const { kind, header, wide } of COLUMNS) {
  test(`kubectl get ${kind} shows its columns`, async () => {
    const [first, ...others] = (await kubectl.ok(`get ${kind} -n shop`)).trimEnd().split("\n");
    assert.equal(first?.replaceAll(/ +/g, " ").trim(), header);
    assert.ok(others.length > 0);
    if (wide === undefined) return;
    const [wideFirst] = (await kubectl.ok(`get ${kind} -n shop -o wide`)).split("\n");
    assert.equal(wideFirst?.replaceAll(/ +/g, " ").trim(), `${header} ${wide}`.trim());
  });

  test(`kubectl get ${kind} -o yaml, json and name give the objects`, async () => {
    const { kind: list, items } = JSON.parse(await kubectl.ok(`get ${kind} -n shop -o json`)) as {
      kind: string;
      items: { kind: string; metadata: { uid: string; managedFields?: unknown } }[];
    };
    assert.equal(list, "List");
    assert.ok(items.every((item) => item.metadata.uid !== "" && item.metadata.managedFields === undefined));
    assert.match(await kubectl.ok(`get ${kind} -n shop -o yaml`), /^apiVersion: v1\nitems:\n- \w+: /);
    assert.equal((await kubectl.ok(`get ${kind} -n shop -o name`)).trim().split("\n").length, items.length);
  });

  test(`kubectl describe ${kind} works`, async () => {
    const { stdout, stderr, code } = await kubectl.run(`describe ${kind} -n shop`);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /^Name: /m);
  });
}

test("kubectl get shows a Deployment, its pods, a Service and a StatefulSet as they are", async () => {
  assert.deepEqual(rows(await kubectl.ok("get deployment cart -n shop"))[1]?.slice(0, 4), [
    "cart",
    "2/2",
    "2",
    "2",
  ]);
  assert.deepEqual(rows(await kubectl.ok("get statefulset db -n shop"))[1]?.slice(0, 2), ["db", "2/2"]);
  const pods = rows(await kubectl.ok("get pods -n shop -o wide -l app.kubernetes.io/name=db"));
  assert.deepEqual(
    pods.slice(1).map(([name, ready, status, restarts]) => [name, ready, status, restarts]),
    [
      ["db-0", "1/1", "Running", "0"],
      ["db-1", "1/1", "Running", "0"],
    ],
  );
  assert.match(pods[1]?.[5] ?? "", /^10\.10\.\d+\.\d+$/);
  assert.match(pods[1]?.[6] ?? "", /^east-[12]$/);
  const [, service] = rows(await kubectl.ok("get service cart -n shop"));
  assert.equal(service?.[1], "ClusterIP");
  assert.match(service?.[2] ?? "", /^10\.96\.\d+\.\d+$/);
  assert.deepEqual(service?.slice(3, 5), ["<none>", "80/TCP"]);
});

test("kubectl get shows nodes with version, addresses and zone", async () => {
  const [, node] = rows(await kubectl.ok("get nodes -o wide -L topology.kubernetes.io/zone"));
  assert.deepEqual([node?.[0], node?.[1]], ["east-1", "Ready"]);
  assert.match(node?.[4] ?? "", /^\S+\d+\.\d+\.\d+$/);
  assert.equal(node?.[5], "172.30.1.1");
  assert.equal(node?.at(-1), "eu-a");
});

test("kubectl get shows endpoint slices of both families", async () => {
  const [, ...slices] = rows(
    await kubectl.ok("get endpointslices -n shop -l kubernetes.io/service-name=cart"),
  );
  assert.deepEqual(new Set(slices.map((slice) => slice[1])), new Set(["IPv4", "IPv6"]));
  for (const slice of slices) {
    assert.equal(slice[2], "8080");
    assert.equal(slice[3]?.split(",").length, 2);
  }
});

test("kubectl get shows the ports and endpoints of an empty slice as unset", async () => {
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    addressType: "IPv4",
    endpoints: [],
  };
  await kubectl.ok("apply -n default -f -", [], {
    input: JSON.stringify({ ...slice, metadata: { name: "empty" } }),
  });
  const [, row] = rows(await kubectl.ok("get endpointslice empty -n default"));
  assert.deepEqual(row?.slice(2, 4), ["<unset>", "<unset>"]);
});

test("kubectl get events -o wide shows their source", async () => {
  const [header, row] = (
    await kubectl.ok("get events -n shop -o wide --field-selector reason=ScalingReplicaSet")
  ).split("\n");
  assert.match(header ?? "", /OBJECT +SUBOBJECT +SOURCE +MESSAGE +FIRST SEEN +COUNT +NAME/);
  assert.match(row ?? "", / deployment-controller +Scaled /);
});

test("kubectl describe node shows the share of its capacity that pods request", async () => {
  assert.match(await kubectl.ok("describe node east-1"), /^ +cpu +\S+ \(\d+%\)/m);
});

test("kubectl get selects by labels and fields, in all namespaces and in an order", async () => {
  const names = await kubectl.ok(
    "get pods -A -o name --field-selector spec.nodeName=east-1 --sort-by=.metadata.name",
  );
  const nodes = await kubectl.ok(
    "get pods -A -o jsonpath={.items[*].spec.nodeName} --field-selector spec.nodeName=east-1",
  );
  assert.deepEqual(new Set(nodes.split(" ")), new Set(["east-1"]));
  assert.deepEqual(names.trim().split("\n"), names.trim().split("\n").toSorted());
  const labels = "app.kubernetes.io/name in (db),app.kubernetes.io/name!=cart";
  assert.equal((await kubectl.ok("get pods -n shop -o name -l", [labels])).trim().split("\n").length, 2);
});

test("kubectl get pages through a long list", async () => {
  const all = await kubectl.ok("get pods,services,endpointslices -A -o name");
  assert.equal(await kubectl.ok("get pods,services,endpointslices -A -o name --chunk-size=1"), all);
});

test("kubectl get all shows the workloads of a namespace", async () => {
  const output = await kubectl.ok("get all -n shop");
  for (const name of [
    "pod/db-0",
    "service/cart",
    "deployment.apps/cart",
    "replicaset.apps/cart-",
    "statefulset.apps/db",
  ]) {
    assert.ok(output.includes(name), `${name} in\n${output}`);
  }
});

test("kubectl get takes short names, categories and kinds with their groups", async () => {
  const [short, full] = [
    await kubectl.ok("get svcim -n shop -o name"),
    await kubectl.ok("get serviceimports.v1alpha1.multicluster.x-k8s.io -n shop -o name"),
  ];
  assert.equal(short, full);
  assert.equal(await kubectl.ok("get csm -o name"), "clustersetmember.causeway.dev/west\n");
  assert.ok((await kubectl.ok("get multicluster -o name")).includes("clusterproperty.about.k8s.io/"));
});

test("kubectl describe tells what happened to a pod", async () => {
  const output = await kubectl.ok("describe pod db-0 -n shop");
  assert.match(output, /^Status: +Running$/m);
  assert.match(output, /^Controlled By: +StatefulSet\/db$/m);
  assert.match(output, /State: +Running/);
  assert.match(output, /Normal +Scheduled .*Successfully assigned shop\/db-0 to east-[12]/);
});

test("kubectl describe tells a Service's endpoints and a Deployment's conditions", async () => {
  assert.match(await kubectl.ok("describe service cart -n shop"), /^Endpoints: +\S+:8080,\S+:8080/m);
  const deployment = await kubectl.ok("describe deployment cart -n shop");
  assert.match(deployment, /Available +True +MinimumReplicasAvailable/);
  assert.match(deployment, /ScalingReplicaSet .*Scaled up replica set cart-/);
});
