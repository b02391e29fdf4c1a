/** Mistakes and failures around the manual's tunnel. In each, clients work, or the command of the manual names the fault. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { createNamespace, startPods, until } from "../failures/staged/pods.ts";
import { INTERNET_LINK } from "../harness/sites.ts";
import { Shell } from "../install/user.ts";
import { HELLO_PORTS } from "../support/hello.ts";
import { openClusters, resourcePath, type TestCluster } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { expectOutput, untilAnsweredBy, untilProblems } from "./expectations.ts";
import {
  addRoutes,
  inNamespace,
  inRouter,
  install,
  startTunnel,
  stepOf,
  type TunnelNode,
} from "./two-sites.ts";

const SHOP = "shop";
const STATUS = "kubectl causeway status --context east";
const CONNECT = "--only connect --timeout 30s";
const VERIFY_SHOP = `kubectl causeway verify --context east -n ${SHOP} ${CONNECT}`;
const VERIFY_PAIR = `kubectl causeway verify --contexts east,west ${CONNECT}`;

const { clusters } = openClusters();
const [east, west] = [clusters[0]!, clusters[1]!];
const parts = new AsyncDisposableStack();
let tunnels: readonly TunnelNode[];
let join: string;
/** The address of the pod of `cart` in west. */
let server: string;

before(async () => {
  const facts = clusters.map((cluster) => cluster.facts);
  tunnels = await startTunnel(facts, parts);
  await addRoutes(facts);
  join = await install(new Shell());
  for (const cluster of clusters) await createNamespace(cluster, SHOP);
  await exportPod(east, "cart");
  server = await exportPod(west, "cart");
});
after(() => parts.disposeAsync());

/** @returns the address of the pod, which runs on the node without the tunnel */
async function exportPod(cluster: TestCluster, name: string, podSpec?: object): Promise<string> {
  const [pod] = await startPods(cluster, SHOP, name, cluster.facts.nodes.slice(1), podSpec);
  const spec = { selector: { app: name }, ports: HELLO_PORTS };
  await cluster.create(resourcePath("services", SHOP), { metadata: { name }, spec });
  await cluster.export(SHOP, name);
  return pod!.address;
}

async function untilHealthy(): Promise<void> {
  await expectOutput(join, 0);
  for (const cluster of clusters) await untilProblems(cluster, /^$/);
}

test("join, status and verify name swapped translations, and join confirms the repair", async (t) => {
  const swapped = join.replaceAll(/=10\.20([12])/g, (_, site: string) => `=10.20${3 - Number(site)}`);
  const mapping = /10\.42\.0\.0\/16 of west is translated to 10\.201\.0\.0\/16/;
  const warnings = [
    /^! pods of east did not .*tried 10\.201\./m,
    /^! pods of west did not .*tried 10\.202\./m,
    mapping,
  ];
  t.diagnostic(await expectOutput(swapped, 0, ...warnings));
  await untilProblems(east, /PathNotVerified/);
  t.diagnostic(
    await expectOutput(
      STATUS,
      1,
      /New connections to shop\/cart have moved/,
      /west is only a last resort/,
      mapping,
    ),
  );
  t.diagnostic(await expectOutput(VERIFY_SHOP, 0, /receive no traffic: the addresses in west/));
  t.diagnostic(await expectOutput(VERIFY_PAIR, 2, /✗ east to west .*10\.201\./));
  t.diagnostic(await expectOutput(join, 0, /^✓ pods of east reach/m, /^✓ pods of west reach/m));
  t.diagnostic(await expectOutput(VERIFY_SHOP, 0, /1 of 1 addresses in west/));
  // The results from before a change prove nothing.
  await expectOutput(swapped, 0, ...warnings);
});

test("UDP flows continue after a tunnel node has lost its table and its connection tracking", async () => {
  await untilHealthy();
  const tunnel = tunnels[0]!;
  // Without Docker or a firewall, a node that boots forwards packets by its default route, and records their connections.
  await tunnel.run("iptables -w -P FORWARD ACCEPT");
  await using undo = new AsyncDisposableStack();
  undo.adopt("iptables -w -P FORWARD DROP", async (command) => {
    await tunnel.run(command);
  });
  const address = server.replace("10.42.", "10.202.");
  const clients = (await startPods(east, SHOP, "client", east.facts.nodes)).map(({ name: pod }) =>
    undo.use(new Traffic(east, { flow: `flow=${address}`, tcp: `tcp=${address}` }, { namespace: SHOP, pod })),
  );
  const untilAnswered = () => Promise.all(clients.map((traffic) => untilAnsweredBy(traffic, [server])));
  await untilAnswered();
  await tunnel.run("wg-quick down tunl-wg; nft delete table tunnel; conntrack -F");
  await until("entries without the tunnel's NAT", async () =>
    assert.equal(
      (await tunnel.run(`conntrack -L -p udp -d ${address}`)).match(/UNREPLIED/g)?.length,
      clients.length,
    ),
  );
  await tunnel.run("wg-quick up tunl-wg");
  await untilAnswered();
  for (const cluster of clusters) await untilProblems(cluster, /^$/);
});

