import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { DnsServer } from "../../../src/dns/server.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { until } from "../../support/until.ts";
import { decode } from "../decode.ts";
import { framed, TcpClient, UdpClient } from "../raw-clients.ts";
import { BACKENDS, serveServices } from "../server-under-test.ts";
import { clusterSetIp, headless } from "../services.ts";
import { query } from "../wire.ts";

const CART = "cart.shop.svc.clusterset.local";
const BIG = "big.shop.svc.clusterset.local";
const SERVICES = [
  clusterSetIp("shop/cart", ["10.1.2.3"]),
  headless("shop/big", [
    {
      cluster: "east",
      endpoints: Array.from({ length: 1_000 }, (_, i) => ({ address: `10.0.${i >> 8}.${i & 255}` })),
    },
  ]),
];

test("openTcp continues to listen after the process had no file descriptor left (RFC 9210, 4)", async () => {
  const script = fileURLToPath(new URL("../few-descriptors.ts", import.meta.url));
  const child = spawn("/bin/sh", ["-c", `ulimit -n 64 && exec "${process.execPath}" "${script}"`], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  try {
    const [address] = (await once(child, "message")) as [HostPort];
    const clients: TcpClient[] = [];
    for (let i = 0; i < 100; i += 1) clients.push(await TcpClient.open(address));
    // The system accepts all connections, and the process can use only some of them.
    const answered = await Promise.all(
      clients.map((client) => client.ask(query(CART, "A")).catch(() => undefined)),
    );
    const count = answered.filter((reply) => reply !== undefined).length;
    assert.ok(count > 0 && count < clients.length, `${count} of ${clients.length} were answered`);
    for (const client of clients) client[Symbol.dispose]();
    let reply: Buffer | undefined;
    assert.equal(child.exitCode, null);
    for (let tries = 0; reply === undefined && tries < 100; tries += 1) {
      using client = await TcpClient.open(address);
      reply = await client.ask(query(CART, "A"));
    }
    assert.equal(decode(reply!).answers.length, 1);
  } finally {
    child.kill();
  }
});

for (const backend of BACKENDS)
  describe(`openTcp with backend ${backend}`, () => {
    let server: DnsServer;
    // These time limits are long enough for any machine. Tests of a time limit start another server.
    const limits = {
      idleMs: 600_000,
      frameMs: 600_000,
      stallMs: 600_000,
      maxConnections: 12,
      maxConnectionsPerSource: 8,
    };
    const connect = () => TcpClient.open(server.addresses[0]!);
    const allClosed = () =>
      until("connections of other tests are closed", () => server.stats().counts.connectionsOpen === 0);

    before(async () => {
      server = await serveServices(SERVICES, { limits, backend });
    });
    after(() => server.close());

    test("answers 200 pipelined queries (RFC 7766, 6.2.1.1)", async () => {
      using client = await connect();
      const ids = Array.from({ length: 200 }, (_, id) => id);
      client.socket.write(Buffer.concat(ids.map((id) => framed(query(CART, "A", { id })))));
      const seen = new Set<number>();
      for (const _ of ids) seen.add((await client.receive())!.readUInt16BE(0));
      assert.deepEqual(
        [...seen].sort((a, b) => a - b),
        ids,
      );
    });

    test("answers a query that arrives byte by byte (RFC 7766, 8)", async () => {
      using client = await connect();
      for (const byte of framed(query(CART, "A"))) {
        client.socket.write(Uint8Array.of(byte));
        await new Promise((resolve) => setImmediate(resolve));
      }
      assert.equal(decode((await client.receive())!).answers.length, 1);
    });

    test("answers a client that has closed its side (RFC 7766, 6.2.4)", async () => {
      using client = await connect();
      // The server cannot write all these replies at once, so it sends most of them after the half-close.
      client.socket.end(Buffer.concat(Array.from({ length: 200 }, () => framed(query(BIG, "A")))));
      for (let i = 0; i < 200; i += 1) assert.equal((await client.receive())?.readUInt16BE(6), 1_000);
      assert.equal(await client.receive(), undefined, "the server closes its side");
    });

    test("closes a connection with invalid data, after the replies to earlier queries (RFC 7766, 8)", async () => {
      // The last case looks like the beginning of a long query, so the server closes the connection only after `frameMs`.
      await using limited = await serveServices(SERVICES, { backend, limits: { ...limits, frameMs: 500 } });
      for (const garbage of [
        Buffer.from([0, 0]),
        Buffer.from([0, 11]),
        Buffer.from("GET / HTTP/1.1\r\n\r\n"),
      ]) {
        using client = await TcpClient.open(limited.addresses[0]!);
        client.socket.write(Buffer.concat([framed(query(CART, "A")), garbage]));
        assert.equal(decode((await client.receive())!).answers.length, 1);
        assert.equal(await client.receive(), undefined);
      }
    });

    test("answers a malformed message of maximum size, and the next one (RFC 1035, 4.2.2)", async () => {
      using client = await connect();
      const junk = Buffer.alloc(65_535, 0x3f);
      query(CART, "A").copy(junk);
      junk.writeUInt16BE(0xffff, 10);
      client.send(junk);
      assert.equal((await client.receive())![3], 1);
      assert.equal(decode((await client.ask(query(CART, "A")))!).answers.length, 1);
    });

    test("closes a connection that is idle for too long (RFC 7766, 6.2.3)", async () => {
      await using limited = await serveServices(SERVICES, { backend, limits: { ...limits, idleMs: 300 } });
      const startedMs = performance.now();
      using client = await TcpClient.open(limited.addresses[0]!);
      await client.ask(query(CART, "A"));
      assert.equal(await client.receive(), undefined);
      assert.ok(performance.now() - startedMs >= 300);
      assert.equal(limited.stats().counts.dropped.slow, 0);
    });

    test("closes a connection whose query is not complete in time (RFC 9210, 4)", async () => {
      await using limited = await serveServices(SERVICES, { backend, limits: { ...limits, frameMs: 200 } });
      using client = await TcpClient.open(limited.addresses[0]!);
      const trickle = setInterval(() => client.socket.write(Uint8Array.of(0)), 20);
      client.socket.write(Uint8Array.of(0xff));
      assert.equal(await client.receive(), undefined);
      clearInterval(trickle);
      assert.equal(limited.stats().counts.dropped.slow, 1);
    });

    test("closes the connection of a client that never reads, and serves others (CVE-2024-0760)", async () => {
      await using limited = await serveServices(SERVICES, { backend, limits: { ...limits, stallMs: 300 } });
      using client = await TcpClient.open(limited.addresses[0]!);
      using other = await TcpClient.open(limited.addresses[0]!);
      client.socket.pause();
      const closed = new Promise((resolve) => client.socket.once("close", resolve));
      const batch = Buffer.concat(Array.from({ length: 64 }, () => framed(query(BIG, "A"))));
      // The replies to all batches would have 100 MB.
      for (let i = 0; i < 100 && client.socket.writableLength < 2 ** 20; i += 1) {
        client.socket.write(batch);
        assert.equal(decode((await other.ask(query(CART, "A")))!).answers.length, 1);
      }
      await until("the server has closed the connection", () => limited.stats().counts.dropped.slow === 1);
      assert.ok(limited.stats().counts.replyBytes.tcp.sum < 40 * 2 ** 20);
      client.socket.resume();
      await closed;
    });

    test("closes the longest idle connection of a source at the limit per source (RFC 7766, 6.2.3)", async () => {
      await allClosed();
      const clients = [];
      for (let i = 0; i < 8; i += 1) {
        const client = await connect();
        clients.push(client);
        await client.ask(query(CART, "A"));
      }
      using newcomer = await connect();
      assert.equal(decode((await newcomer.ask(query(CART, "A")))!).answers.length, 1);
      assert.equal(await clients[0]!.receive(), undefined, "the first was idle for longest");
      assert.equal(decode((await clients[7]!.ask(query(CART, "A")))!).answers.length, 1);
      for (const client of clients) client[Symbol.dispose]();
    });

    test("closes the longest idle connection at the total limit (RFC 7766, 6.2.3)", async () => {
      await allClosed();
      const clients = [];
      for (let i = 0; i < limits.maxConnections; i += 1) {
        const client = await TcpClient.open(server.addresses[0]!, `127.0.0.${1 + (i % 3)}`);
        clients.push(client);
        await client.ask(query(CART, "A"));
      }
      using newcomer = await TcpClient.open(server.addresses[0]!, "127.0.0.9");
      assert.equal(decode((await newcomer.ask(query(CART, "A")))!).answers.length, 1);
      assert.equal(await clients[0]!.receive(), undefined, "the first was idle for longest");
      for (const client of clients) client[Symbol.dispose]();
    });

    test("closes a connection with an incomplete query at the limit (RFC 9210, 4)", async () => {
      await allClosed();
      const clients = [];
      for (let i = 0; i < 8; i += 1) {
        const client = await connect();
        // Send a query and the first byte of the next one. When the reply arrives, the server has received both.
        client.socket.write(Buffer.concat([framed(query(CART, "A")), Uint8Array.of(0)]));
        await client.receive();
        clients.push(client);
      }
      using newcomer = await connect();
      assert.equal(decode((await newcomer.ask(query(CART, "A")))!).answers.length, 1);
      assert.equal(await clients[0]!.receive(), undefined);
      for (const client of clients) client[Symbol.dispose]();
    });

    test("refuses a new connection if all others of its source are being answered (RFC 9210, 4)", async () => {
      const one = { ...limits, maxConnectionsPerSource: 1 };
      await using narrow = await serveServices(SERVICES, { backend, limits: one });
      using busy = await TcpClient.open(narrow.addresses[0]!);
      busy.socket.pause();
      const batch = Buffer.concat(Array.from({ length: 64 }, () => framed(query(BIG, "A"))));
      await until("the server stops reading", () => {
        busy.socket.write(batch);
        return busy.socket.writableLength > 2 ** 20;
      });
      using newcomer = await TcpClient.open(narrow.addresses[0]!);
      assert.equal(await newcomer.ask(query(CART, "A")), undefined);
      assert.equal(narrow.stats().counts.dropped.connections, 1);
    });

    test("answers over UDP while TCP is flooded (RFC 9210, 4)", async () => {
      await using udp = await UdpClient.open(server.addresses[0]!);
      const clients = await Promise.all(Array.from({ length: 8 }, connect));
      const flood = Buffer.concat(Array.from({ length: 200 }, () => framed(query(CART, "A"))));
      for (const client of clients) client.socket.write(flood);
      assert.equal(decode(await udp.ask(query(CART, "A"))).answers.length, 1);
      for (const client of clients) client[Symbol.dispose]();
    });
  });
