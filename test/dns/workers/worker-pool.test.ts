import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv4 } from "node:net";
import { networkInterfaces } from "node:os";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pino } from "pino";
import type { DnsOptions } from "../../../src/dns/options.ts";
import { DnsServer } from "../../../src/dns/server.ts";
import { hostsOfInterfaces } from "../../../src/dns/sockets/host-addresses.ts";
import { loadLibc } from "../../../src/dns/sockets/libc.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { NEEDS_IPV6 } from "../../support/ipv6.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { addressesIn, decode } from "../decode.ts";
import { framed, TcpClient, UdpClient } from "../raw-clients.ts";
import {
  ANY_PORT,
  BACKENDS,
  recordingSpawn,
  serveServices,
  silentLog,
  update,
} from "../server-under-test.ts";
import { clusterSetIp } from "../services.ts";
import { query } from "../wire.ts";

const CART = query("cart.shop.svc.clusterset.local", "A");
const cart = clusterSetIp("shop/cart", ["10.1.2.3"]);
/** On 127.0.0.1, the connections of other tests occupy TCP ports, also for a minute after their end. No test connects from this address. */
const UNUSED_HOST = "127.0.0.153";

for (const backend of BACKENDS) {
  describe(`WorkerPool with backend ${backend}`, () => {
    const serveCart = (options: Partial<DnsOptions> = {}) => serveServices([cart], { backend, ...options });

    test("listens on several IPv4 and IPv6 addresses with UDP and TCP", NEEDS_IPV6, async () => {
      const hosts = ["127.0.0.1", "127.0.0.2", "::1"];
      await using server = await serveCart({ listen: hosts.map((host) => ({ host, port: 0 })) });
      assert.deepEqual(
        server.addresses.map(({ host }) => host),
        hosts,
      );
      assert.equal(server.stats().backend, backend);
      for (const address of server.addresses) {
        await using udp = await UdpClient.open(address);
        using tcp = await TcpClient.open(address);
        assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
        assert.deepEqual(addressesIn((await tcp.ask(CART))!), ["10.1.2.3"]);
      }
    });

    test(
      "accepts IPv4 on the IPv6 wildcard, unless an IPv4 address is listed as well",
      NEEDS_IPV6,
      async () => {
        await using both = await serveCart({ listen: [{ host: "::", port: 0 }] });
        const { port } = both.addresses[0]!;
        await using udp = await UdpClient.open({ host: "127.0.0.1", port });
        assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
        await both.close();
        const listen = ["0.0.0.0", "::"].map((host) => ({ host, port }));
        await using apart = await serveCart({ listen });
        assert.equal(apart.addresses.length, 2);
        for (const host of ["127.0.0.1", "::1"]) {
          await using client = await UdpClient.open({ host, port });
          assert.deepEqual(addressesIn(await client.ask(CART)), ["10.1.2.3"]);
        }
      },
    );

    for (const workers of [1, 2]) {
      test(
        `answers from the queried address on a wildcard, with ${workers} threads (RFC 2181, 4)`,
        NEEDS_IPV6,
        async () => {
          const loopback = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
          const hosts = [...loopback, ...hostsOfInterfaces()];
          for (const wildcard of ["0.0.0.0", "::"]) {
            const listen = [{ host: wildcard, port: 0 }];
            await using server = await serveCart({ listen, workers, hosts: () => hosts });
            const { port } = server.addresses[0]!;
            for (const host of hosts.filter((each) => isIPv4(each) || wildcard === "::")) {
              assert.equal(await sourceOfReply({ host, port }), host);
            }
          }
        },
      );
    }

    test("answers from an address that is added later, and loses no query at another", async () => {
      const clock = new VirtualClock();
      let hosts = ["127.0.0.1"];
      const listen = [{ host: "0.0.0.0", port: 0 }];
      await using server = await serveCart({ listen, clock, workers: 2, hosts: () => hosts });
      const { port } = server.addresses[0]!;
      await using unchanged = await UdpClient.open({ host: "127.0.0.1", port });
      const added = { host: "127.0.0.2", port };
      await sourceOfReply(added); // The wildcard socket answers for addresses that have no socket of their own.
      for (let turn = 0; turn < 5; turn += 1) {
        for (const known of [["127.0.0.1", added.host], ["127.0.0.1"]]) {
          hosts = known;
          for (let i = 0; i < 50; i += 1) unchanged.send(CART);
          await clock.advance(1_000);
          while (known.includes(added.host) && (await sourceOfReply(added)) !== added.host);
          // The replies of all turns together would not fit into the client's receive buffer.
          for (let i = 0; i < 50; i += 1) await unchanged.receive();
        }
      }
      await sourceOfReply(added);
    });

    test("reports a UDP port that is in use", async () => {
      await using taken = createSocket("udp4");
      taken.bind(0, UNUSED_HOST);
      await once(taken, "listening");
      const { port } = taken.address();
      await assert.rejects(serveCart({ listen: [{ host: UNUSED_HOST, port }] }), isPortTaken("UDP", port));
    });

    test("reports a TCP port that is in use, and closes the UDP socket", async (t) => {
      // The system chooses a port that is free for UDP too.
      const first = await serveCart({ listen: [{ host: UNUSED_HOST, port: 0 }] });
      const listen = first.addresses;
      await first.close();
      const taken = createServer().listen(listen[0]);
      t.after(() => taken.close());
      await once(taken, "listening");
      await assert.rejects(serveCart({ listen }), isPortTaken("TCP", listen[0]!.port));
      await once(taken.close(), "close");
      await (await serveCart({ listen })).close();
    });

    test("reports a port that another server shares among its threads", async () => {
      await using first = await serveCart({ workers: 2 });
      const listen = [first.addresses[0]!];
      await assert.rejects(
        DnsServer.start({ listen, log: silentLog, backend, workers: 2 }),
        (error) => error instanceof DaemonError && error.code === "PORT_TAKEN",
      );
    });

    test("answers with several threads, and adds up their counters", async () => {
      await using server = await serveCart({ workers: 3 });
      assert.equal(server.stats().threads.listening, backend === "ffi" ? 4 : 3);
      // The kernel chooses the thread by the client's port, so each thread gets some of the 60 queries.
      for (let i = 0; i < 60; i += 1) {
        await using udp = await UdpClient.open(server.addresses[0]!);
        assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
      }
      const { queries } = server.stats().counts;
      assert.deepEqual(queries, [{ transport: "udp", type: "A", rcode: "NOERROR", count: 60 }]);
    });

    test("replaces a thread that ends, with the same port and counters", async () => {
      const { spawn, workers } = recordingSpawn();
      await using server = await serveCart({ spawn });
      await using udp = await UdpClient.open(server.addresses[0]!);
      await udp.ask(CART);
      const { listening } = server.stats().threads;
      await workers.at(-1)!.terminate();
      const repeating = setInterval(() => udp.send(CART), 5);
      assert.deepEqual(addressesIn(await udp.receive()), ["10.1.2.3"]);
      clearInterval(repeating);
      const { threads, counts } = server.stats();
      assert.deepEqual(threads, { listening, restarts: 1 });
      assert.ok(counts.queries[0]!.count >= 2);
    });

    test("retries if the system refuses to start a thread", async () => {
      const { spawn, workers } = recordingSpawn();
      let refusals = 0;
      const failingSpawn: typeof spawn = (settings) => {
        if (refusals === 0) return spawn(settings);
        refusals -= 1;
        throw new Error("EAGAIN");
      };
      await using server = await serveCart({ spawn: failingSpawn });
      refusals = 2;
      await workers.at(-1)!.terminate();
      await using udp = await UdpClient.open(server.addresses[0]!);
      const repeating = setInterval(() => udp.send(CART), 5);
      assert.deepEqual(addressesIn(await udp.receive()), ["10.1.2.3"]);
      clearInterval(repeating);
      assert.equal(refusals, 0);
    });

    test("replaces a thread each time it ends", async () => {
      const { spawn, workers } = recordingSpawn();
      await using server = await serveCart({ spawn });
      await using udp = await UdpClient.open(server.addresses[0]!);
      for (let restarts = 1; restarts <= 3; restarts += 1) {
        const started = workers.length;
        await workers.at(-1)!.terminate();
        while (workers.length === started) await sleep(5);
        const repeating = setInterval(() => udp.send(CART), 5);
        await udp.receive();
        clearInterval(repeating);
        assert.equal(server.stats().threads.restarts, restarts);
      }
    });

    test("answers with the latest change when update has returned", async () => {
      await using server = await serveCart();
      await using udp = await UdpClient.open(server.addresses[0]!);
      for (let i = 0; i < 200; i += 1) {
        update(server, [clusterSetIp("shop/cart", [`10.1.2.${i}`])]);
        assert.deepEqual(addressesIn(await udp.ask(CART)), [`10.1.2.${i}`]);
      }
    });

    test("answers the queries that have arrived before it closes, over UDP and TCP", async () => {
      const server = await serveCart();
      await using udp = await UdpClient.open(server.addresses[0]!);
      using tcp = await TcpClient.open(server.addresses[0]!);
      await tcp.ask(CART);
      // Send more queries than the event loop reads in one turn.
      const ids = Array.from({ length: 200 }, (_, id) => id);
      for (const id of ids) udp.send(query("cart.shop.svc.clusterset.local", "A", { id }));
      tcp.socket.write(
        Buffer.concat(ids.map((id) => framed(query("cart.shop.svc.clusterset.local", "A", { id })))),
      );
      await sleep(0);
      const closing = server.close();
      for (const id of ids) {
        assert.equal((await udp.receive()).readUInt16BE(0), id);
        assert.equal((await tcp.receive())!.readUInt16BE(0), id);
      }
      assert.equal(await tcp.receive(), undefined);
      tcp.socket.end();
      await closing;
      assert.equal(server.stats().threads.restarts, 0);
      await assert.rejects(TcpClient.open(server.addresses[0]!));
    });

    test("does not wait for clients longer than graceMs", async () => {
      const server = await serveCart();
      using tcp = await TcpClient.open(server.addresses[0]!);
      await tcp.ask(CART);
      const closing = server.close(100);
      assert.equal(await Promise.race([closing.then(() => "closed"), sleep(3_000, "waiting")]), "closed");
    });

    test("drops queries from outside the permitted ranges, over UDP and TCP", NEEDS_IPV6, async () => {
      const listen = ["127.0.0.1", "::1"].map((host) => ({ host, port: 0 }));
      await using server = await serveCart({ listen, allow: ["127.0.0.0/8"] });
      await using allowed = await UdpClient.open(server.addresses[0]!);
      await using denied = await UdpClient.open(server.addresses[1]!);
      denied.send(CART);
      using tcp = await TcpClient.open(server.addresses[1]!);
      assert.equal(await tcp.ask(CART), undefined);
      // Loopback delivers packets in order, apart from short delays. So the denied query is counted after a few allowed ones.
      while (server.stats().counts.dropped.denied < 2) await allowed.ask(CART);
    });

    test("limits equal replies over UDP, sends some truncated, and does not limit exempt clients", async () => {
      const rateLimit = { repliesPerSecond: 5, slip: 2, exempt: [] };
      await using limited = await serveCart({ rateLimit });
      await using client = await UdpClient.open(limited.addresses[0]!);
      const other = query("cart.shop.svc.clusterset.local", "AAAA", { id: 0x5e17 });
      for (let i = 0; i < 40; i += 1) client.send(CART);
      client.send(other);
      const truncated: boolean[] = [];
      for (
        let reply = await client.receive();
        reply.readUInt16BE(0) !== 0x5e17;
        reply = await client.receive()
      ) {
        truncated.push(decode(reply).truncated);
      }
      const { dropped } = limited.stats().counts;
      assert.equal(dropped.limited + truncated.length, 40);
      assert.ok(dropped.limited >= 5 && truncated.includes(true), "some dropped, some truncated");
      assert.deepEqual(truncated.slice(0, 5), [false, false, false, false, false]);
      // Errors are not truncated.
      for (let i = 0; i < 40; i += 1) client.send(query("a.example", "A", { id: 7 }));
      client.send(query("cart.shop.svc.clusterset.local", "TXT", { id: 0x5e17 }));
      const rcodes = new Set<number>();
      for (let reply = await client.receive(); reply.readUInt16BE(0) === 7; reply = await client.receive())
        rcodes.add(reply[3]! & 15);
      assert.deepEqual([...rcodes], [5]);
      await using exempting = await serveCart({ rateLimit: { ...rateLimit, exempt: ["127.0.0.0/8"] } });
      await using resolver = await UdpClient.open(exempting.addresses[0]!);
      for (let i = 0; i < 40; i += 1) assert.equal(decode(await resolver.ask(CART)).truncated, false);
    });
  });
}

