import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import {
  MAX_CONNECTIONS,
  MAX_PROOFS_PER_SECOND,
  PathClient,
  PathServer,
  TIMEOUT_MS,
} from "../../src/checks/path-protocol.ts";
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

function createClient(clock = new VirtualClock(), forbidden?: string): PathClient {
  return new PathClient({ clock, verifier: () => testVerifier, whyForbidden: () => forbidden });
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

test("PathClient sends no data to an endpoint, and does not connect to a forbidden address", async () => {
  const received: Promise<Buffer>[] = [];
  const accepted = Promise.withResolvers<void>();
  using program = await startProgram((socket) => {
    received.push(buffer(socket));
    accepted.resolve();
  });
  using forbidding = createClient(undefined, "it is not granted");
  assert.deepEqual(await forbidding.connect(WEST, program), failed("not tried, because it is not granted"));
  assert.deepEqual(
    await forbidding.checkDaemon(WEST, program),
    failed("not tried, because it is not granted"),
  );
  using client = createClient();
  assert.deepEqual(await client.connect(WEST, program), RESPONDED);
  await accepted.promise;
  assert.deepEqual(await Promise.all(received), [Buffer.alloc(0)]);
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

test("PathServer limits the number of signatures per second", async () => {
  using server = await startServer(WEST);
  const request = () => buffer(connect(server.address).end(Buffer.alloc(16)));
  for (let count = 0; count < MAX_PROOFS_PER_SECOND; count += 1) assert.ok((await request()).length > 0);
  assert.equal((await request()).length, 0);
});

test("PathServer.start names the setting if the port is in use", async () => {
  using server = await startServer(WEST);
  await assert.rejects(startServer(WEST, server.address.port), /\(checks\.listen\): the port is in use/);
});
