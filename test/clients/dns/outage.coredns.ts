import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { decode } from "../../dns/decode.ts";
import { UdpClient } from "../../dns/raw-clients.ts";
import { serveServices, update } from "../../dns/server-under-test.ts";
import { clusterSetIp, headless } from "../../dns/services.ts";
import { opt, query } from "../../dns/wire.ts";
import {
  type Answer,
  BLOCKS,
  type Block,
  DAEMON,
  DAEMON_ADDRESS,
  NOERROR,
  NXDOMAIN,
  resolve,
  startBlock,
} from "./coredns-block.ts";
import { buildCoreDnsVersion } from "./coredns-versions.ts";

/** Longer than any TTL of the daemon. After this time, CoreDNS queries the daemon again or serves a stale answer. */
const EXPIRED_MS = 6_500;

before(async () => {
  for (const { version } of BLOCKS) await buildCoreDnsVersion(version);
});

const nameOf = (service: string) => `${service}.shop.svc.clusterset.local`;
const answer = (...addresses: readonly string[]): Answer => ({ rcode: NOERROR, addresses });
const denial: Answer = { rcode: NXDOMAIN, addresses: [] };

/** Starts a server that accepts queries and connections but never answers. silent-daemon.bare.ts also drops packets, as a failed node does. */
async function startHangingServer({ host, port }: HostPort): Promise<AsyncDisposable> {
  const udp = createSocket("udp4");
  const tcp = createServer((socket) => socket.on("error", () => {}).resume());
  udp.bind(port, host);
  tcp.listen(port, host);
  await Promise.all([once(udp, "listening"), once(tcp, "listening")]);
  return {
    [Symbol.asyncDispose]: async () => {
      udp.close();
      tcp.close();
    },
  };
}

/** Returns the right answers during the outage. The name of each service describes what happened to the service before. */
function expectedAnswers({ file }: Block): ReadonlyMap<string, Answer> {
  return new Map([
    ["known", answer("10.1.0.1")],
    ["exported-after-denial", answer("10.1.0.2")],
    ["exported-again", answer("10.1.0.3")],
    ["ready-again", answer("10.9.0.1")],
    ["allocated", answer("10.1.0.5")],
    // Blocks for CoreDNS before 1.14.4 serve this stale address, because cached denials would hide services that exist.
    ["deleted", file === "coredns-1.14.4" ? denial : answer("10.1.0.4")],
  ]);
}

async function serveWithHistory(start: (daemon: HostPort) => ReturnType<typeof startBlock>) {
  const service = (name: string, ...ips: readonly string[]) => clusterSetIp(`shop/${name}`, ips);
  const pods = (ready: boolean) =>
    headless("shop/ready-again", [{ cluster: "east", endpoints: [{ address: "10.9.0.1", ready }] }]);
  const daemon = await serveServices(
    [
      service("known", "10.1.0.1"),
      service("exported-again", "10.1.0.3"),
      service("deleted", "10.1.0.4"),
      service("allocated"),
      pods(true),
    ],
    { ...DAEMON, listen: [DAEMON_ADDRESS] },
  );
  const coredns = await start(daemon.addresses[0]!);
  const names = ["known", "exported-after-denial", "exported-again", "ready-again", "allocated", "deleted"];
  const queryAll = () => Promise.all(names.map((name) => resolve(coredns, nameOf(name))));
  await queryAll();
  const removed = ["exported-again", "deleted"].map((name) => [service(name).service, undefined] as const);
  daemon.update(new Map(removed));
  update(daemon, [pods(false)]);
  await sleep(EXPIRED_MS);
  const denied = await queryAll();
  assert.deepEqual(
    denied.map(({ rcode }) => rcode),
    [NOERROR, NXDOMAIN, NXDOMAIN, NXDOMAIN, NOERROR, NXDOMAIN],
  );
  update(daemon, [
    service("exported-after-denial", "10.1.0.2"),
    service("exported-again", "10.1.0.3"),
    service("allocated", "10.1.0.5"),
    pods(true),
  ]);
  await sleep(EXPIRED_MS);
  await queryAll();
  await resolve(coredns, nameOf("known"), { type: "AAAA" });
  return { daemon, coredns };
}

describe("deploy/dns during an outage of the daemon", { concurrency: true }, () => {
  for (const block of BLOCKS) {
    const title = `CoreDNS ${block.version} with ${block.file}.Corefile`;

    test(`${title} serves the last known answers while no daemon responds`, async () => {
      const { daemon, coredns } = await serveWithHistory((address) => startBlock(block, address));
      await using _ = coredns;
      const [address] = daemon.addresses;
      await daemon.close();
      await sleep(EXPIRED_MS);
      const expected = expectedAnswers(block);
      const check = async (name: string, right: Answer, state: string) =>
        assert.deepEqual(
          await resolve(coredns, nameOf(name), { timeoutMs: 15_000 }),
          right,
          `${name}, ${state}`,
        );
      for (const state of ["daemon gone", "daemon gone for longer"])
        await Promise.all(Array.from(expected, ([name, right]) => check(name, right, state)));
      await using __ = await startHangingServer(address!);
      for (const state of ["daemon hangs", "daemon hangs for longer"])
        await Promise.all(Array.from(expected, ([name, right]) => check(name, right, state)));
      // musl queries both A and AAAA, and fails if one of the two queries fails.
      assert.deepEqual(await resolve(coredns, nameOf("known"), { type: "AAAA" }), answer());
    });

    test(`${title} has all addresses of a large service for clients without TCP`, async () => {
      const endpoints = Array.from({ length: 200 }, (_, i) => ({ address: `10.2.0.${i}` }));
      await using daemon = await serveServices([headless("shop/large", [{ cluster: "east", endpoints }])]);
      await using coredns = await startBlock(block, daemon.addresses[0]!);
      await using udp = await UdpClient.open(coredns.address);
      const count = async (options: Parameters<typeof query>[2]) =>
        decode(await udp.ask(query(nameOf("large"), "A", options))).answers.length;
      assert.equal(await count({}), 28);
      assert.equal(await count({ opt: opt({ size: 4_096 }) }), 200);
    });
  }
});