test("no packet leaves a tunnel node unencrypted while it boots, and its tunnel then starts", async () => {
  await untilHealthy();
  const address = server.replace("10.42.", "10.202.");
  await using undo = new AsyncDisposableStack();
  const rule = `FORWARD -o ${INTERNET_LINK} -d 10.200.0.0/13 -j DROP`;
  await inRouter(east, `iptables -w -I ${rule}`);
  undo.defer(async () => {
    await inRouter(east, `iptables -w -D ${rule}`);
  });
  const countLeaked = async () =>
    Number(/^\s*(\d+) /.exec(await inRouter(east, "iptables -w -xnvL FORWARD 1"))![1]);
  const sendDatagrams = () =>
    inNamespace(
      east.facts.nodes[1]!.namespace,
      `for _ in 1 2 3; do echo secret | socat -u - UDP-SENDTO:${address}:8125; done`,
    );
  for (const tunnel of tunnels) await tunnel.runEarlyUnits();
  await tunnels[0]!.run("iptables -w -P FORWARD ACCEPT");
  undo.defer(async () => {
    await tunnels[0]!.run("iptables -w -P FORWARD DROP");
  });
  for (const tunnel of tunnels) await tunnel.run("wg-quick down tunl-wg; nft delete table tunnel");

  await sendDatagrams();
  assert.equal(await countLeaked(), 0);
  // The control: without the route, the same datagrams arrive.
  await tunnels[0]!.run("ip route flush 10.200.0.0/13");
  await sendDatagrams();
  assert.ok((await countLeaked()) >= 3);

  await tunnels[0]!.runEarlyUnits();
  for (const tunnel of tunnels) await tunnel.run("wg-quick up tunl-wg");
  await untilHealthy();
  await expectOutput(VERIFY_SHOP, 0, /1 of 1 addresses in west/);
});

test("verify names a node without the route, and one whose packets the tunnel node does not forward", async (t) => {
  await untilHealthy();
  const forward = (action: string) => tunnels[1]!.run(`iptables -w ${action} FORWARD -o tunl-wg -j ACCEPT`);
  await inNamespace(east.facts.nodes[1]!.namespace, "ip route delete 10.200.0.0/13");
  await forward("-D");
  t.after(() => Promise.all([addRoutes([east.facts]), forward("-A")]));
  const lines = [
    /✗ east +1 of 2 nodes passed\n +✗ east, node east-2 /,
    /✗ west +1 of 2 nodes passed\n +✗ west, node west-2 /,
  ];
  t.diagnostic(await expectOutput(`${stepOf("Verify").trim()} ${CONNECT}`, 2, ...lines));
});

test("the tunnel passes a link that drops packets above 1400 bytes, and verify names a larger MTU", async (t) => {
  await untilHealthy();
  // The rule sees fragments after their reassembly.
  const rule = `FORWARD -o ${INTERNET_LINK} -p udp -m length --length 1401: -j DROP`;
  const limit = (action: string) =>
    Promise.all(clusters.map((each) => inRouter(each, `iptables -w ${action} ${rule}`)));
  const setMtu = (bytes: number) =>
    Promise.all(tunnels.map((each) => each.run(`ip link set tunl-wg mtu ${bytes}`)));
  await limit("-I");
  t.after(() => Promise.all([limit("-D"), setMtu(1_280)]));
  await expectOutput(VERIFY_PAIR, 0, /returned 64 KiB/);
  await setMtu(1_420);
  t.diagnostic(
    await expectOutput(VERIFY_PAIR, 2, /✗ east to west .*but not to 64 KiB.*MTU/, /✗ west to east .*MTU/),
  );
});

test("status and verify name a pod with hostNetwork, which the translation does not cover", async (t) => {
  await untilHealthy();
  await exportPod(east, "agent");
  const address = await exportPod(west, "agent", { hostNetwork: true });
  await until("the warning", async () =>
    t.diagnostic(
      await expectOutput(STATUS, 1, /shop\/agent may fail/, /outside its translated ranges.*50 %/),
    ),
  );
  t.diagnostic(
    await expectOutput(VERIFY_SHOP, 2, new RegExp(`✗ east to shop/agent .* in west failed: ${address}:42`)),
  );
});

test("the commands that remove the tunnel leave no interface, route, rule or file", async () => {
  await tunnels[1]!.run(stepOf("Remove the tunnel"));
  assert.doesNotMatch(
    await tunnels[1]!.run(
      "ip link; ip route; nft list tables; iptables -w -S; ls /etc/wireguard /etc/systemd/system",
    ),
    /tunl-wg|blackhole 10\.200|table ip tunnel|^key$/m,
  );
});
