import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { test } from "node:test";
import {
  CONNECTION_LIMITS,
  type ConnectionLimits,
  limitConnections,
} from "../../src/http/connection-limits.ts";
import { serveHttp } from "../../src/http/server.ts";
import { facts } from "./facts.ts";

const LIMITS: ConnectionLimits = {
  ...CONNECTION_LIMITS,
  maxConnections: 12,
  maxConnectionsPerSource: 4,
  graceMs: 0,
  maxConnectionsInGrace: 100,
};

interface Served extends AsyncDisposable {
  readonly port: number;
}

async function serve(limits: ConnectionLimits): Promise<Served> {
  const server: Server = createServer((_request, response) => response.end("ok"));
  limitConnections(server, limits);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}

/** @param localAddress an address of this machine, from which the connection is opened */
async function hold(port: number, localAddress: string, bytes = "GET /livez HTTP/1.1\r\n"): Promise<Socket> {
  const socket = connect({ port, host: "127.0.0.1", localAddress });
  socket.on("error", () => {});
  await once(socket, "connect");
  socket.write(bytes);
  return socket;
}

function get(port: number, path = "/", localAddress = "127.0.0.1"): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request({ port, host: "127.0.0.1", localAddress, path, agent: false }, (response) => {
      response.resume();
      response.once("end", () => resolve(response.statusCode));
    })
      .once("error", reject)
      .end();
  });
}

test("limitConnections closes the connection that is idle for longest of a client with too many", async () => {
  await using server = await serve(LIMITS);
  const held: Socket[] = [];
  for (let count = 0; count < 4; count += 1) held.push(await hold(server.port, "127.0.0.2"));
  const closed = once(held[0]!, "close");
  assert.equal(await get(server.port, "/", "127.0.0.2"), 200);
  await closed;
  assert.ok(held.slice(1).every((socket) => !socket.destroyed));
  for (const socket of held) socket.destroy();
});

test("limitConnections closes a connection of the client with the most when the total is exceeded", async () => {
  await using server = await serve({ ...LIMITS, maxConnectionsPerSource: 100 });
  const other = await hold(server.port, "127.0.0.3", "GET / HTTP/1.1\r\nhost: x\r\n\r\n");
  await once(other, "data");
  const held: Socket[] = [];
  for (let count = 0; count < 40; count += 1) held.push(await hold(server.port, "127.0.0.2"));
  assert.equal(await get(server.port), 200);
  assert.equal(other.destroyed, false);
  other.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
  await once(other, "data");
  for (const socket of [...held, other]) socket.destroy();
});

test("limitConnections gives a new connection time to send its request", async () => {
  await using server = await serve({ ...LIMITS, graceMs: 600_000 });
  const probe = await hold(server.port, "127.0.0.2", "GET / HTTP/1.1\r\n");
  const knocking: Socket[] = [];
  for (let count = 0; count < 50; count += 1) knocking.push(await hold(server.port, "127.0.0.2"));
  probe.write("host: x\r\n\r\n");
  const [answer] = await once(probe, "data");
  assert.match(String(answer), /^HTTP\/1.1 200/);
  for (const socket of [...knocking, probe]) socket.destroy();
});

test("serveHttp answers probes while another client exceeds the limits", async () => {
  const address = { host: "127.0.0.1", port: 0 };
  const none = () => [];
  await using server = await serveHttp({
    probes: address,
    status: address,
    sources: {
      notReady: none,
      notes: none,
      metrics: async () => ({ contentType: "text/plain", text: "" }),
      status: () => facts(),
      explain: () => undefined,
      lookUpName: () => undefined,
      history: () => undefined,
      trace: () => undefined,
      whyNotImported: () => "",
      refusedExports: none,
      known: () => ({ cluster: new Set(), region: new Set(), zone: new Set() }),
      whatIf: async () => undefined,
      whatIfPaused: async () => undefined,
      whatIfPromoted: () => undefined,
      failed: (error) => assert.fail(String(error)),
    },
  });
  const { port } = server.probes;
  let isOver = false;
  const held = new Set<Socket>();
  const keepOpen = async (): Promise<void> => {
    const socket = await hold(port, "127.0.0.1");
    if (isOver) {
      socket.destroy();
      return;
    }
    held.add(socket);
    socket.once("close", () => {
      held.delete(socket);
      if (!isOver) keepOpen().catch(() => {}); // The server refuses connections after it has closed.
    });
  };
  for (let count = 0; count <= CONNECTION_LIMITS.maxConnections; count += 1) await keepOpen();
  for (let attempt = 0; attempt < 7; attempt += 1) assert.equal(await get(port, "/readyz"), 200);
  isOver = true;
  for (const socket of held) socket.destroy();
});
