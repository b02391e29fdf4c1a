/** What the commands and the daemon answer in less common situations. The tests build on each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEPLOYMENTS } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import type { View } from "../../../src/http/ui/views.ts";
import { reverseName } from "../../../src/model/network/reverse-zones.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { dig, digInOrder, exportService, unexportService } from "../../daemon/demo-clusters.ts";
import { CRDS, EXPORTS, MEMBERS } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { causeway } from "../../support/run-command.ts";
import { ShellCommand } from "../../support/shell.ts";
import { startUi } from "../monitoring/ui.ts";
import { CONTEXTS, useDemo } from "./demo.ts";
import { cutLinks, deployIn, expectUsedIn } from "./primaries.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, folder, kubectl } = await useDemo({
  hasLinks: true,
  settings: { gossip: { heartbeatMs: 3_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west] = demo.clusters as [RunningCluster, RunningCluster];
const UDP = { name: "dns", protocol: "UDP", port: 53 };
const TCP = { name: "http", port: 80 };
const CILIUM_NODES_CRD = {
  metadata: { name: "ciliumnodes.cilium.io" },
  spec: {
    group: "cilium.io",
    scope: "Cluster",
    names: { plural: "ciliumnodes", kind: "CiliumNode" },
    versions: [{ name: "v2", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};

/** Exports a Service that selects the pods of an example. */
function serve(cluster: RunningCluster, name: string, app: string, spec: object, namespace = "shop"): void {
  const selector = { "app.kubernetes.io/name": app };
  const service = { metadata: { name, namespace }, spec: { selector, ...spec } };
  cluster.api.storage.create("services", service);
  exportService(cluster, name, namespace);
}

function deploy({ api }: RunningCluster, name: string): void {
  const labels = { "app.kubernetes.io/name": name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: name }] } };
  const spec = { selector: { matchLabels: labels }, template };
  const deployment = { metadata: { name, namespace: "shop" }, spec };
  api.storage.create("deployments.apps", deployment);
}

function expectCondition(
  { api }: RunningCluster,
  service: string,
  type: string,
  expected: RegExp,
): Promise<void> {
  const [namespace = "", name = ""] = service.split("/");
  return eventually(async () => {
    const conditions = api.storage.get(EXPORTS, { namespace, name })?.status?.conditions;
    assert.match(conditions?.find((each) => each.type === type)?.message ?? "", expected);
  });
}

async function readJson<T>(url: string): Promise<T> {
  return (await (await fetch(url)).json()) as T;
}

test("the reverse name of a pod in several headless services always begins with its host name", async () => {
  exportService(east, "db");
  for (const name of ["metrics", "admin"]) serve(east, name, "db", { clusterIP: "None", ports: [TCP] });
  const host = "db-0.east.db.shop.svc.clusterset.local";
  await eventually(async () => assert.match(await dig(west, host), /^[\d.]+$/));
  const address = await dig(west, host);
  const others = ["admin", "metrics"].map(
    (name) => `${address.replaceAll(".", "-")}.east.${name}.shop.svc.clusterset.local`,
  );
  await eventually(async () => (await digInOrder(west, reverseName(address), "PTR")).length === 3);
  for (const transport of ["udp", "tcp"] as const)
    for (let count = 0; count < 10; count += 1)
      assert.deepEqual(await digInOrder(west, reverseName(address), "PTR", transport), [host, ...others]);
  for (const name of ["db", "metrics", "admin"]) unexportService(east, name);
});

