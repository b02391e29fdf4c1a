import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { test } from "node:test";
import { portBehind } from "../../../src/demo/clusters.ts";
import type { RunningCluster } from "../../../src/demo/demo.ts";
import { EXPORTS } from "../../daemon/kinds.ts";
import { enterOwnNetwork } from "../../support/own-network.ts";
import { findKubectl } from "../kubectl.ts";
import { useMonitoredShop } from "./monitored-shop.ts";

const configure = await enterOwnNetwork(async () => ({ KUBECTL: await findKubectl() }));
// With a full send buffer, TLS joins messages into records that take seconds on a slow link. The peer then counts as silent.
writeFileSync("/proc/sys/net/ipv4/tcp_wmem", "4096 2097152 4194304");
const { shop, expectAlerts } = await useMonitoredShop();
const { east, north, kubectl } = shop;

/** Drops the packets that match, until the result is disposed of. */
function dropPackets(match: string): Disposable {
  configure(`iptables -w -A INPUT ${match} -j DROP`);
  return { [Symbol.dispose]: () => configure(`iptables -w -D INPUT ${match} -j DROP`) };
}

/** Limits the rate at which a daemon sends on each of its open connections to peers. TCP's acknowledgements are exempt. */
function limitUpload({ daemon, ports }: RunningCluster, rate: string): void {
  const filter = [
    `sport = :${portBehind(ports.gossip)}`,
    ...shop.demo.clusters.map((peer) => `dport = :${peer.ports.gossip}`),
  ].join(" or ");
  const sockets = configure(`ss -Htnp state established ${filter}`).matchAll(
    /:(\d+) +\S+:(\d+) .*pid=(\d+)/g,
  );
  for (const [, from, to] of sockets.filter(([, , , pid]) => Number(pid) === daemon.pid)) {
    // An id must be unique for each connection, and has at most four hexadecimal digits.
    const id = `1:${Math.max(Number(from), Number(to)).toString(16)}`;
    configure(`tc class replace dev lo parent 1: classid ${id} htb rate ${rate} quantum 1500`);
    configure(
      `iptables -w -t mangle -A OUTPUT -p tcp --sport ${from} --dport ${to} -m length --length 70: -j CLASSIFY --set-class ${id}`,
    );
  }
}

/** Changes an export ten times a second, by a kilobyte that cannot be compressed, until the result is disposed of. */
function keepChanging({ api: { storage } }: RunningCluster, name: string): Disposable {
  return setInterval(() => {
    const spec = { exportedAnnotations: { "example.com/random": randomBytes(1_000).toString("base64") } };
    const changed = { ...storage.get(EXPORTS, { namespace: "shop", name })!, spec };
    storage.update(EXPORTS, changed);
  }, 100);
}

test("a firewall in front of a DNS server fires CausewayDnsDown", async () => {
  using _rule = dropPackets(`-p udp --dport ${north.ports.dns}`);
  await expectAlerts("north CausewayDnsDown");
});

test("a ready pod that does not answer probes fires CausewayEndpointsLeftOut", async () => {
  // The demo's pods are not processes, so one server accepts the connections to all their addresses.
  for (const cidr of east.podCidrs) configure(`ip route add local ${cidr} dev lo`);
  await using pods = createServer((socket) => socket.destroy()).listen(8080);
  await once(pods, "listening");
  const policy = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "FailoverPolicy",
    metadata: { namespace: "shop", name: "orders" },
    spec: { targetRef: { name: "orders" }, probe: { intervalSeconds: 1 } },
  };
  await kubectl.ok("--context north create -f -", [], { input: JSON.stringify(policy) });
  await expectAlerts();
  const address = await kubectl.ok(
    "--context east -n shop get pods -l app.kubernetes.io/name=orders -o jsonpath={.items[0].status.podIP}",
  );
  using _rule = dropPackets(`-d ${address}`);
  const [alert] = await expectAlerts("north CausewayEndpointsLeftOut east");
  assert.match(alert!.annotations.summary, /: 1$/);
  await kubectl.ok("--context north -n shop delete failoverpolicy orders");
});

test("more changes than the links can carry fire CausewayPropagationSlow, and later CausewayPeerLags", async () => {
  configure("tc qdisc add dev lo root handle 1: htb");
  limitUpload(east, "24kbit");
  using _changes = keepChanging(east, "orders");
  await expectAlerts("east CausewayPropagationSlow");
  await expectAlerts(
    "east CausewayPropagationSlow",
    "east CausewayPeerLags west",
    "east CausewayPeerLags north",
  );
  // Without any limit, the queued changes would arrive at once, and the peers would report TooManyHeads.
  limitUpload(east, "160kbit");
});
