/** Two clusters with the same pod, Service and node ranges, one of them behind NAT. Each test depends on those before it. */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { run } from "../commands.ts";
import { PROMISED_SECONDS } from "../failures/promised-times.ts";
import { createNamespace, isReady, SHOP_POD, startPods, until } from "../failures/staged/pods.ts";
import { INTERNET_LINK, OPEN_PORTS } from "../harness/sites.ts";
import { Shell } from "../install/user.ts";
import { UNTIMED_VARIABLE } from "../options.ts";
import { HELLO, HELLO_PORTS, helloWorkload } from "../support/hello.ts";
import { endpointsOf } from "../support/objects.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { expectOutput, untilAnsweredBy, untilProblems } from "./expectations.ts";
import { addRoutes, inRouter, install, startTunnel, stepOf, type TunnelNode } from "./two-sites.ts";

const SHOP = "shop";
const DEAD_POD_MS = PROMISED_SECONDS.pod * 1_000;
const BROKEN_PATH_MS = PROMISED_SECONDS.path * 1_000;

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const DIRECTIONS = [
  [east, west],
  [west, east],
] as const;
const shell = new Shell();
const parts = new AsyncDisposableStack();
/** The addresses of the pods of the StatefulSet, in the order of their names. No address is in both clusters. */
const servers = new Map<TestCluster, readonly string[]>();
/** A client pod on each node. */
const clients = new Map<TestCluster, readonly string[]>();
let tunnels: readonly TunnelNode[];

before(async () => {
  assert.equal(
    east.facts.nodes[0]!.pidFile,
    undefined,
    "The clients need the programs of this machine: use --nodes stand-in",
  );
  assert.deepEqual(
    [east.facts.podCidrs, east.facts.serviceCidrs],
    [west.facts.podCidrs, west.facts.serviceCidrs],
  );
  await Promise.all([countPacketsOnLink(east), countPacketsOnLink(west)]);
  await Promise.all([startShop(east, 1), startShop(west, 4)]);
  assert.equal(new Set([...servers.values()].flat()).size, 4, "a response must show the cluster of its pod");
});
after(() => parts.disposeAsync());

/**
 * Starts clients, and a StatefulSet with one pod on each node. Its Services are `hello` (headless), `all` and `only-CLUSTER`.
 * @param clientsPerNode differs between the clusters, so that their servers get different addresses
 */
async function startShop(cluster: TestCluster, clientsPerNode: number): Promise<void> {
  const { nodes } = cluster.facts;
  await createNamespace(cluster, SHOP);
  const started = await startPods(
    cluster,
    SHOP,
    "client",
    Array.from({ length: clientsPerNode }, () => nodes).flat(),
  );
  clients.set(
    cluster,
    started.slice(0, nodes.length).map(({ name }) => name),
  );
  const workload = helloWorkload("StatefulSet", nodes.length);
  const selector = { app: HELLO };
  const apart = { labelSelector: { matchLabels: selector }, topologyKey: "topology.kubernetes.io/zone" };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } };
  const template = {
    metadata: { labels: selector },
    spec: { affinity, ...SHOP_POD },
  };
  await cluster.create(resourcePath("statefulsets", SHOP), {
    ...workload,
    spec: { ...workload.spec, template },
  });
  for (const name of [HELLO, "all", `only-${cluster.id}`]) {
    const spec = { selector, ports: HELLO_PORTS, ...(name === HELLO && { clusterIP: "None" }) };
    await cluster.create(resourcePath("services", SHOP), { metadata: { name }, spec });
  }
  await until(`the servers of ${cluster.id}`, async () => {
    const pods = (await cluster.pods(SHOP, `app=${HELLO}`)).filter(isReady);
    assert.equal(pods.length, nodes.length);
    servers.set(
      cluster,
      pods.map(({ status }) => status!.podIPs![0]!.ip),
    );
  });
}

/** Adds rules that count what leaves the site: WireGuard, gossip, ICMP errors about them, and everything else, with its destinations. */
async function countPacketsOnLink(cluster: TestCluster): Promise<void> {
  const known = Object.entries(OPEN_PORTS).map(
    ([protocol, port]) => `-p ${protocol} -m multiport --ports ${port} `,
  );
  for (const match of [...known, "-p icmp -m conntrack --ctstate RELATED ", "-m recent --rdest --set "])
    await inRouter(cluster, `iptables -w -t mangle -A POSTROUTING -o ${INTERNET_LINK} ${match}-j ACCEPT`);
}

