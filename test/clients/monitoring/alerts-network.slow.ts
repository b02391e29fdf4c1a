import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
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
const { east, north } = shop;
const limitedConnections = new Set<string>();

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
    if (limitedConnections.has(id)) continue;
    limitedConnections.add(id);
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

test("more changes than the links can carry fire CausewayPropagationSlow, and later CausewayPeerLags", async () => {
  configure("tc qdisc add dev lo root handle 1: htb");
  limitUpload(east, "24kbit");
  // A daemon may replace a slow connection with a new one, which needs the limit too.
  using limiting = setInterval(() => limitUpload(east, "24kbit"), 2_000);
  using _changes = keepChanging(east, "orders");
  await expectAlerts("east CausewayPropagationSlow");
  await expectAlerts(
    "east CausewayPropagationSlow",
    "east CausewayPeerLags west",
    "east CausewayPeerLags north",
  );
  clearInterval(limiting);
  // Without any limit, the queued changes would arrive at once, and the peers would report TooManyHeads.
  limitUpload(east, "160kbit");
});