test("WorkerPool uses dgram if ffi does not work, and logs the reason once", async () => {
  const libc = await loadLibc();
  const broken = libc && { ...libc, sendmmsg: () => -1 };
  for (const [found, reason] of [
    [undefined, /needs 64-bit Linux and Node 26/],
    ...(broken === undefined ? [] : [[broken, /could not be sent/] as const]),
  ] as const) {
    const logged: string[] = [];
    const log = pino({}, { write: (line) => logged.push(line) });
    const loading = async () => found;
    await using server = await serveServices([cart], { backend: "auto", loadLibc: loading, log });
    assert.equal(server.stats().backend, "dgram");
    await using udp = await UdpClient.open(server.addresses[0]!);
    assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
    const lines = logged.filter((line) => line.includes("using dgram"));
    assert.equal(lines.length, 1);
    assert.match(lines[0]!, reason);
    await assert.rejects(serveServices([cart], { backend: "ffi", loadLibc: loading }), reason);
  }
});

test("defaultNameServers returns addresses of this machine for a wildcard", async () => {
  await using server = await serveServices([cart], { listen: [{ host: "0.0.0.0", port: 0 }] });
  await using udp = await UdpClient.open({ host: "127.0.0.1", port: server.addresses[0]!.port });
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const [first] = own.filter(({ family, internal }) => family === "IPv4" && !internal);
  const found = addressesIn(await udp.ask(query("ns.dns.clusterset.local", "A")));
  assert.deepEqual(found, first === undefined ? [] : [first.address]);
});

