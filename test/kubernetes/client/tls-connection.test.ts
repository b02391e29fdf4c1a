import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { connectKubernetes } from "../../../src/kubernetes/client/client.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { silentLog } from "../../support/silent-log.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { get, guard, startTls, statusOf } from "./test-servers.ts";

test("KubeClient verifies the server's certificate with the CA of the kubeconfig", async () => {
  const { authority, api } = await startTls(["api.east", "10.9.8.7"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const other = await createAuthority("Other");
  const data = (pem: string) => ({ "certificate-authority-data": Buffer.from(pem).toString("base64") });
  const cases = [
    { cluster: { "tls-server-name": "api.east" }, ok: true },
    { cluster: {}, ok: false },
    { cluster: { "tls-server-name": "api.west" }, ok: false },
    { cluster: { "tls-server-name": "10.9.8.7" }, ok: true },
    { cluster: { "tls-server-name": "10.9.8.6" }, ok: false },
    { cluster: { "tls-server-name": "api.east", ...data(other.certificatePem) }, ok: false },
    { cluster: { "insecure-skip-tls-verify": true, ...data(other.certificatePem) }, ok: true },
    { cluster: { "tls-server-name": "api.east", ...data(authority.certificatePem) }, ok: true },
  ];
  for (const { cluster, ok } of cases) {
    const kubeconfig = await api.kubeconfig({ token: "secret" }, cluster);
    await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
    if (ok) assert.equal(await statusOf(client), 200, JSON.stringify(cluster));
    else await assert.rejects(client.request(get), /ertificate|altnames/, JSON.stringify(cluster));
  }
});

test("KubeClient verifies the server's certificate with the system's CAs if the kubeconfig has none", async () => {
  const { authority, api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const kubeconfig = await api.kubeconfig({}, { "certificate-authority-data": "" });
  // This test needs a new process, because Node reads the system's CAs only once per process.
  const program = `
    import { systemClock } from ${moduleUrl("../../../src/runtime/clock.ts")};
    import { connectKubernetes } from ${moduleUrl("../../../src/kubernetes/client/client.ts")};
    import { silentLog } from ${moduleUrl("../../support/silent-log.ts")};
    const kubeconfig = ${JSON.stringify(kubeconfig)};
    await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
    console.log((await client.request({ method: "GET", path: "/version" })).status);`;
  const env = { ...process.env, SSL_CERT_FILE: await api.file("system.crt", authority.certificatePem) };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], {
    env,
  });
  assert.equal(stdout, "200\n");
});

function moduleUrl(path: string): string {
  return JSON.stringify(new URL(path, import.meta.url).href);
}

test("Credentials uses a replaced client certificate within a minute", async () => {
  const { authority, api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const show = async (commonName: string) => {
    const { certificatePem, keyPem } = await authority.issue({ commonName });
    return [await api.file("client.crt", certificatePem), await api.file("client.key", keyPem)] as const;
  };
  const [crt, key] = await show("first");
  const clock = new VirtualClock();
  const kubeconfig = await api.kubeconfig({ "client-certificate": crt, "client-key": key });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  await client.request(get);
  await show("second");
  await client.request(get);
  await clock.advance(60_000);
  await client.request(get);
  await client.request(get);
  assert.deepEqual(
    api.requests.map(({ clientName }) => clientName),
    ["first", "first", "second", "second"],
  );
});

test("Credentials keeps the last certificates while their files are being replaced", async () => {
  const { api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const authority = await createAuthority("Clients");
  const { certificatePem, keyPem } = await authority.issue({ commonName: "first" });
  const crt = await api.file("client.crt", certificatePem);
  const key = await api.file("client.key", keyPem);
  const clock = new VirtualClock();
  const kubeconfig = await api.kubeconfig({ "client-certificate": crt, "client-key": key });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  assert.equal(await statusOf(client), 200);
  await rm(key);
  await clock.advance(60_000);
  assert.equal(await statusOf(client), 200);
  assert.equal(api.requests[1]?.clientName, "first");
});

test("KubeClient uses the proxy of the kubeconfig, and verifies the server's certificate", async () => {
  const { api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const tunnels: string[] = [];
  const proxy = createServer().on("connect", (request, socket) => {
    tunnels.push(request.url ?? "");
    const upstream = connect(api.port, "127.0.0.1", () => {
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      upstream.pipe(socket).pipe(upstream);
    });
    for (const end of [upstream, socket]) end.on("error", () => {});
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const kubeconfig = await api.kubeconfig({}, { "proxy-url": url });
  {
    await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
    assert.equal(await statusOf(client), 200);
    assert.equal(await statusOf(client), 200);
  }
  assert.ok(tunnels.length <= 2);
  assert.equal(tunnels[0], `127.0.0.1:${api.port}`);
  proxy.closeAllConnections();
  await new Promise((resolve) => proxy.close(resolve));
});

test("KubeClient uses the service account of a pod", async () => {
  const { authority, api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = guard(() => "pod");
  const directory = await mkdtemp(join(tmpdir(), "service-account-"));
  await writeFile(join(directory, "ca.crt"), authority.certificatePem);
  await writeFile(join(directory, "token"), "pod");
  await using client = await connectKubernetes({
    environment: { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: String(api.port) },
    serviceAccountDirectory: directory,
    clock: systemClock,
    log: silentLog,
  });
  assert.equal(await statusOf(client), 200);
  await rm(directory, { recursive: true });
});

test("connectKubernetes loads neither the models of client-node nor all of undici", async () => {
  const script = `
    const loaded = [];
    const { registerHooks } = await import("node:module");
    registerHooks({ load(url, context, next) { loaded.push(url); return next(url, context); } });
    await import(${JSON.stringify(new URL("../../../src/kubernetes/client/client.ts", import.meta.url).href)});
    console.log(JSON.stringify(loaded));
  `;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script]);
  const loaded = JSON.parse(stdout) as string[];
  assert.ok(loaded.some((url) => url.endsWith("undici/lib/dispatcher/pool.js")));
  for (const heavy of ["client-node/", "undici/index.js", "undici/lib/web/"]) {
    assert.deepEqual(
      loaded.filter((url) => url.includes(heavy)),
      [],
      heavy,
    );
  }
});