function nameOf(service: string): string {
  return `${service}.${SHOP}.svc.clusterset.local.`;
}

/** Starts TCP and UDP requests to the ClusterSet IP of a service, from the pod on the node that has no tunnel. */
async function startTraffic(from: TestCluster, service: string, node = 1): Promise<Traffic> {
  let ip: string | undefined;
  await until(`the ClusterSet IP of ${service}`, async () => {
    ip = (await from.serviceImport(SHOP, service))?.spec.ips?.[0];
    assert.ok(ip);
  });
  return new Traffic(
    from,
    { tcp: `tcp=${ip}`, udp: `udp=${ip}` },
    { namespace: SHOP, pod: clients.get(from)![node]! },
  );
}

function assertMovedWithin(t: TestContext, traffic: Traffic, sinceMs: number, limitMs: number): void {
  for (const target of traffic.targets) {
    const { lost, lastLostMs } = traffic.stats(target, sinceMs);
    t.diagnostic(`${target}: ${lost} lost, the last after ${lastLostMs} ms`);
    assert.ok(lost > 0, "the failure has reached the client");
    if (process.env[UNTIMED_VARIABLE] === undefined)
      assert.ok(lastLostMs <= limitMs, `${target}: ${lastLostMs} ms`);
  }
}

test("before the tunnel exists, the translated path is reported as one that never worked", async (t) => {
  // Without this rule, the routers would send the daemons' checks over the link.
  const withoutRoute = (action: string) =>
    Promise.all(clusters.map((cluster) => inRouter(cluster, `ip route ${action} blackhole 10.200.0.0/14`)));
  await withoutRoute("add");
  const warnings = [
    /^! pods of east did not reach pods of west/m,
    /^! pods of west did not reach pods of east/m,
  ];
  t.diagnostic(await expectOutput(await install(shell), 0, ...warnings));
  for (const cluster of clusters) await untilProblems(cluster, /^PathNotVerified$/);
  const facts = clusters.map((cluster) => cluster.facts);
  tunnels = await startTunnel(facts, parts);
  await addRoutes(facts);
  await withoutRoute("delete");
});

test("with the tunnel, verify passes and no problem remains", async (t) => {
  await until("a reply through the tunnel", () => tunnels[1]!.run(stepOf("Test the tunnel")));
  t.diagnostic(
    await expectOutput(
      stepOf("Verify"),
      0,
      /returned 64 KiB/,
      /✓ east +2 of 2 nodes/,
      /✓ west +2 of 2 nodes/,
    ),
  );
  for (const cluster of clusters) await untilProblems(cluster, /^$/);
});

test("pods on every node reach the other site's ClusterSet IP over TCP and UDP", async () => {
  for (const cluster of clusters)
    for (const name of [HELLO, "all", `only-${cluster.id}`]) await cluster.export(SHOP, name);
  for (const [from, to] of DIRECTIONS) {
    using onTunnelNode = await startTraffic(from, `only-${to.id}`, 0);
    using onOtherNode = await startTraffic(from, `only-${to.id}`, 1);
    await Promise.all(
      [onTunnelNode, onOtherNode].map((traffic) => untilAnsweredBy(traffic, servers.get(to)!)),
    );
  }
});

test("the name of each pod of a StatefulSet leads to that pod, in both directions", async () => {
  for (const [from, to] of DIRECTIONS)
    for (const [at, address] of servers.get(to)!.entries()) {
      const name = nameOf(`${HELLO}-${at}.${to.id}.${HELLO}`);
      await until(name, async () => {
        const response = await from.exec(SHOP, clients.get(from)![1]!, `nc -w 2 ${name} 42 < /dev/null`);
        assert.ok(response.startsWith(`pod ip ${address}\n`), response);
      });
    }
});

test("a large transfer passes the tunnel, although its packets must be smaller", async () => {
  const [sender, receiver] = [clients.get(west)![1]!, clients.get(east)![1]!];
  const pods = await east.pods(SHOP, "app=client");
  const address = pods.find(({ metadata }) => metadata.name === receiver)!.status!.podIPs![0]!.ip;
  const received = east.exec(SHOP, receiver, "timeout 100 nc -dl 4200 | wc -c");
  await until("the transfer", async () => {
    const send = `head -c 2000000 /dev/zero | nc -N -w 20 ${address.replace("10.42.", "10.201.")} 4200 && echo sent`;
    assert.match(await west.exec(SHOP, sender, send), /sent/);
  });
  assert.equal((await received).trim(), "2000000");
});

