import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createServer, type Server } from "node:http";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Server as TcpServer } from "node:net";
import { test } from "node:test";
import { promisify } from "node:util";
import { type ProbeOutcome, probeEndpoint } from "../../../src/health/probes/probe-endpoint.ts";
import type { ProbeRules } from "../../../src/model/failover.ts";

const NEVER = new AbortController().signal;

async function listening(server: TcpServer | Server): Promise<{ readonly port: number } & AsyncDisposable> {
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
      }),
  };
}

function probe(port: number, rules: Partial<ProbeRules>, signal = NEVER): Promise<ProbeOutcome> {
  const whole = { kind: "TCP", path: "/", service: "", timeoutMs: 2_000, ...rules } as const;
  return probeEndpoint(
    { address: "127.0.0.1", port, authority: "cart.shop.svc.clusterset.local", rules: whole },
    signal,
  );
}

test("probeEndpoint succeeds if a TCP connection is accepted, and fails if it is refused", async () => {
  const server = await listening(createTcpServer((socket) => socket.on("error", () => {})));
  assert.equal(await probe(server.port, {}), true);
  await server[Symbol.asyncDispose]();
  assert.equal(await probe(server.port, {}), false);
});

test("probeEndpoint succeeds for an HTTP status below 400 and follows no redirect", async () => {
  const requests: string[] = [];
  await using server = await listening(
    createServer((request, response) => {
      requests.push(`${request.headers.host} ${request.url}`);
      const code = Number(request.url?.slice(1));
      response.writeHead(code, { location: "/200" }).end("x".repeat(100_000));
    }),
  );
  for (const [code, isSuccess] of [
    [200, true],
    [302, true],
    [404, false],
    [503, false],
  ] as const)
    assert.equal(await probe(server.port, { kind: "HTTP", path: `/${code}` }), isSuccess, String(code));
  assert.deepEqual(
    requests,
    [200, 302, 404, 503].map((code) => `cart.shop.svc.clusterset.local /${code}`),
  );
});

test("probeEndpoint fails for status 101 and closes the connection", async () => {
  for (const lines of ["connection: upgrade\r\nupgrade: websocket\r\n", ""]) {
    const closed = Promise.withResolvers<void>();
    await using server = await listening(
      createTcpServer((socket) => {
        socket.on("error", () => {}).on("close", () => closed.resolve());
        socket.once("data", () => socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines}\r\n`));
      }),
    );
    assert.equal(await probe(server.port, { kind: "HTTP", timeoutMs: 300 }), false);
    await closed.promise;
  }
});

test("probeEndpoint sends a gRPC health check for the named service", async () => {
  const received: Buffer[] = [];
  let message = [8, 1];
  await using server = await listening(
    createHttp2Server().on("stream", (stream: ServerHttp2Stream, headers) => {
      assert.equal(headers[":path"], "/grpc.health.v1.Health/Check");
      stream.on("data", (bytes: Buffer) => received.push(bytes));
      stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
    }),
  );
  assert.equal(await probe(server.port, { kind: "GRPC", service: "cart" }), true);
  assert.deepEqual(Buffer.concat(received), Buffer.from("\0\0\0\0\x06\x0a\x04cart", "latin1"));
  message = [0x12, 2, 8, 2, 8, 1];
  assert.equal(await probe(server.port, { kind: "GRPC" }), true, "an unknown field is ignored");
  for (message of [[8, 2], [], [0x12, 9, 8, 1]])
    assert.equal(await probe(server.port, { kind: "GRPC" }), false);
});

test("probeEndpoint fails after its time limit", async () => {
  await using server = await listening(createTcpServer((socket) => socket.on("error", () => {}).resume()));
  for (const kind of ["HTTP", "GRPC"] as const)
    assert.equal(await probe(server.port, { kind, timeoutMs: 50 }), false, kind);
  assert.equal(await probe(server.port, { kind: "HTTP" }, AbortSignal.timeout(20)), false);
});

test("probeEndpoint returns undefined if no file descriptor is left", async () => {
  const program = `
    import { openSync } from "node:fs";
    import { probeEndpoint } from ${JSON.stringify(new URL("../../../src/health/probes/probe-endpoint.ts", import.meta.url).href)};
    const probe = (kind) => probeEndpoint(
      { address: "127.0.0.1", port: 1, authority: "cart", rules: { kind, path: "/", service: "", timeoutMs: 2_000 } },
      new AbortController().signal,
    );
    const fill = () => {
      for (let count = 0; ; count += 1) try { openSync("/dev/null"); } catch { return count; }
    };
    const results = [await probe("TCP")];
    for (const kind of ["TCP", "HTTP", "GRPC"]) {
      fill();
      let result = await probe(kind);
      while (fill() > 0) result = await probe(kind); // Node closed a file in between: try again.
      results.push(result);
    }
    console.log(results.join());`;
  const command = 'ulimit -n 64 && exec "$0" --input-type=module --eval "$1"';
  const { stdout } = await promisify(execFile)("sh", ["-c", command, process.execPath, program]);
  assert.equal(stdout, "false,,,\n");
});
