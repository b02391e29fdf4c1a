/** The pipeline on the real client. The client has its own clock, so that no time limit expires while a test waits for a socket. */
import assert from "node:assert/strict";
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { createAuthority } from "../../../../src/certificates/authority.ts";
import {
  type ApiRequest,
  connectKubernetes,
  type KubeClient,
} from "../../../../src/kubernetes/client/client.ts";
import { fields } from "../../../../src/text/json.ts";
import type { MemoryApi } from "../../../kubernetes/memory-api.ts";
import { FakeApi } from "../../../support/fake-api.ts";
import { silentLog } from "../../../support/silent-log.ts";
import { until } from "../../../support/until.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { HalfFailureScene, KIND_COUNT, NEW_POD, OLD_POD, type SceneReplica } from "./scene.ts";

const ROOT = await createAuthority("Root");
const CLUSTER_CA = await ROOT.issueAuthority("Cluster");

/** Serves the scene's API over TLS, with a certificate from an intermediate CA. */
class Served implements AsyncDisposable {
  readonly scene = new HalfFailureScene();
  readonly clientClock = new VirtualClock();
  /** `port` is that of the client, and identifies the connection. */
  readonly requests: { readonly url: string; readonly port: number | undefined }[] = [];
  readonly sockets = new Set<Socket>();
  /** Returns whether it has taken the request. */
  intercept = (_request: Http2ServerRequest, _response: Http2ServerResponse): boolean => false;
  readonly #parts = new AsyncDisposableStack();

  async openClient(issuer = CLUSTER_CA): Promise<KubeClient> {
    const { certificatePem: cert, keyPem: key } = await issuer.issueServer({ hosts: ["127.0.0.1"] });
    const server = createSecureServer(
      { cert: `${cert}\n${ROOT.certificatePem}`, key, allowHTTP1: true },
      (request, response) => {
        this.requests.push({ url: request.url, port: request.socket.remotePort });
        if (!this.intercept(request, response))
          serve(this.scene.api, request, response).catch(() => response.destroy());
      },
    );
    server.on("connection", (socket: Socket) =>
      this.sockets.add(socket.on("close", () => this.sockets.delete(socket))),
    );
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    this.#parts.defer(() => void server.close());
    await using files = await FakeApi.start();
    const kubeconfig = await files.kubeconfig(
      {},
      {
        server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
        "certificate-authority-data": btoa(CLUSTER_CA.certificatePem),
      },
    );
    return this.#parts.use(await connectKubernetes({ kubeconfig, clock: this.clientClock, log: silentLog }));
  }

  async start(): Promise<SceneReplica & { readonly client: KubeClient }> {
    const client = await this.openClient();
    assert.equal((await client.request(READ)).status, 200);
    const replica = await this.scene.connect(client);
    await until(
      "the daemon exports",
      () => this.scene.podInWest() === OLD_POD && this.count(/watch=/) >= KIND_COUNT,
    );
    return { ...replica, client };
  }

  count(pattern: RegExp): number {
    return this.requests.filter(({ url }) => pattern.test(url)).length;
  }

