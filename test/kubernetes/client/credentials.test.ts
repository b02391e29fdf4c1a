import assert from "node:assert/strict";
import { readFile, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { test } from "node:test";
import { connectKubernetes } from "../../../src/kubernetes/client/client.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { FakeApi, type FakeExchange } from "../../support/fake-api.ts";
import { silentLog } from "../../support/silent-log.ts";
import { until } from "../../support/until.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { get, guard, startTls, statusOf } from "./test-servers.ts";

/** An exec plugin that returns the tokens t1, t2, … */
function countingPlugin(runs: string): string {
  return `#!/bin/sh
echo run >> "${runs}"
echo '{"kind":"ExecCredential","status":{"token":"'t$(wc -l < "${runs}" | tr -d ' ')'"}}'
`;
}

test("Credentials reads a token file again when its token is rejected, and only then", async () => {
  await using api = await FakeApi.start();
  let accepted = "first";
  api.answer = guard(() => accepted);
  const tokenFile = await api.file("token", "first\n");
  const kubeconfig = await api.kubeconfig({ tokenFile });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  assert.equal(await statusOf(client), 200);
  accepted = "second";
  await api.file("token", "second\n");
  const statuses = await Promise.all([1, 2, 3].map(() => statusOf(client)));
  assert.deepEqual(statuses, [200, 200, 200]);
  accepted = "none";
  api.requests.length = 0;
  assert.equal(await statusOf(client), 401);
  assert.equal(api.requests.length, 2);
});

test("KubeClient.request sends nothing after an abort or after closing, even with a recent credential", async () => {
  await using api = await FakeApi.start();
  api.answer = (exchange) => exchange.json(200, {});
  const kubeconfig = await api.kubeconfig({ token: "inline" });
  const client = await connectKubernetes({ kubeconfig, clock: new VirtualClock(), log: silentLog });
  assert.equal(await statusOf(client), 200);
  await assert.rejects(client.request({ ...get, signal: AbortSignal.abort(new Error("enough")) }), /enough/);
  await client[Symbol.asyncDispose]();
  await assert.rejects(client.request(get), /is closed/);
  assert.equal(api.requests.length, 1);
});

test("Credentials runs an exec plugin once for many requests, and again when its token is rejected", async () => {
  await using api = await FakeApi.start();
  let accepted = "t1";
  api.answer = guard(() => accepted);
  const runs = await api.file("runs", "");
  const command = await api.file("plugin", countingPlugin(runs));
  const kubeconfig = await api.kubeconfig({
    exec: { apiVersion: "client.authentication.k8s.io/v1", command },
  });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => statusOf(client))), [200, 200, 200]);
  accepted = "t2";
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => statusOf(client))), [200, 200, 200]);
});

test("Credentials.expire has no effect if there is a newer token", async () => {
  await using api = await FakeApi.start();
  const runs = await api.file("runs", "");
  const command = await api.file("plugin", countingPlugin(runs));
  const held: FakeExchange[] = [];
  api.answer = (exchange) => {
    if (exchange.headers.authorization === "Bearer t1") held.push(exchange);
    else exchange.json(exchange.headers.authorization === "Bearer t2" ? 200 : 401, {});
  };
  const kubeconfig = await api.kubeconfig({
    exec: { apiVersion: "client.authentication.k8s.io/v1", command },
  });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  const [first, second] = [statusOf(client), statusOf(client)];
  await until("both requests have arrived", () => held.length === 2);
  held[0]?.json(401, {});
  await Promise.race([first, second]);
  held[1]?.json(401, {});
  assert.deepEqual(await Promise.all([first, second]), [200, 200]);
});

test("ExecCredentials reports the standard error of a plugin that fails", async () => {
  await using api = await FakeApi.start();
  const command = await api.file("plugin", "#!/bin/sh\necho no login >&2; exit 1\n");
  const kubeconfig = await api.kubeconfig({ exec: { command } });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await assert.rejects(
    client.request(get),
    (error) =>
      error instanceof DaemonError &&
      error.code === "API_UNAVAILABLE" &&
      /"tester".*no login/s.test(error.message),
  );
  assert.equal(api.requests.length, 0);
});

