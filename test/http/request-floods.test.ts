import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CONNECTION_LIMITS } from "../../src/http/connection-limits.ts";
import type { HttpSources } from "../../src/http/server.ts";
import { serveSources, sources } from "./sources.ts";

const ROUTES = [
  ["/metrics", "metrics"],
  ["/readyz", "notes"],
  ["/status", "status"],
  ["/page/overview", "status"],
  ["/explain/shop/cart", "explain"],
  ["/trace/shop/cart", "trace"],
  ["/whatif?without=west", "known"],
] as const;

/** Counts the calls of one source: in total, and the most in one turn of the event loop. */
function countCalls(name: (typeof ROUTES)[number][1]) {
  const counts = { total: 0, mostInTurn: 0 };
  let inTurn = 0;
  const source = sources()[name] as (...args: unknown[]) => unknown;
  const overrides: Partial<HttpSources> = {
    [name]: (...args: unknown[]) => {
      counts.total += 1;
      inTurn += 1;
      counts.mostInTurn = Math.max(counts.mostInTurn, inTurn);
      if (inTurn === 1) void nextTurn().then(() => (inTurn = 0));
      return source(...args);
    },
  };
  return { counts, overrides };
}

async function open(url: string): Promise<Socket> {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  await once(socket, "connect");
  return socket.on("error", () => {});
}

/** Sends requests in one write, and returns the number of responses that arrive before the connection closes. */
async function pipeline(socket: Socket, path: string, count: number): Promise<number> {
  const head = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n`;
  socket.write(`${`${head}\r\n`.repeat(count - 1)}${head}Connection: close\r\n\r\n`);
  let received = "";
  socket.on("data", (chunk) => (received += String(chunk)));
  await new Promise((resolve) => socket.once("close", resolve));
  return received.match(/HTTP\/1\.1 \d{3} /g)?.length ?? 0;
}

for (const [path, name] of ROUTES) {
  test(`${path} does no work for a connection that sends too many requests at once`, async () => {
    const { counts, overrides } = countCalls(name);
    await using server = await serveSources(overrides);
    assert.equal(await pipeline(await open(server.url), path, 1_000), 0);
    assert.equal(counts.total, 0);
    assert.equal((await fetch(`${server.url}readyz`)).status, 200);
  });

  test(`${path} answers pipelined and concurrent requests without blocking the event loop`, async () => {
    const { counts, overrides } = countCalls(name);
    await using server = await serveSources(overrides);
    const sockets = await Promise.all(Array.from({ length: 10 }, () => open(server.url)));
    const answered = await Promise.all(sockets.map((socket) => pipeline(socket, path, 5)));
    assert.deepEqual(answered, Array(10).fill(5));
    assert(counts.mostInTurn <= 2, `${counts.mostInTurn} calls in one turn`);
  });
}

test("the limit of pipelined requests applies to all connections together", async () => {
  await using server = await serveSources();
  const sockets = await Promise.all(Array.from({ length: 50 }, () => open(server.url)));
  const count = CONNECTION_LIMITS.pipelinedPerSecond;
  const answered = await Promise.all(sockets.map((socket) => pipeline(socket, "/livez", count)));
  assert.deepEqual(new Set(answered), new Set([count, 0]));
  assert.equal(await pipeline(await open(server.url), "/livez", 1), 1);
});

test("/metrics shares one rendering among waiting requests, and never returns an earlier one", async () => {
  let count = 0;
  await using server = await serveSources({
    metrics: async () => ({ contentType: "text/plain", text: `${++count}` }),
  });
  assert.equal(await pipeline(await open(server.url), "/metrics", 50), 50);
  assert.equal(await (await fetch(`${server.url}metrics`)).text(), "2");
});

for (const route of ["explain", "trace"]) {
  test(`/${route} waits in the queue before it searches all exports for the reason of a 404`, async () => {
    const calls: string[] = [];
    await using server = await serveSources({
      trace: (service) => ({ service, cluster: "east", leader: true, changes: [] }),
      explain: () => void calls.push("explain"),
      whyNotImported: () => `${calls.push("why")}`,
    });
    assert.equal(await pipeline(await open(server.url), `/${route}/shop/other`, 2), 2);
    assert.deepEqual(calls, ["explain", "explain", "why", "why"]);
  });
}