  /** Advances the daemon's clock in small steps. */
  async advanceUntil(what: string, isDone: () => boolean): Promise<void> {
    for (let step = 0; !isDone(); step += 1) {
      assert.ok(step < 3_000, `never: ${what}`);
      await this.scene.clock.advance(100);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.disposeAsync();
    await this.scene[Symbol.asyncDispose]();
  }
}

const READ = { method: "GET", path: "/api/v1/namespaces/shop" } as const;

async function serve(
  api: MemoryApi,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
): Promise<void> {
  const { pathname: path, searchParams } = new URL(request.url, "https://localhost");
  const closed = new AbortController();
  response.on("close", () => closed.abort());
  const read = { path, query: Object.fromEntries(searchParams), signal: closed.signal };
  if (searchParams.has("watch")) {
    await api.watch(
      read,
      (event) => response.write(`${JSON.stringify(event)}\n`),
      () => response.write("\n"),
    );
    response.end();
  } else if (searchParams.has("limit")) {
    const items: unknown[] = [];
    const { status, body } = await api.list(read, (item) => items.push(item));
    response.writeHead(status).end(JSON.stringify({ ...fields(body), items }));
  } else {
    const contentType = request.headers["content-type"];
    const content = contentType === undefined ? {} : { contentType, body: await json(request) };
    const { status, body } = await api.request({
      method: request.method as ApiRequest["method"],
      path,
      ...content,
    });
    response.writeHead(status).end(JSON.stringify(body));
  }
}

test("a daemon whose CA is an intermediate runs, and refuses a server from another intermediate of the same root", async () => {
  await using served = new Served();
  await served.start();
  const client = await served.openClient(await ROOT.issueAuthority("Other cluster"));
  await assert.rejects(client.request(READ), /certificate/);
});

test("a slow /readyz is no outage while other requests succeed", async () => {
  await using served = new Served();
  const { client } = await served.start();
  served.intercept = ({ url }, response) => {
    if (url === "/fails") response.destroy();
    return url === "/fails" || url === "/readyz";
  };
  await assert.rejects(client.request({ method: "GET", path: "/fails" }));
  await until("the server is probed", () => served.count(/readyz/) === 1);
  await served.clientClock.advance(1_000);
  await client.request(READ);
  await served.clientClock.advance(1_000);
  assert.match(client.health.lastError!, /readyz.*no response/);
  assert.equal(client.health.isDown, false);
  served.scene.setPod("cart", NEW_POD);
  await until("the pod is exported", () => served.scene.podInWest() === NEW_POD);
  assert.equal(served.count(/endpointslices\?limit=500/), 1);
});

test("a leader leaves a connection on which its writes get no response", async () => {
  await using served = new Served();
  const { elector } = await served.start();
  const sickPort = served.requests.find(({ url }) => /leases(\?field[^S]|$)/.test(url))!.port;
  let hasHung = false;
  served.intercept = ({ socket, url }) => {
    hasHung ||= url.includes("/leases/");
    return socket.remotePort === sickPort;
  };
  await served.advanceUntil("a renewal hangs", () => hasHung);
  await served.clientClock.advance(1_000);
  await served.advanceUntil("the Lease has expired", () => !elector.isLeader);
  await served.advanceUntil("there is a leader again", () => elector.isLeader);
});

test("Retry-After: 0 causes no busy loop", async () => {
  await using served = new Served();
  const { daemon, client } = await served.start();
  served.intercept = ({ url }, response) => {
    if (url.includes("/nodes")) response.writeHead(429, { "retry-after": "0" }).end("{}");
    return url.includes("/nodes");
  };
  const { port } = served.requests.findLast(({ url }) => url.includes("/nodes"))!;
  for (const socket of served.sockets) if (socket.remotePort === port) socket.destroy();
  const { restarts } = daemon.kubernetes.informers.nodes.stats;
  await served.advanceUntil("the watch is throttled", () => restarts.has("throttled"));
  for (let trip = 0; trip < 10; trip += 1) await client.request(READ);
  assert.equal(restarts.get("throttled"), 1);
});

test("a spare watch keeps the connection of its check, and failed checks leave neither a connection nor an outage", async () => {
  await using served = new Served();
  await served.start();
  served.intercept = ({ url }, response) => {
    if (url.endsWith("/services?limit=1")) response.writeHead(503).end("{}");
    return url.endsWith("/services?limit=1");
  };
  await served.advanceUntil("a second spare replaces the first", () => served.count(/nodes.*watch=/) === 3);
  const ports = served.requests.filter(({ url }) => url.includes("/nodes")).map(({ port }) => port);
  assert.deepEqual(ports.slice(2), [ports[2], ports[2], ports[4], ports[4]]);
  assert.equal(served.count(/readyz/), 0);
  const failed = served.requests.filter(({ url }) => url.endsWith("/services?limit=1"));
  const unused = new Set([ports[2], ...failed.map(({ port }) => port)]);
  await until(
    "they are closed",
    () => !served.sockets.values().some(({ remotePort }) => unused.has(remotePort)),
  );
});

test("a watch that one API server keeps refusing moves to another server", async () => {
  await using served = new Served();
  await served.start();
  const { port } = served.requests.findLast(({ url }) => /endpointslices.*watch=/.test(url))!;
  for (const socket of served.sockets) if (socket.remotePort === port) socket.destroy();
  // Only the connections of checks reach the healthy server. The pool keeps its connection to the other one.
  const isHealthy = (port: number | undefined) =>
    served.requests.some((each) => each.port === port && each.url.endsWith("/endpointslices?limit=1"));
  let refusedCount = 0;
  served.intercept = ({ url, socket }, response) => {
    if (!/endpointslices.*watch=/.test(url) || isHealthy(socket.remotePort)) return false;
    refusedCount += 1;
    response.writeHead(429, { "retry-after": "1" }).end("{}");
    return true;
  };
  await served.advanceUntil("the watch is refused", () => refusedCount > 0);
  served.scene.setPod("cart", NEW_POD);
  await served.advanceUntil("the new pod is exported", () => served.scene.podInWest() === NEW_POD);
  assert.equal(served.count(/endpointslices\?limit=500/), 1);
});
