/** A Service whose ports `front` and `back` each have their own pods, through real daemons and commands. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { DEMO_HOST } from "../../../src/demo/ports.ts";
import { ENDPOINT_SLICES, SERVICES } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { Overview } from "../../../src/http/page/overview.ts";
import { awaitCommand, expectCommand } from "../../cli/common/expect-command.ts";
import { dig, exportService, status, unexportService } from "../../daemon/demo-clusters.ts";
import { EVENTS, IMPORTS } from "../../daemon/kinds.ts";
import { eventually } from "../../support/eventually.ts";
import { CONTEXTS, useDemo } from "./demo.ts";

// With slow heartbeats and a long Lease, a busy machine causes no failure that the commands would report.
const { demo, kubectl } = await useDemo({
  settings: { gossip: { heartbeatMs: 10_000 }, replica: { leaseMs: 60_000, renewMs: 40_000 } },
});
const [east, west] = demo.clusters as [RunningCluster, RunningCluster];
const PORTS = { front: 9_092, back: 9_093 } as const;
const namespace = "shop";

/** Exports a Service without a selector from east and west, each with two ready pods of `front`. */
function share(name: string, spec: object = {}): AsyncDisposable {
  const ports = Object.entries(PORTS).map(([name, port]) => ({ name, port }));
  for (const cluster of [east, west]) {
    const metadata = { namespace, name };
    cluster.api.storage.create(SERVICES, {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { ports, ...spec },
    });
    setPods(cluster, name, "front", [true, true]);
    exportService(cluster, name);
  }
  return {
    async [Symbol.asyncDispose]() {
      for (const cluster of [east, west]) unexportService(cluster, name);
      await eventually(`${name} is gone`, () => !east.api.storage.get(IMPORTS, { namespace, name }));
    },
  };
}

/** Lists the pods of a port in a slice of their own, as Kubernetes does for a named target port. */
function setPods(
  cluster: RunningCluster,
  service: string,
  port: keyof typeof PORTS,
  areReady: readonly boolean[],
): void {
  const { storage } = cluster.api;
  const metadata = {
    namespace,
    name: `${service}-${port}`,
    labels: { "kubernetes.io/service-name": service },
  };
  const endpoints = areReady.map((ready, at) => ({
    addresses: [`10.${cluster === east ? 10 : 20}.${port === "front" ? 91 : 92}.${at + 1}`],
    hostname: `${port}-${at}`,
    conditions: { ready, serving: ready },
  }));
  const ports = [{ name: port, port: PORTS[port], protocol: "TCP" as const }];
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata,
    addressType: "IPv4" as const,
    ports,
    endpoints,
  };
  if (storage.get(ENDPOINT_SLICES, metadata)) storage.patch(ENDPOINT_SLICES, metadata, { endpoints });
  else storage.create(ENDPOINT_SLICES, slice);
}

async function preferEast(name: string, more: object = {}): Promise<AsyncDisposable> {
  const spec = {
    targetRef: { name },
    mode: "ActivePassive",
    hold: { initialSeconds: 0, maxSeconds: 0 },
    ...more,
  };
  const policy = { apiVersion: "causeway.dev/v1alpha1", kind: "FailoverPolicy", metadata: { name }, spec };
  await kubectl.ok("--context east -n shop create -f -", [], { input: JSON.stringify(policy) });
  return {
    [Symbol.asyncDispose]: async () => {
      await kubectl.ok(`--context east -n shop delete failoverpolicy ${name}`);
    },
  };
}

function conditionOf(name: string): string {
  const { conditions } = east.api.storage.get(IMPORTS, { namespace, name })?.status ?? {};
  const { status, reason, message } = conditions?.find(({ type }) => type === "EndpointsAvailable") ?? {};
  return `${status} ${reason}: ${message}`;
}

function get(path: string): Promise<Response> {
  return fetch(`http://${DEMO_HOST}:${east.ports.http}${path}`);
}

async function pageStates(search: string): Promise<readonly string[]> {
  const { services } = (await (await get(`/page/overview?search=${search}`)).json()) as Overview;
  return services.map(({ state }) => state);
}

test("a port whose pods are all unready is a warning in every report, and only info once they are deleted", async () => {
  await using _ = share("broker");
  setPods(east, "broker", "back", [false, false]);
  setPods(west, "broker", "back", [false]);
  const message = /No endpoint can be used for port back: .*east has 0 of 2 endpoints ready/;
  await awaitCommand("explain shop/broker", 1, /! PortUnavailable: /, message, /west has 0 of 1/);
  await expectCommand("status", 1, /PortUnavailable/, message);
  await expectCommand("services", 1, /^shop\/broker .*! warning/m);
  assert.deepEqual(await pageStates("broker"), ["Warning"]);
  assert.match(
    await (await get("/metrics")).text(),
    /service_name="broker",state="warning",code="PortUnavailable"/,
  );
  await eventually("the import names the port", () =>
    /^True PortUnavailable: .* port back/.test(conditionOf("broker")),
  );

  for (const cluster of [east, west]) setPods(cluster, "broker", "back", []);
  await awaitCommand(
    "explain shop/broker",
    0,
    /PortWithoutPods: No pod has port back$/m,
    /back goes to nothing/,
  );
  await expectCommand("services", 0, /^shop\/broker .*normal/m);
  assert.deepEqual(await pageStates("broker"), ["Normal"]);
  await eventually("the import names the port", () =>
    conditionOf("broker").startsWith("True EndpointsReady: No pod has port back"),
  );

  for (const cluster of [east, west]) setPods(cluster, "broker", "front", [false]);
  assert.doesNotMatch(await awaitCommand("explain shop/broker", 2, /NothingReady/), /Port[UW]/);
});