test("ExecCredentials passes arguments, variables and the cluster, and keeps the token until it expires", async () => {
  await using api = await FakeApi.start();
  api.answer = guard(() => "t1");
  const runs = await api.file("runs", "");
  const clock = new VirtualClock();
  const expires = new Date(clock.wall() + 60_000).toISOString();
  const command = await api.file(
    "plugin",
    `#!/bin/sh
echo "$1 $LOGIN $KUBERNETES_EXEC_INFO" >> "${runs}"
echo '{"status":{"token":"t1","expirationTimestamp":"${expires}"}}'
`,
  );
  const exec = {
    apiVersion: "client.authentication.k8s.io/v1",
    command,
    args: ["--now"],
    env: [{ name: "LOGIN", value: "me" }],
    provideClusterInfo: true,
  };
  const kubeconfig = await api.kubeconfig({ exec }, { "tls-server-name": "east" });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  for (const waitMs of [59_000, 1_000, 0]) {
    assert.equal(await statusOf(client), 200);
    await clock.advance(waitMs);
  }
  const [first = "", second, ...more] = (await readFile(runs, "utf8")).trimEnd().split("\n");
  assert.ok(first.startsWith("--now me {"));
  assert.deepEqual(JSON.parse(first.slice("--now me ".length)), {
    kind: "ExecCredential",
    apiVersion: "client.authentication.k8s.io/v1",
    spec: { cluster: { server: api.url, "tls-server-name": "east" }, interactive: false },
  });
  assert.equal(second, first);
  assert.deepEqual(more, []);
});

const BROKEN_PLUGINS = [
  { title: "only an exit code", script: "exit 3", message: /failed with exit code 3: install it/ },
  {
    title: "text that is not JSON",
    script: "echo secret",
    message: /neither a token nor a client certificate/,
  },
  {
    title: "a certificate without its key",
    script: `echo '{"status":{"clientCertificateData":"secret"}}'`,
    message: /returned only one of clientCertificateData and clientKeyData/,
  },
];
for (const { title, script, message } of BROKEN_PLUGINS) {
  test(`ExecCredentials reports ${title} without the output`, async () => {
    await using api = await FakeApi.start();
    const command = await api.file("plugin", `#!/bin/sh\n${script}\n`);
    const kubeconfig = await api.kubeconfig({ exec: { command, installHint: "install it" } });
    await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
    await assert.rejects(
      client.request(get),
      (error) => error instanceof Error && message.test(error.message) && !error.message.includes("secret"),
    );
  });
}

test("ExecCredentials accepts YAML", async () => {
  await using api = await FakeApi.start();
  api.answer = guard(() => "t1");
  const command = await api.file("plugin", "#!/bin/sh\necho 'status: {token: t1}'\n");
  const kubeconfig = await api.kubeconfig({ exec: { command } });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  assert.equal(await statusOf(client), 200);
});

test("ExecCredentials reports the installHint of a missing plugin", async () => {
  await using api = await FakeApi.start();
  // If the PATH of the test has a folder that the user cannot read, the search ends with EACCES instead of ENOENT.
  const env = [{ name: "PATH", value: import.meta.dirname }];
  const exec = { command: "no-such-login", env, installHint: "install it" };
  const kubeconfig = await api.kubeconfig({ exec });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await assert.rejects(client.request(get), /exec plugin no-such-login was not found: install it/);
});

