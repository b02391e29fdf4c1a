import assert from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { eventually } from "../../support/eventually.ts";
import { rows, useKubectl } from "../cluster.ts";

const kubectl = await useKubectl(async (kubectl) => {
  await kubectl.ok("apply -f deploy/examples/namespace.yaml");
});

/** Creates a Deployment for one test, and waits until it is rolled out. */
async function deploy(name: string, replicas = 2, namespace = "shop"): Promise<void> {
  const labels = { app: name };
  const containers = [{ name, image: `example/${name}:1`, ports: [{ containerPort: 8080 }] }];
  const spec = {
    replicas,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers } },
  };
  const input = JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace, labels },
    spec,
  });
  await kubectl.ok("apply -f -", [], { input });
  await kubectl.ok(`rollout status deployment/${name} -n ${namespace} --timeout=30s`);
}

test("kubectl rollout status waits until a Deployment and a StatefulSet are out", async () => {
  await kubectl.ok("apply -f deploy/examples/cart.yaml -f deploy/examples/db.yaml");
  assert.match(
    await kubectl.ok("rollout status deployment/cart -n shop --timeout=30s"),
    /deployment "cart" successfully rolled out/,
  );
  assert.match(
    await kubectl.ok("rollout status statefulset/db -n shop --timeout=30s"),
    /(partitioned roll out|rolling update|statefulset rolling update) complete.*2/s,
  );
});

test("kubectl scale changes the number of pods, --current-replicas guards it", async () => {
  await deploy("scaled", 1);
  assert.equal(
    await kubectl.ok("scale deployment scaled -n shop --replicas=3"),
    "deployment.apps/scaled scaled\n",
  );
  await kubectl.ok("rollout status deployment/scaled -n shop --timeout=30s");
  assert.deepEqual(rows(await kubectl.ok("get deployment scaled -n shop"))[1]?.slice(1, 4), [
    "3/3",
    "3",
    "3",
  ]);
  assert.match(
    await kubectl.fails("scale deployment scaled -n shop --current-replicas=9 --replicas=1"),
    /Expected replicas to be 9, was 3/,
  );
  assert.match(
    await kubectl.fails('patch deployment scaled -n shop -p {"spec":{"replicas":-1}}'),
    /spec\.replicas: Invalid value: -1: must be greater than or equal to 0/,
  );
  await kubectl.ok("scale deployment scaled -n shop --replicas=0");
  await kubectl.ok("wait --for=delete pod -l app=scaled -n shop --timeout=30s");
  assert.equal(await kubectl.ok("get pods -n shop -l app=scaled -o name"), "");
});

test("kubectl rollout restart replaces the pods", async () => {
  await deploy("rolled");
  const pods = () => kubectl.ok("get pods -n shop -l app=rolled -o name");
  const before = await pods();
  assert.equal(
    await kubectl.ok("rollout restart deployment/rolled -n shop"),
    "deployment.apps/rolled restarted\n",
  );
  await kubectl.ok("rollout status deployment/rolled -n shop --timeout=60s");
  // The old pods may still be terminating.
  await kubectl.ok(`wait --for=delete -n shop --timeout=30s ${before.trim().split("\n").join(" ")}`);
  assert.notEqual(await pods(), "");
});

test("kubectl run makes a pod that runs; deleted, it terminates and is gone", async () => {
  assert.equal(await kubectl.ok("run lone -n shop --image=example/lone:1"), "pod/lone created\n");
  assert.equal(
    await kubectl.ok("wait pod/lone -n shop --for=condition=Ready --timeout=30s"),
    "pod/lone condition met\n",
  );
  assert.equal(
    await kubectl.ok("wait pod/lone -n shop --timeout=30s --for=jsonpath={.status.phase}=Running"),
    "pod/lone condition met\n",
  );
  assert.match(await kubectl.ok("delete pod lone -n shop"), /^pod "lone" deleted/);
  assert.match(
    await kubectl.fails("get pod lone -n shop"),
    /Error from server \(NotFound\): pods "lone" not found/,
  );
});

test("kubectl delete pod --force removes it at once", async () => {
  await kubectl.ok("run forced -n shop --image=example/forced:1");
  await kubectl.ok("wait pod/forced -n shop --for=condition=Ready --timeout=30s");
  const { stdout } = await kubectl.run("delete pod forced -n shop --force --wait=false");
  assert.match(stdout, /^pod "forced" force deleted/);
  assert.match(await kubectl.fails("get pod forced -n shop"), /not found/);
});

test("kubectl wait times out with the condition that it missed", async () => {
  await kubectl.ok("apply -f deploy/examples/cart-export.yaml");
  const stderr = await kubectl.fails("wait serviceexport/cart -n shop --for=condition=Ready --timeout=1s");
  assert.match(stderr, /timed out waiting for the condition on serviceexports\/cart/);
});