test("an attached Service reports a port whose pods are only in a cluster that it excludes, or are unready", async () => {
  await using _ = share("queue");
  setPods(east, "queue", "back", [true]);
  const metadata = {
    namespace,
    name: "west-queue",
    annotations: { "causeway.dev/attach": "queue", "causeway.dev/attach-clusters": "west" },
  };
  const ports = [
    { name: "clients", port: PORTS.front },
    { name: "control", port: PORTS.back },
  ];
  east.api.storage.create(SERVICES, { apiVersion: "v1", kind: "Service", metadata, spec: { ports } });
  await awaitCommand("explain shop/west-queue", 0, /No pod has port control/);
  await eventually("a normal Event names the port", () =>
    east.api.storage
      .list(EVENTS)
      .some((event) => event.reason === "PortWithoutPods" && "type" in event && event.type === "Normal"),
  );
  setPods(west, "queue", "back", [false]);
  await awaitCommand("explain shop/west-queue", 1, /PortUnavailable: .* port control: west has 0 of 1/);
  assert.deepEqual(await pageStates("west-queue"), ["Warning"]);
  await expectCommand("explain shop/queue", 0);
  east.api.storage.delete(SERVICES, metadata);
});

for (const [name, spec] of [
  ["stream", {}],
  ["log", { clusterIP: "None" }],
] as const)
  test(`whatif lists a port that only one cluster serves, and drain leaves it there (${"clusterIP" in spec ? "headless" : "ClusterSet IP"})`, async () => {
    await using _ = share(name, spec);
    setPods(west, name, "back", [true]);
    const lost = new RegExp(`^ +PORT LOST +shop/${name}: port back would have no endpoints; now west$`, "m");
    await awaitCommand("whatif west", 1, /1 would lose a port/, lost);
    await awaitCommand("whatif west --contexts east,north", 1, lost);
    assert.doesNotMatch(await expectCommand("whatif east", 0), /PORT LOST/);
    const stays = new RegExp(`^ +STAYS +shop/${name}: port back would stay in west, because no other`, "m");
    await expectCommand(`drain west ${CONTEXTS}`, 0, stays, /Set the drain/);
    await expectCommand(`explain shop/${name}`, 1, /back goes to last resort: west/, /front goes to east/);
    await expectCommand(`undrain west ${CONTEXTS}`, 0);
  });

test("the SRV name of a port leads to a standby if only that has a ready pod for it, and the addresses stay", async () => {
  await using _ = share("ring", { clusterIP: "None" });
  for (const cluster of [east, west]) setPods(cluster, "ring", "back", [true]);
  await using _policy = await preferEast("ring", { dns: { headless: "Nearest" } });
  const name = "ring.shop.svc.clusterset.local";
  const backIs = (target: string) =>
    eventually(
      `back leads to ${target}`,
      async () => (await dig(east, `_back._tcp.${name}`, "SRV")) === `9093 back-0.${target}.${name}`,
    );
  await backIs("east");
  setPods(east, "ring", "back", [false]);
  await backIs("west");
  assert.equal(await dig(east, name), "10.10.91.1 10.10.91.2");
  assert.doesNotMatch(await dig(east, `_front._tcp.${name}`, "SRV"), /west/);
  await expectCommand(
    "explain shop/ring",
    0,
    /back goes to west/,
    /10.20.92.1 +chosen: .*only SRV records name it/,
  );
  await expectCommand("status -n shop", 0, /east 100 % for address records; west 100 % for back/);

  setPods(west, "ring", "back", [false]);
  await awaitCommand("explain shop/ring", 1, /PortUnavailable: .* port back/);
});

test("missing pods of one port move traffic of the other, unless each kind of pod has its own Service", async () => {
  const sharesOf = async (service: string) => {
    const { traffic } = (await status(east)).imports.find((each) => each.service === `shop/${service}`) ?? {};
    const { shares = [] } = traffic?.byPort?.find(({ ports }) => ports.includes("front")) ?? traffic ?? {};
    return shares.map(({ cluster }) => cluster).join();
  };
  await using _mixed = share("mixed");
  await using _front = share("only-front", { ports: [{ name: "front", port: PORTS.front }] });
  const six = (ready: boolean) => Array.from({ length: 6 }, () => ready);
  for (const cluster of [east, west]) setPods(cluster, "mixed", "back", six(true));
  await using _first = await preferEast("mixed", { mode: "Spill" });
  await using _second = await preferEast("only-front", { mode: "Spill" });
  await eventually("east has all traffic", async () => (await sharesOf("mixed")) === "east");
  setPods(east, "mixed", "back", six(false));
  await awaitCommand("explain shop/mixed", 0, /back goes to west/);
  setPods(east, "mixed", "back", []);
  await eventually("west gets a part of front", async () => (await sharesOf("mixed")).includes("west"));
  assert.equal(await sharesOf("only-front"), "east");
});