test("Credentials uses the client certificate of an exec plugin", async () => {
  const { authority, api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const { certificatePem, keyPem } = await authority.issue({ commonName: "plugin" });
  const status = { clientCertificateData: certificatePem, clientKeyData: keyPem };
  const credential = await api.file("credential", JSON.stringify({ status }));
  const command = await api.file("plugin", `#!/bin/sh\ncat "${credential}"\n`);
  const kubeconfig = await api.kubeconfig({ exec: { command } });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await client.request(get);
  assert.equal(api.requests[0]?.clientName, "plugin");
});

test("Credentials reads a token file every minute, and keeps the last token while the file is missing", async () => {
  await using api = await FakeApi.start();
  api.answer = (exchange) => exchange.json(200, {});
  const tokenFile = await api.file("token", "first\n");
  const clock = new VirtualClock();
  const kubeconfig = await api.kubeconfig({ token: "inline", tokenFile });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  await client.request(get);
  await api.file("token", "second\n");
  await client.request(get);
  await clock.advance(60_000);
  await client.request(get);
  await rm(tokenFile);
  await clock.advance(60_000);
  await client.request(get);
  assert.deepEqual(
    api.requests.map(({ headers }) => headers.authorization),
    ["Bearer first", "Bearer first", "Bearer second", "Bearer second"],
  );
});

test("Credentials prefers certificate data to files", async () => {
  const { authority, api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const { certificatePem, keyPem } = await authority.issue({ commonName: "data" });
  const base64 = (pem: string) => Buffer.from(pem).toString("base64");
  const none = await api.file("none", "");
  const kubeconfig = await api.kubeconfig(
    {
      "client-certificate": none,
      "client-certificate-data": base64(certificatePem),
      "client-key": none,
      "client-key-data": base64(keyPem),
    },
    { "certificate-authority": none },
  );
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await client.request(get);
  assert.equal(api.requests[0]?.clientName, "data");
});

test("KubeClient.request does not wait forever for an exec plugin that hangs", async () => {
  await using api = await FakeApi.start();
  const directory = dirname(await api.file("plugin", ""));
  const hang = `#!/bin/sh\nwhile [ -d "${directory}" ] && [ ! -e "${directory}/release" ]; do sleep 0.05; done\n`;
  const command = await api.file("plugin", hang);
  const kubeconfig = await api.kubeconfig({ exec: { command } });
  const clock = new VirtualClock();
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  const late = assert.rejects(client.request(get), /credentials.*within 10000 ms/);
  const stop = new AbortController();
  const reason = new Error("enough");
  const stopped = assert.rejects(client.request({ ...get, signal: stop.signal }), reason);
  stop.abort(reason);
  await stopped;
  await clock.advance(10_000);
  await late;
  await api.file("release", "");
});

test("Credentials sends a valid OIDC token", async () => {
  await using api = await FakeApi.start();
  const part = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const idToken = `${part({ alg: "none" })}.${part({ exp: Date.now() / 1_000 + 3_600 })}.sig`;
  api.answer = guard(() => idToken);
  const kubeconfig = await api.kubeconfig({
    "auth-provider": { name: "oidc", config: { "id-token": idToken, "client-id": "x" } },
  });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  assert.equal(await statusOf(client), 200);
});

test("Credentials sends a password and an impersonated user as headers", async () => {
  await using api = await FakeApi.start();
  api.answer = (exchange) => exchange.json(200, {});
  const kubeconfig = await api.kubeconfig({ username: "bob", password: "p:w", as: "alice" });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await client.request(get);
  const headers = api.requests[0]?.headers;
  assert.equal(headers?.authorization, `Basic ${Buffer.from("bob:p:w").toString("base64")}`);
  assert.equal(headers?.["impersonate-user"], "alice");
});

test("Credentials sends all fields of an impersonation, each value in its own header, also for writes", async () => {
  const { api } = await startTls(["127.0.0.1"]);
  await using _api = api;
  api.answer = (exchange) => exchange.json(200, {});
  const kubeconfig = await api.kubeconfig({
    as: "alice",
    "as-uid": "u-1",
    "as-groups": ["admins", "east"],
    "as-user-extra": { "example.org/Scope": ["a", "b"], reason: ["x"] },
  });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  await client.request(get);
  await client.request({ method: "POST", path: "/x", body: {} });
  assert.equal(api.requests.length, 2);
  for (const { response } of api.requests) {
    const headers = response.req.headersDistinct;
    assert.deepEqual(headers["impersonate-user"], ["alice"]);
    assert.deepEqual(headers["impersonate-uid"], ["u-1"]);
    assert.deepEqual(headers["impersonate-group"], ["admins", "east"]);
    assert.deepEqual(headers["impersonate-extra-example.org%2fscope"], ["a", "b"]);
    assert.deepEqual(headers["impersonate-extra-reason"], ["x"]);
  }
});

test("Credentials uses a token that was replaced in the kubeconfig: at once after status 401, or else within a minute", async () => {
  await using api = await FakeApi.start();
  api.answer = (exchange) => exchange.json(200, {});
  const clock = new VirtualClock();
  const kubeconfig = await api.kubeconfig({ token: "first" });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  await client.request(get);
  await api.kubeconfig({ token: "second" });
  api.answer = (exchange) => exchange.json(exchange.headers.authorization === "Bearer first" ? 401 : 200, {});
  assert.equal((await client.request(get)).status, 200);
  await api.kubeconfig({ token: "the third" });
  await clock.advance(60_000);
  await client.request(get);
  assert.equal(api.requests.at(-1)?.headers.authorization, "Bearer the third");
});

test("Credentials keeps its token if the kubeconfig becomes invalid, or leads to another server", async () => {
  await using api = await FakeApi.start();
  api.answer = (exchange) => exchange.json(200, {});
  const clock = new VirtualClock();
  const kubeconfig = await api.kubeconfig({ token: "first" });
  await using client = await connectKubernetes({ kubeconfig, clock, log: silentLog });
  for (const change of [
    () => api.file("kubeconfig", '{"clusters": ['),
    () => api.kubeconfig({ token: "of another server" }, { server: `${api.url}/other` }),
  ]) {
    await change();
    await clock.advance(60_000);
    await client.request(get);
    assert.equal(api.requests.at(-1)?.headers.authorization, "Bearer first");
  }
});