test("no command repeats the password of a connection string", async () => {
  const cart = "cart.shop.svc.clusterset.local";
  for (const [code, expected, ...args] of [
    [0, /shop\/cart \(ClusterSetIP/, "explain", `${cart}:80,password=S3cret`],
    [0, /shop\/cart \(ClusterSetIP/, "explain", `password=x@S3cret.shop host=${cart}`],
    [3, /got a text that may contain a password/, "explain", "user=app password=S3cret"],
    [3, /got a text that may contain a password/, "trace", `app/S3cret@${cart}:1521/orders`],
    [3, /got "db-0.east.cart.shop"/, "promote", "--clear", "host=db-0.east.cart.shop password=S3cret"],
    [3, /got "cart.shop"/, "drain", "west", "--service", "redis://:S3cret@cart.shop"],
  ] as const) {
    const [name, ...rest] = args;
    const result = await causeway(name, ...rest, "--context=east", "--request-timeout=100s");
    const output = result.stdout + result.stderr;
    assert.equal(result.code, code, output);
    assert.match(output, expected);
    assert.doesNotMatch(output, /s3cret/i);
  }
});

test("the reports say that a namespace is being deleted, until it is gone", async () => {
  const setFinalizers = (finalizers: readonly string[]) =>
    west.api.storage.patch("namespaces", { name: "lab" }, { metadata: { finalizers } });
  for (const { api } of demo.clusters) api.storage.create("namespaces", { metadata: { name: "lab" } });
  serve(east, "web", "cart", { ports: [TCP] }, "lab");
  setFinalizers(["example.com/hold"]);
  west.api.storage.delete("namespaces", { name: "lab" });
  await awaitCommand("status --context west", 0, /NamespaceMissing.* is being deleted here/);
  await expectCommand("check --only services --context west", 0, /is being deleted here/);
  const explained = await expectCommand(
    "explain lab/web --context west",
    1,
    /Namespace lab is being deleted/,
  );
  assert.doesNotMatch(explained, /does not exist|create it|no ready TCP endpoint/);
  await expectCondition(east, "lab/web", "Imported", /; west: the namespace is being deleted$/);
  const { headline, problems } = await readJson<Overview>(
    `http://127.0.0.1:${west.ports.http}/page/overview`,
  );
  assert.deepEqual(headline.sentences, ["Not imported, because west is deleting the namespace: lab/web."]);
  assert.match(problems[0]!.advice!, /once it is gone/);

  setFinalizers([]);
  const missing = await awaitCommand("explain lab/web --context west", 1, /does not exist.*create it/);
  assert.doesNotMatch(missing, /no ready TCP endpoint/);
  await expectCondition(east, "lab/web", "Imported", /; west: the namespace does not exist$/);
  unexportService(east, "web", "lab");
});

test("drain suggests no restart for a ClusterSet IP with only UDP ports, unless a data plane is unknown or Cilium", async () => {
  const specs = {
    flows: { ports: [UDP] },
    pods: { ports: [UDP], clusterIP: "None" },
    mixed: { ports: [UDP, TCP] },
  };
  for (const [name, spec] of Object.entries(specs)) {
    for (const cluster of [east, west]) {
      deploy(cluster, name);
      serve(cluster, name, name, spec);
    }
    await expectUsedIn(demo.clusters, name, "east,west");
  }
  const unneeded = /^No restart is needed for shop\/flows: UDP flows move with the drain.$/m;
  const alone = await expectCommand(`drain west --service shop/flows ${CONTEXTS}`, 0, unneeded);
  assert.doesNotMatch(alone, /Open connections|reconnect/);
  await expectUsedIn(demo.clusters, "flows", "east");
  await expectCommand(`drain west ${CONTEXTS}`, 0, unneeded, /reconnect west/);
  const reconnect = `reconnect west ${CONTEXTS} -n shop --dry-run`;
  const planned = await expectCommand(
    reconnect,
    1,
    ...["cart", "mixed", "pods"].map((name) => new RegExp(`^ +shop/${name} `, "m")),
  );
  assert.doesNotMatch(planned, /flows/);

  const annotateNodes = (change: string) =>
    kubectl.ok(`--context north annotate nodes --all kube-router.io/pod-cidr${change}`);
  await annotateNodes("=unknown");
  await awaitCommand("status --context north", 1, /DataPlaneUnknown/);
  await expectCommand(reconnect, 1, /^ +shop\/flows /m);
  await annotateNodes("-");
  await awaitCommand(reconnect, 1, /^(?!.*flows)/s);

  // The clients in west keep their sockets, because the pods are still in their own Service.
  west.api.storage.create(CRDS, CILIUM_NODES_CRD);
  await awaitCommand(reconnect, 1, /^ +shop\/flows /m);
  const onCilium = await expectCommand(`drain west --service shop/flows ${CONTEXTS}`, 0, /reconnect west/);
  assert.doesNotMatch(onCilium, unneeded);
  west.api.storage.delete(CRDS, CILIUM_NODES_CRD.metadata);
  west.api.storage.patch(MEMBERS, { name: west.id }, { spec: { drain: null } });
  for (const name of Object.keys(specs)) for (const cluster of [east, west]) unexportService(cluster, name);
});

test("a conflict of ports is described in a sentence", async () => {
  serve(east, "ports", "cart", { ports: [TCP] });
  serve(west, "ports", "cart", { ports: [{ ...TCP, port: 81 }, UDP] });
  const sentence =
    /the import has the ports of all exports, and where they clash it follows "east", the oldest/;
  await expectCondition(west, "shop/ports", "Conflict", sentence);
  await awaitCommand("explain shop/ports --context north", 0, sentence);
  for (const cluster of [east, west]) unexportService(cluster, "ports");
});

test("ui shows that clusters without contact use different primaries", async () => {
  for (const cluster of [east, west]) deployIn(cluster, "split");
  await expectUsedIn(demo.clusters, "split", "east,west");
  await awaitCommand(`promote shop/split --to east ${CONTEXTS}`, 0);
  await using ui = await startUi(demo.kubeconfig, ["east", "west", "north"]);
  const expectLevels = (isCritical: boolean) =>
    eventually(async () => {
      const views = await readJson<readonly View[]>(`${ui.url}page/views`);
      assert.deepEqual(
        views.map(({ cluster, level }) => [cluster, level === "critical"]),
        demo.clusters.map(({ id }) => [id, isCritical]),
      );
    });
  {
    using _ = cutLinks(folder, "east-west", "east-north");
    await expectCommand("promote shop/split --to west --contexts west,north", 0);
    // Until the daemons notice the lost links, they report the disagreement themselves. Requests for the views renew the comparison.
    await eventually(async () => {
      await expectLevels(true);
      const { headline, problems } = await readJson<Overview>(`${ui.url}views/2/page/overview`);
      assert.match(headline.title, /shop\/split/);
      assert.match(
        problems[0]!.examples[0]!.message,
        /in east use east with term 1; .* west, north use west/,
      );
      assert.match(
        problems[0]!.primarySteps![0]!.advice,
        /The newest promotion of shop\/split is that of west/,
      );
    });
  }
  await expectUsedIn(demo.clusters, "split", "west");
  await expectLevels(false);
});

/** Lets east prefer its own pods of cart, so that its derived Service selects them. */
async function selectLocalPods(): Promise<void> {
  const metadata = { name: "cart", namespace: "shop" };
  const policy = { apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata };
  const input = JSON.stringify({ ...policy, spec: { targetRef: { name: "cart" } } });
  await kubectl.ok("--context east create -f -", [], { input });
  const selecting = { namespace: "shop", labelSelector: "causeway.dev/own-endpoints" };
  await eventually(() => east.api.storage.list("services", selecting).length > 0);
}

test("promote says to keep a stopped primary stopped while its Service cannot be written, and explain names the refusal once", async () => {
  const writes = { resource: "services", verbs: ["update"] } as const;
  const advice = "Keep the copy in east stopped until the term is confirmed";
  await selectLocalPods();
  using outage = new DisposableStack();
  outage.use(east.api.faults.add(writes, { kind: "answer", code: 503 }));
  east.api.storage.patch(DEPLOYMENTS, { namespace: "shop", name: "cart" }, { spec: { replicas: 0 } });
  using promote = new ShellCommand(
    `exec src/cli/causeway promote shop/cart --to west --force ${CONTEXTS} --timeout 10m --request-timeout 100s`,
  );
  await eventually(async () =>
    assert.match(promote.output, new RegExp(`^Waiting for east.* to follow term 1. ${advice}`, "m")),
  );

  using _ = east.api.faults.add(writes, { kind: "deny", webhook: "policy.example.com", message: "not now" });
  outage.dispose();
  assert.equal(await promote.ended(), 1, promote.output);
  assert.match(promote.output, new RegExp(`^! east: not confirmed: .*${advice}.*not now`, "m"));
  await expectCondition(east, "shop/cart", "Imported", /refused with HTTP status \d+/);
  const explained = await expectCommand("explain shop/cart --context east", 2, /ImportRefused.*not now/);
  assert.equal(explained.match(/not now/g)?.length, 1, explained);
});

test("the exports of a cluster that has left name the way back, also for after an uninstall", async () => {
  west.api.storage.patch(MEMBERS, { name: west.id }, { spec: { leave: { drainSeconds: 0 } } });
  await expectCondition(
    west,
    "shop/cart",
    "Ready",
    /was uninstalled, install it again. Otherwise remove spec.leave/,
  );
});