/**
 * Sends a query, and returns the source address of the reply. The query is sent from loopback. If the server did not set the
 * source address, the kernel would then choose a loopback address, which tests of other addresses detect.
 */
async function sourceOfReply(server: HostPort): Promise<string> {
  const isV4 = isIPv4(server.host);
  const socket = createSocket(isV4 ? "udp4" : "udp6");
  socket.bind(0, isV4 ? "127.0.0.1" : "::1");
  await once(socket, "listening");
  const ask = () => socket.send(CART, server.port, server.host);
  // Repeats the query, because a socket that is being closed for a removed address can lose it.
  const repeating = setInterval(ask, 100);
  ask();
  const [, from] = (await once(socket, "message")) as [Buffer, { address: string }];
  clearInterval(repeating);
  socket.close();
  return from.address;
}

function isPortTaken(transport: string, port: number): (error: unknown) => boolean {
  return (error) =>
    error instanceof DaemonError &&
    error.code === "PORT_TAKEN" &&
    error.message.includes(`${UNUSED_HOST} port ${port} (${transport})`);
}

if (BACKENDS.includes("ffi")) {
  test("WorkerPool with ffi answers from the queried address, even if no interface lists it", async () => {
    await using server = await serveServices([cart], {
      backend: "ffi",
      listen: [{ host: "0.0.0.0", port: 0 }],
    });
    const queried = { host: "127.0.0.77", port: server.addresses[0]!.port };
    assert.equal(await sourceOfReply(queried), queried.host);
  });

  test("WorkerPool with ffi loses no packet when a thread is replaced", async () => {
    const { spawn, workers } = recordingSpawn();
    await using server = await serveServices([cart], { backend: "ffi", spawn });
    await using udp = await UdpClient.open(server.addresses[0]!);
    const terminating = workers.at(-1)!.terminate();
    for (let id = 0; id < 100; id += 1) {
      udp.send(query("cart.shop.svc.clusterset.local", "A", { id }));
      if (id === 50) await terminating;
    }
    const ids = new Set<number>();
    while (ids.size < 100) ids.add((await udp.receive()).readUInt16BE(0));
    assert.equal(server.stats().threads.restarts, 1);
  });

  test("WorkerPool with ffi answers FORMERR to a packet longer than its buffer", async () => {
    await using server = await serveServices([cart], { backend: "ffi", listen: [ANY_PORT] });
    await using udp = await UdpClient.open(server.addresses[0]!);
    const long = Buffer.alloc(60_000, 0x3f);
    CART.copy(long);
    long.writeUInt16BE(1, 10); // One additional record, whose owner has no end.
    assert.equal(decode(await udp.ask(long)).rcode, "FORMERR");
    assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
  });
}

