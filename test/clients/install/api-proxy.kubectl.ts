import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, readdirSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { test } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { AS_METADATA } from "../../../src/setup/object-api.ts";
import { findKubectl } from "../kubectl.ts";

process.env.PATH = `${dirname(await findKubectl())}:${process.env.PATH}`;

/** Opens a context whose server has a path in its URL, as with Rancher. */
async function openKubectl(
  parts: AsyncDisposableStack,
  listener: RequestListener,
  urlOf = (port: number) => `http://127.0.0.1:${port}/clusters/east`,
): Promise<Kubectl> {
  const server = parts.use(createServer(listener).listen(0, "127.0.0.1"));
  await once(server, "listening");
  const kubeconfig = `${parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-proxy-`)).path}/config`;
  const cluster = { server: urlOf((server.address() as AddressInfo).port) };
  const config = {
    clusters: [{ name: "east", cluster }],
    contexts: [{ name: "east", context: { cluster: "east" } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  return parts.use(await Kubectl.open("east", { kubeconfig }));
}

test("Kubectl.api repeats a request that the server throttles, and requests only the metadata of a Secret", async () => {
  await using parts = new AsyncDisposableStack();
  const requests: string[] = [];
  const { api } = await openKubectl(parts, ({ url, headers }, response) => {
    // Some builds of kubectl first ask for the server's version.
    if (!url?.includes("/version")) requests.push(`${url} ${headers.accept}`);
    response
      .writeHead([1, 2].includes(requests.length) ? 429 : 200, { "retry-after": "0" })
      .end('{"kind":"Secret"}');
  });
  assert.deepEqual(await api.getSecretMetadata("ca", "shop"), { kind: "Secret" });
  assert.deepEqual(
    requests,
    Array(3).fill(`/clusters/east/api/v1/namespaces/shop/secrets/ca ${AS_METADATA}`),
  );
});

test("Kubectl.api names the server as the cause if a load balancer closes the connection", async () => {
  await using parts = new AsyncDisposableStack();
  const { api } = await openKubectl(parts, ({ socket }) => socket.destroy());
  await assert.rejects(api.get("Node", "a"), /Cannot read Node a: kubectl cannot reach the server: /);
});

test("Kubectl.api reads all pages of a list", async () => {
  await using parts = new AsyncDisposableStack();
  const { api } = await openKubectl(parts, ({ url = "" }, response) => {
    const isLast = url.includes("continue=next");
    response.end(JSON.stringify({ metadata: isLast ? {} : { continue: "next" }, items: [{ isLast }] }));
  });
  assert.deepEqual(await api.list("Service", {}, ({ isLast }) => isLast), [false, true]);
});

test("Kubectl.api keeps the path of the server's URL", async () => {
  await using parts = new AsyncDisposableStack();
  const kubectl = await openKubectl(parts, ({ url }, response) => response.end(JSON.stringify({ url })));
  assert.deepEqual(await kubectl.api.get("Node", "a"), { url: "/clusters/east/api/v1/nodes/a" });
});

test("Kubectl.api accepts a server without a scheme, as kubectl does", async () => {
  await using parts = new AsyncDisposableStack();
  const echo: RequestListener = ({ url }, response) => response.end(JSON.stringify({ url }));
  const kubectl = await openKubectl(parts, echo, (port) => `localhost:${port}`);
  assert.deepEqual(await kubectl.api.get("Node", "a"), { url: "/api/v1/nodes/a" });
});

test("Kubectl.api leaves no folder if it is disposed of during a request", async () => {
  await using parts = new AsyncDisposableStack();
  const received = Promise.withResolvers<void>();
  const { api } = await openKubectl(parts, ({ url }, response) =>
    url?.includes("/version") ? response.end("{}") : received.resolve(),
  );
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-temporary-`)).path;
  parts.adopt(tmpdir(), (TMPDIR) => void Object.assign(process.env, { TMPDIR }));
  process.env.TMPDIR = folder;
  const failed = assert.rejects(api.list("Pod"));
  await received.promise;
  await api[Symbol.asyncDispose]();
  await failed;
  assert.deepEqual(readdirSync(folder), []);
});