test("kubectl wait sees a condition of a custom kind appear", async () => {
  await kubectl.ok("apply -f deploy/examples/db-export.yaml");
  const waiting = kubectl.ok("wait serviceexport/db -n shop --for=condition=Ready --timeout=30s");
  const condition = {
    type: "Ready",
    status: "True",
    reason: "Exported",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  const patch = JSON.stringify({ status: { conditions: [condition] } });
  await kubectl.ok("patch serviceexport db -n shop --subresource=status --type=merge -p", [patch]);
  assert.equal(await waiting, "serviceexport.multicluster.x-k8s.io/db condition met\n");
});

test("kubectl get -w shows each change", async () => {
  await deploy("watched", 1);
  const watching = kubectl.start("get deployment watched -n shop -w --output-watch-events");
  const lines: string[] = [];
  const reading = createInterface(watching.stdout!);
  const seen = (text: string) =>
    new Promise<void>((resolve) =>
      reading.on("line", (line) => line.replaceAll(/ +/g, " ").includes(text) && resolve()),
    );
  reading.on("line", (line) => lines.push(line));
  await seen("ADDED watched 1/1");
  const [grown, gone] = [seen("MODIFIED watched 2/2"), seen("DELETED watched")];
  await kubectl.ok("scale deployment watched -n shop --replicas=2");
  await grown;
  await kubectl.ok("delete deployment watched -n shop");
  await gone;
  watching.kill();
  await once(watching, "exit");
  assert.match(lines[0] ?? "", /^EVENT +NAME +READY/);
});

test("kubectl delete deployment takes its pods along, --cascade=orphan leaves them", async () => {
  await deploy("owned", 1);
  await kubectl.ok("delete deployment owned -n shop --cascade=foreground");
  assert.equal(await kubectl.ok("get replicasets,pods -n shop -l app=owned -o name"), "");
  await deploy("orphaned", 1);
  await kubectl.ok("delete deployment orphaned -n shop --cascade=orphan");
  assert.match(
    await kubectl.ok("get replicasets -n shop -l app=orphaned -o name"),
    /replicaset\.apps\/orphaned-/,
  );
});

test("kubectl expose makes a Service whose endpoints are the pods", async () => {
  await deploy("exposed");
  assert.equal(
    await kubectl.ok("expose deployment exposed -n shop --port=80 --target-port=8080"),
    "service/exposed exposed\n",
  );
  await kubectl.ok("wait endpointslice -n shop -l kubernetes.io/service-name=exposed --timeout=10s", [
    "--for=jsonpath={.endpoints[1].conditions.ready}=true",
  ]);
  assert.match(
    await kubectl.ok("describe service exposed -n shop"),
    /Endpoints: +10\.10\.\d+\.\d+:8080,10\.10\.\d+\.\d+:8080/,
  );
});

test("kubectl cordon keeps pods away from a node", async () => {
  assert.equal(await kubectl.ok("cordon east-1"), "node/east-1 cordoned\n");
  assert.match(await kubectl.ok("get node east-1"), /Ready,SchedulingDisabled/);
  await deploy("elsewhere");
  const nodes = await kubectl.ok("get pods -n shop -l app=elsewhere -o jsonpath={.items[*].spec.nodeName}");
  assert.equal(nodes, "east-2 east-2");
  assert.equal(await kubectl.ok("uncordon east-1"), "node/east-1 uncordoned\n");
});

test("kubectl delete namespace empties it and waits", async () => {
  const input = JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name: "gone" } });
  await kubectl.ok("create -f -", [], { input });
  await deploy("web", 2, "gone");
  assert.match(await kubectl.ok("delete namespace gone --timeout=30s"), /^namespace "gone" deleted/);
  assert.match(await kubectl.fails("get namespace gone"), /namespaces "gone" not found/);
  assert.equal(await kubectl.ok("get pods -A -o name -l app=web"), "");
});

test("a pod with hostNetwork has the address of its node", async () => {
  await kubectl.ok('run agent -n shop --image=example/agent:1 --overrides={"spec":{"hostNetwork":true}}');
  await kubectl.ok("wait pod/agent -n shop --for=condition=Ready --timeout=30s");
  const { spec, status } = JSON.parse(await kubectl.ok("get pod agent -n shop -o json"));
  const path = '{.status.addresses[?(@.type=="InternalIP")].address}';
  const [address] = (await kubectl.ok(`get node ${spec.nodeName} -o jsonpath=${path}`)).split(" ");
  assert.deepEqual([status.podIP, status.hostIP], [address, address]);
});

test("the Endpoints of a Service without a selector are mirrored to a slice for each family", async () => {
  const metadata = { name: "by-hand", namespace: "shop" };
  const subsets = [{ addresses: [{ ip: "10.9.0.1" }, { ip: "fd00:9::1" }], ports: [{ port: 8080 }] }];
  // The Endpoints come first: they must stay until their Service exists.
  for (const object of [
    { kind: "Endpoints", subsets },
    { kind: "Service", spec: { ports: [{ port: 80 }] } },
  ])
    await kubectl.ok("apply -f -", [], { input: JSON.stringify({ apiVersion: "v1", metadata, ...object }) });
  const labels =
    "kubernetes.io/service-name=by-hand,endpointslice.kubernetes.io/managed-by=endpointslicemirroring-controller.k8s.io";
  const slices = async () => {
    const table = await kubectl.ok(`get endpointslices -n shop -l ${labels} --sort-by=.addressType`);
    return rows(table)
      .slice(1)
      .map((row) => row.slice(1, 4));
  };
  await eventually(async () =>
    assert.deepEqual(await slices(), [
      ["IPv4", "8080", "10.9.0.1"],
      ["IPv6", "8080", "fd00:9::1"],
    ]),
  );
  await kubectl.ok("delete endpoints by-hand -n shop");
  await eventually(async () => assert.deepEqual(await slices(), []));
});
