import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { constants } from "node:os";
import { test } from "node:test";
import { completeHandshake, Handshakes } from "../../src/health/handshake/handshakes.ts";
import { resultOfError } from "../../src/health/handshake/result.ts";
import { HalfOpenSockets } from "../../src/health/handshake/sockets.ts";

const skip = process.platform !== "linux" && "needs Linux";
const TIMEOUT_MS = 60_000;

async function listen(host: string) {
  const server = createServer((socket) => socket.on("error", () => {}).destroy()).listen(0, host);
  await once(server, "listening");
  const seen = { count: 0 };
  server.on("connection", () => {
    seen.count += 1;
  });
  return Object.assign(server, { seen, at: { host, port: (server.address() as AddressInfo).port } });
}

test("Handshakes reach a server that sees no connection, also while the main thread stalls", {
  skip,
}, async () => {
  await using handshakes = (await Handshakes.start())!;
  await using server = await listen("127.0.0.1");
  const attempts = Array.from({ length: 300 }, () => handshakes.attempt(server.at, TIMEOUT_MS));
  await Promise.resolve();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  assert.deepEqual(new Set(await Promise.all(attempts)), new Set(["accepted"]));
  await Promise.all([completeHandshake(server.at, TIMEOUT_MS), once(server, "connection")]);
  // A busy machine can pause the thread, too. It starts 16 handshakes at a time.
  assert.ok(server.seen.count <= 1 + 16, `the server saw ${server.seen.count} of 301 connections`);
});

test("HalfOpenSockets continues a handshake whose errno has been overwritten", { skip }, async () => {
  await using server = await listen("127.0.0.1");
  for (const errno of [0, constants.errno.EAGAIN, constants.errno.ETIMEDOUT]) {
    const sockets = new HalfOpenSockets({ ...(await import("node:ffi")), getInt32: () => errno });
    for (const [host, result] of [
      [1, "accepted"],
      [2, "refused"],
    ] as const) {
      sockets.start([[0, [127, 0, 0, host], server.at.port, TIMEOUT_MS]]);
      assert.equal(sockets.wait(TIMEOUT_MS)[0]?.[1], result);
    }
  }
});

test("Handshakes and completeHandshake report a closed port as refused", { skip }, async () => {
  await using handshakes = (await Handshakes.start())!;
  await using server = await listen("127.0.0.1");
  // The port is in use for 127.0.0.1, so no other test listens on it for all addresses.
  const closed = { ...server.at, host: "127.0.0.2" };
  assert.equal(await handshakes.attempt(closed, TIMEOUT_MS), "refused");
  assert.equal(await completeHandshake(closed, TIMEOUT_MS), "refused");
});

test("resultOfError takes no evidence from a lack of ports, buffers, memory or descriptors", () => {
  for (const code of ["EADDRNOTAVAIL", "ENOBUFS", "ENOMEM", "EMFILE"])
    assert.equal(resultOfError(code), "unknown");
});
