import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import {
  MAX_CONNECTIONS,
  MAX_PROOFS_PER_SECOND,
  MAX_PROOFS_PER_SOURCE,
  PathClient,
  PathServer,
  TIMEOUT_MS,
} from "../../src/health/path-protocol.ts";
import type { ClusterId } from "../../src/model/names.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { EAST, WEST } from "../resolve/builders.ts";
import { silentLog } from "../support/silent-log.ts";
import { testIdentity, testVerifier } from "../support/test-identities.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const RESPONDED = { kind: "responded" };
const failed = (error: string) => ({ kind: "failed", error });

function startServer(cluster: ClusterId, port = 0): Promise<PathServer> {
  const identity = testIdentity(cluster);
  const listen = { host: "127.0.0.1", port };
  return PathServer.start({ listen, identity: () => identity, clock: new VirtualClock(), log: silentLog });
}

function createClient(clock = new VirtualClock()): PathClient {
  return new PathClient({ clock, verifier: () => testVerifier });
}

async function startProgram(onConnection: (socket: Socket) => void): Promise<HostPort & Disposable> {
  const server = createServer((socket) => onConnection(socket.on("error", () => {}).resume()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return { host: "127.0.0.1", port, [Symbol.dispose]: () => void server.close() };
}

test("checkDaemon succeeds only if the expected cluster responds", async () => {
  using server = await startServer(WEST);
  using client = createClient();
  assert.deepEqual(await client.checkDaemon(WEST, server.address), RESPONDED);
  assert.deepEqual(
    await client.checkDaemon(EAST, server.address),
    failed("cluster west responds, so the pod ranges overlap"),
  );
});

test("checkDaemon opens a new connection each time, and refuses a recorded response", async () => {
  using server = await startServer(WEST);
  const recorded = await buffer(connect(server.address).end(Buffer.alloc(16)));
  let connections = 0;
  using replay = await startProgram((socket) => {
    connections += 1;
    socket.end(recorded);
  });
  using client = createClient();
  for (const _ of [1, 2])
    assert.deepEqual(await client.checkDaemon(WEST, replay), failed("the signature is not valid"));
  assert.equal(connections, 2);
});

test("checkDaemon names a closed port and another program, and stops reading a long response", async () => {
  using client = createClient();
  using web = await startProgram((socket) => socket.end("HTTP/1.1 400 Bad Request\r\n\r\n"));
  using endless = await startProgram((socket) => socket.write(Buffer.alloc(1_000_000)));
  for (const program of [web, endless])
    assert.deepEqual(await client.checkDaemon(WEST, program), failed("another program responds"));
  web[Symbol.dispose]();
  assert.deepEqual(await client.checkDaemon(WEST, web), failed("connection refused"));
});

test("checkDaemon fails after the timeout if a program accepts the connection and does not respond", async () => {
  const clock = new VirtualClock();
  using client = createClient(clock);
  const requested = Promise.withResolvers();
  using silent = await startProgram((socket) => socket.on("data", requested.resolve));
  const outcome = client.checkDaemon(WEST, silent);
  await requested.promise;
  await clock.advance(TIMEOUT_MS);
  assert.deepEqual(await outcome, failed("connected, but no response"));
});

test("PathServer responds while another client holds the maximum number of connections", async () => {
  using server = await startServer(WEST);
  const idle: Socket[] = [];
  while (idle.length < MAX_CONNECTIONS) {
    idle.push(connect(server.address).resume());
    await once(idle.at(-1)!, "connect");
  }
  const evicted = once(idle[0]!, "close");
  using client = createClient();
  assert.deepEqual(await client.checkDaemon(WEST, server.address), RESPONDED);
  await evicted;
});

test("PathServer limits the signatures per second, for each client and for all together", async () => {
  using server = await startServer(WEST);
  const isServed = async (client: number) =>
    (await buffer(connect({ ...server.address, localAddress: `127.0.0.${client}` }).end(Buffer.alloc(16))))
      .length > 0;
  const clientCount = MAX_PROOFS_PER_SECOND / MAX_PROOFS_PER_SOURCE;
  for (let client = 1; client <= clientCount; client += 1) {
    for (let count = 0; count < MAX_PROOFS_PER_SOURCE; count += 1) assert.ok(await isServed(client));
    assert.equal(await isServed(client), false);
  }
  assert.equal(await isServed(clientCount + 1), false);
});

test("PathServer.start names the setting if the port is in use", async () => {
  using server = await startServer(WEST);
  await assert.rejects(startServer(WEST, server.address.port), /\(checks\.listen\): the port is in use/);
});