test("WorkerPool with dgram keeps the connections of other threads when one ends", async () => {
  const { spawn, workers } = recordingSpawn();
  await using server = await serveServices([cart], { backend: "dgram", spawn, workers: 2 });
  const clients = await Promise.all(Array.from({ length: 16 }, () => TcpClient.open(server.addresses[0]!)));
  for (const client of clients) await client.ask(CART);
  await workers[0]!.terminate();
  let alive = 0;
  for (const client of clients) {
    if ((await client.ask(CART)) !== undefined) alive += 1;
    client[Symbol.dispose]();
  }
  assert.ok(alive > 0 && alive < clients.length, `${alive} of ${clients.length} connections are open`);
});

test("WorkerPool with auto uses ffi if it works", async () => {
  await using server = await serveServices([cart], { backend: "auto" });
  assert.equal(server.stats().backend, BACKENDS.at(-1));
});

test("WorkerPool.close closes the sockets only once", async () => {
  const server = await serveServices([cart], { backend: BACKENDS.at(-1)! });
  await Promise.all([server.close(), server.close()]);
  // The next server reuses the numbers of the closed file descriptors. A second close of them would close its sockets.
  await using next = await serveServices([cart]);
  await server.close();
  await using udp = await UdpClient.open(next.addresses[0]!);
  assert.deepEqual(addressesIn(await udp.ask(CART)), ["10.1.2.3"]);
});