test("traffic leaves a dead pod of the other site, and returns", async (t) => {
  const [dead, alive] = servers.get(west)!;
  const pod = (await west.pods(SHOP, `app=${HELLO}`))[0]!;
  const { namespace } = west.facts.nodes.find(({ name }) => name === pod.spec?.nodeName)!;
  const drop = (action: string) =>
    run("ip", ["netns", "exec", namespace, "iptables", "-w", action, "FORWARD", "-d", dead!, "-j", "DROP"]);
  using traffic = await startTraffic(east, "only-west");
  await untilAnsweredBy(traffic, [dead!, alive!]);
  const sinceMs = Date.now();
  await drop("-I");
  await untilAnsweredBy(traffic, [alive!]);
  await drop("-D");
  assertMovedWithin(t, traffic, sinceMs, DEAD_POD_MS);
  await untilAnsweredBy(traffic, [dead!, alive!]);
});

test("traffic leaves a site whose tunnel is cut, and returns when the tunnel starts again from its files", async (t) => {
  using inEast = await startTraffic(east, "all");
  using inWest = await startTraffic(west, "all");
  const everywhere = () =>
    Promise.all([inEast, inWest].map((traffic) => untilAnsweredBy(traffic, [...servers.values()].flat())));
  await everywhere();
  const sinceMs = Date.now();
  await tunnels[1]!.run("wg-quick down tunl-wg");
  await Promise.all([
    untilAnsweredBy(inEast, servers.get(east)!),
    untilAnsweredBy(inWest, servers.get(west)!),
  ]);
  await untilProblems(east, /PathBroken/);
  await tunnels[1]!.run("wg-quick up tunl-wg");
  for (const traffic of [inEast, inWest]) assertMovedWithin(t, traffic, sinceMs, BROKEN_PATH_MS);
  await everywhere();
});

/** Restarts the daemons of west, while one client there connects to an import from east and to a plain Service. */
async function countLossesInRestart(): Promise<Readonly<Record<"imported" | "plain", number>>> {
  const targets = {
    imported: `tcp=${(await west.serviceImport(SHOP, "only-east"))!.spec.ips![0]}`,
    plain: `tcp=${(await west.service(SHOP, "only-west"))!.spec.clusterIP}`,
  };
  using traffic = new Traffic(west, targets, { namespace: SHOP, pod: clients.get(west)![1]! });
  await untilAnsweredBy(traffic, servers.get(east)!, ["imported"]);
  const sinceMs = Date.now();
  const rollout = "kubectl -n causeway-system rollout";
  await shell.run(`${rollout} restart deployment causeway; ${rollout} status deployment causeway`, west);
  await untilAnsweredBy(traffic, servers.get(east)!, ["imported"]);
  return { imported: traffic.stats("imported", sinceMs).lost, plain: traffic.stats("plain", sinceMs).lost };
}

test("a restart of both replicas changes no address, and loses no request", async (t) => {
  const addresses = async () => ({
    ips: (await west.serviceImport(SHOP, "only-east"))?.spec.ips,
    endpoints: endpointsOf(await west.importedSlices(SHOP, "only-east")).flatMap((each) => each.addresses),
  });
  const first = await addresses();
  assert.deepEqual(
    new Set(first.endpoints),
    new Set(servers.get(east)!.map((each) => each.replace("10.42.", "10.201."))),
  );
  let lost = await countLossesInRestart();
  if (lost.imported > 0 && lost.plain > 0) {
    t.diagnostic(`a plain Service lost ${lost.plain} connections too, so the restart is repeated once`);
    lost = await countLossesInRestart();
  }
  assert.deepEqual(await addresses(), first);
  assert.equal(lost.imported, 0);
});

test("only WireGuard and gossip have crossed the link, also while the tunnel was down", async () => {
  for (const cluster of clusters) {
    const rules = await inRouter(cluster, "iptables -w -t mangle -vS POSTROUTING");
    const [wireGuard, gossip, , other] = Array.from(rules.matchAll(/^-A .* -c (\d+) /gm), ([, count]) =>
      Number(count),
    );
    const destinations = await inRouter(cluster, "cat /proc/net/xt_recent/DEFAULT");
    assert.ok(wireGuard! > 0 && gossip! > 0 && other === 0, `${cluster.id}:\n${rules}\n${destinations}`);
  }
});
