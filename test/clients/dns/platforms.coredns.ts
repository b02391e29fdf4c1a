/** Starts real CoreDNS with the result of `install` for each platform. The file runs in a network namespace of its own. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { queryDns } from "../../../src/dns/dns-client.ts";
import { PodResolver } from "../../../src/dns/pod-resolver.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { reverseName } from "../../../src/model/network/reverse-zones.ts";
import { buildProgram } from "../../cluster/programs/build.ts";
import { serveServices } from "../../dns/server-under-test.ts";
import { clusterSetIp, headless } from "../../dns/services.ts";
import {
  coreDns,
  DAEMON,
  DnsObjects,
  daemonSettings,
  mainBlock,
  NODE_CACHE,
  nodeCache,
  PLATFORMS,
} from "../../setup/cluster-dns/platforms.ts";
import { enterOwnNetwork } from "../../support/own-network.ts";
import { until } from "../../support/until.ts";

const program = await buildProgram("coredns", undefined, console.log, new AbortController().signal);
const configure = await enterOwnNetwork();
for (const address of [DAEMON, NODE_CACHE]) configure(`ip address add ${address} dev lo`);

const ZONE = "clusterset.local";
const CART = `cart.shop.svc.${ZONE}`;
/** `kubernetes` needs an API server, and this build of CoreDNS lacks the other two. */
const OMITTED_PLUGINS = /^ +(?:(?:kubernetes|template) .*\n.*\n +\}|rewrite .*)\r?\n/gm;

/** With a port of its own, the daemon does not collide with a CoreDNS that listens on all addresses. */
const DAEMON_PORT = 5300;

const IMPORTED_PODS = [
  { address: "10.2.1.7", hostname: "db-0" },
  { address: "fd00:2:1::7", hostname: "db-1" },
];

function startDaemon() {
  const db = headless("shop/db", [{ cluster: "west", endpoints: IMPORTED_PODS }], {
    ipFamilies: ["IPv4", "IPv6"],
  });
  return serveServices([clusterSetIp("shop/cart", ["10.1.2.3"]), db], {
    listen: [{ host: DAEMON, port: DAEMON_PORT }],
  });
}

/** @param files by their paths in /etc/coredns */
async function startCoreDns(
  files: Readonly<Record<string, string>>,
  server: HostPort,
): Promise<AsyncDisposable> {
  await using parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(join(tmpdir(), "causeway-coredns-"))).path;
  mkdirSync(join(folder, "custom"));
  for (const [name, text] of Object.entries(files))
    writeFileSync(
      join(folder, name),
      text
        .replaceAll("\r\n", "\n")
        .replace(OMITTED_PLUGINS, "")
        .replaceAll("/etc/coredns", folder)
        .replaceAll(DAEMON, `${DAEMON}:${DAEMON_PORT}`),
    );
  const child = spawn(program, ["-conf", join(folder, "Corefile")]);
  const closed = once(child, "close");
  parts.defer(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
  await until(
    `CoreDNS listens on port ${server.port}`,
    () => child.exitCode !== null || output.includes("CoreDNS-"),
  );
  assert.equal(child.exitCode, null, output);
  return parts.move();
}

function filesOf(cluster: DnsObjects, name: string): Record<string, string> {
  const custom = Object.entries(cluster.filesOf("coredns-custom")).map(([key, text]) => [
    `custom/${key}`,
    text,
  ]);
  return { ...cluster.filesOf(name), ...Object.fromEntries(custom) };
}

async function assertForwards(server: HostPort): Promise<void> {
  assert.deepEqual(await new PodResolver([server], 30_000).checkForwarding(ZONE), { kind: "forwarded" });
  const { answers } = await queryDns({ server, transport: "udp", name: CART, type: "A", timeoutMs: 30_000 });
  assert.equal(answers[0]?.address, "10.1.2.3");
}

for (const { name, objects, changed, host = "127.0.0.1", port = 53 } of PLATFORMS)
  test(`CoreDNS starts and forwards the zone and the reverse ranges after install, for ${name}`, async () => {
    const cluster = new DnsObjects([
      ...objects,
      daemonSettings({ reverseRanges: ["10.2.0.0/23", "fd00:2::/47"] }),
    ]);
    await cluster.install();
    await using _daemon = await startDaemon();
    await using _ = await startCoreDns(filesOf(cluster, changed.replace("-custom", "")), { host, port });
    await assertForwards({ host, port });
    for (const { address, hostname } of IMPORTED_PODS) {
      const query = { name: reverseName(address), type: "PTR", timeoutMs: 30_000 } as const;
      const { answers } = await queryDns({ server: { host, port }, transport: "udp", ...query });
      assert.equal(answers[0]?.domain, `${hostname}.west.db.shop.svc.${ZONE}`);
    }
  });

test("a node cache starts and forwards the zone with the block that install prints", async () => {
  const cluster = new DnsObjects([...coreDns(mainBlock()), ...nodeCache("node-local-dns")]);
  const [instruction = ""] = (await cluster.plan(NODE_CACHE)).instructions;
  const Corefile = cluster.filesOf("node-local-dns").Corefile + instruction.slice(instruction.indexOf("\n"));
  await using _daemon = await startDaemon();
  await using _ = await startCoreDns({ Corefile }, { host: NODE_CACHE, port: 53 });
  await assertForwards({ host: NODE_CACHE, port: 53 });
});

test("the daemon's check notices a dead address although CoreDNS still serves the known names", async () => {
  const server = { host: "127.0.0.1", port: 53 };
  const cluster = new DnsObjects(coreDns(mainBlock(), { tag: "v1.15.0" }));
  await cluster.install();
  const daemon = await startDaemon();
  await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
  await assertForwards(server);
  await daemon.close();
  assert.notEqual((await new PodResolver([server]).checkForwarding(ZONE)).kind, "forwarded");
  const { answers } = await queryDns({ server, transport: "udp", name: CART, type: "A", timeoutMs: 30_000 });
  assert.equal(answers.length, 1);
});

test("another plugin keeps the zone after install, until the printed step is taken", async () => {
  const server = { host: "127.0.0.1", port: 53 };
  const other = `    hosts /dev/null ${ZONE} {\n        10.9.9.9 ${CART}\n    }\n`;
  const cluster = new DnsObjects(coreDns(mainBlock(".:53", other.trim())));
  const { instructions } = await cluster.install();
  await using _daemon = await startDaemon();
  {
    await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
    const { answers } = await queryDns({
      server,
      transport: "udp",
      name: CART,
      type: "A",
      timeoutMs: 30_000,
    });
    assert.equal(answers[0]?.address, "10.9.9.9");
  }
  assert.match(instructions.join(), /remove that directive with its options, and repeat the command/);
  const files = cluster.filesOf("coredns");
  files.Corefile = files.Corefile!.replace(other, "");
  await cluster.install();
  await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
  await assertForwards(server);
});

test("a name that the main block serves survives install, and also the printed alternative", async () => {
  const server = { host: "127.0.0.1", port: 53 };
  const name = `legacy.shop.svc.${ZONE}`;
  const hosts = `hosts /dev/null {\n10.9.9.9 ${name}\nfallthrough\n}`;
  const cluster = new DnsObjects(coreDns(mainBlock(".:53", hosts)));
  const query = { server, transport: "udp", name, type: "A", timeoutMs: 30_000 } as const;
  const { instructions } = await cluster.install();
  await using _daemon = await startDaemon();
  {
    await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
    assert.equal((await queryDns(query)).answers[0]?.address, "10.9.9.9");
  }
  assert.ok(instructions.join().includes(`a server block for only ${name}`));
  cluster.filesOf("coredns").Corefile = `${mainBlock()}${name}:53 {\n${hosts}\n}\n`;
  await cluster.install();
  await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
  await assertForwards(server);
  assert.equal((await queryDns(query)).answers[0]?.address, "10.9.9.9");
});

test("the plan has an override exactly if CoreDNS does not give the daemon's answer", async () => {
  const server = { host: "127.0.0.1", port: 53 };
  const hosts = `hosts /dev/null {\n10.9.9.9 ${CART}\nfallthrough\n}`;
  const toDaemon = `forward . ${DAEMON}`;
  await using _daemon = await startDaemon();
  for (const blocks of [
    `${ZONE} {\n${toDaemon}\n}\nshop.svc.${ZONE} {\n${hosts}\n}`,
    `${ZONE} {\n${toDaemon}\n}\nshop.svc.${ZONE} {\n${toDaemon}\n}`,
    `${ZONE} {\n${toDaemon}\n${hosts}\n}`,
    `${ZONE} {\n${toDaemon} {\nexcept ${CART}\n}\n}`,
    `${ZONE} {\n${toDaemon}\nforward ${CART} 127.0.0.1:9\n}`,
  ]) {
    const cluster = new DnsObjects(coreDns(`${mainBlock()}${blocks}\n`));
    const { overrides } = await cluster.plan();
    await using _ = await startCoreDns(filesOf(cluster, "coredns"), server);
    const { answers } = await queryDns({
      server,
      transport: "udp",
      name: CART,
      type: "A",
      timeoutMs: 30_000,
    });
    assert.equal(overrides.length, answers[0]?.address === "10.1.2.3" ? 0 : 1, blocks);
  }
});
