import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { createAuthority } from "../src/certificates/authority.ts";
import type { buildStatus } from "../src/http/status/status.ts";
import { parseClusterId } from "../src/model/names.ts";
import { until } from "./support/until.ts";
import { createRsaChain, type RsaSignature } from "./trust/rsa-chain.ts";

const MAIN = `${import.meta.dirname}/../src/main.ts`;

type Status = ReturnType<typeof buildStatus>;

interface Ended {
  readonly status: number | null;
  readonly output: string;
  readonly errorText: string;
}

describe("main", () => {
  let folder = "";
  let config = "";
  let settings = "";
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), "causeway-main-"));
    const authority = await createAuthority("clusterset CA");
    const cluster = parseClusterId("east");
    const names = { trustDomain: "causeway.dev", clusterset: "default", cluster };
    await issue("tls", authority.issueCluster(names));
    await issue("old", authority.issueCluster({ ...names, notAfterMs: Date.now() - 60_000 }));
    await write("ca.crt", authority.certificatePem);
    // No API server listens at this address.
    await writeKubeconfig("kubeconfig", 1, "t");
    settings = `{clusterId: east, kubernetes: {kubeconfig: ${folder}/kubeconfig}, lameduckSeconds: 0,
        tls: {certificateFile: ${folder}/tls.crt, keyFile: ${folder}/tls.key},
        trust: [{caFile: ${folder}/ca.crt, clusters: ["*"]}], dns: {listen: "127.0.0.1:0"},
        http: {listen: "127.0.0.1:0"}, status: {listen: "127.0.0.1:0"}, gossip: {listen: "127.0.0.1:0"}}`;
    config = await write("daemon.yaml", settings);
  });
  after(() => rm(folder, { recursive: true }));

  async function write(name: string, content: string): Promise<string> {
    await writeFile(join(folder, name), content);
    return join(folder, name);
  }
  function writeKubeconfig(name: string, port: number, token: string): Promise<string> {
    return write(
      name,
      `{clusters: [{name: c, cluster: {server: "http://127.0.0.1:${port}"}}], users: [{name: u, user: {token: ${token}}}],
        contexts: [{name: x, context: {cluster: c, user: u}}], current-context: x}`,
    );
  }
  async function issue(
    name: string,
    issuing: Promise<{ certificatePem: string; keyPem: string }>,
  ): Promise<void> {
    const { certificatePem, keyPem } = await issuing;
    await Promise.all([write(`${name}.crt`, certificatePem), write(`${name}.key`, keyPem)]);
  }
  function start(...argv: readonly string[]) {
    const child = spawn(process.execPath, [MAIN, ...argv], { stdio: ["ignore", "pipe", "pipe"] });
    const lines: string[] = [];
    child.stdout.on("data", (chunk: Buffer) => lines.push(String(chunk)));
    const errorText = text(child.stderr);
    const ended = once(child, "close").then(
      async ([status]): Promise<Ended> => ({
        status: status as number | null,
        output: lines.join(""),
        errorText: await errorText,
      }),
    );
    return { child, ended, output: () => lines.join("") };
  }
  async function checkOf(...argv: readonly string[]): Promise<Ended> {
    return start("--config", config, "--check-config", ...argv).ended;
  }

  test("--check-config exits with 0 for a valid configuration", async () => {
    assert.deepEqual(await checkOf(), { status: 0, output: "The configuration is right.\n", errorText: "" });
  });

  test("--check-config and the log warn of a blank list in a grant, and the daemon starts", async () => {
    const grants = "grants: [{clusters: [west], namespaces: }]";
    const file = await write(
      "blank.yaml",
      settings.replace("clusterId: east,", `clusterId: east, ${grants},`),
    );
    const { status, output } = await start("--config", file, "--check-config").ended;
    assert.equal(status, 0);
    assert.match(output, /^The configuration is valid, but .*\ngrants\[0\]\.namespaces .* write \[\] .*\n$/);
    const daemon = start("--config", file);
    await until("the log has the warning", () => daemon.output().includes('"warning":"grants[0].namespaces'));
    daemon.child.kill("SIGTERM");
    await daemon.ended;
  });

  test("--check-config refuses a log file of 7 MB as the kubeconfig", async () => {
    const log = await write("daemon.log", '{"level":"info","msg":"peer connected: west"}\n'.repeat(150_000));
    const { status, errorText } = await checkOf("--kubernetes-kubeconfig", log);
    assert.equal(status, 2);
    assert.match(errorText, /Cannot read kubeconfig .*daemon\.log: .* at line 2/);
  });

  test("--check-config and the log report settings without effect", async () => {
    const failover = "failover: {default: {mode: ActivePassive, panicPercent: 30}}";
    const file = await write(
      "idle.yaml",
      settings.replace("clusterId: east,", `clusterId: east, ${failover},`),
    );
    const { status, output } = await start("--config", file, "--check-config").ended;
    assert.equal(status, 0);
    assert.match(output, /^The configuration is right\.\nfailover\.default: .*panicPercent.*\n$/);
    const daemon = start("--config", file);
    await until("the log has the warning", () =>
      daemon.output().includes('"warning":"failover.default: overprov'),
    );
    daemon.child.kill("SIGTERM");
    await daemon.ended;
  });

  for (const argv of [["--check-config"], []]) {
    test(`${argv[0] ?? "a start"} reports all errors and exits with 2`, async () => {
      const wrong = ["--kubernetes-context", "y", "--tls-key-file", "/no.key"];
      const { status, errorText } = await start("--config", config, ...wrong, ...argv).ended;
      assert.equal(status, 2);
      assert.match(
        errorText,
        /^Cannot start:\n {2}- kubeconfig .* has no context "y"\n {2}- Private key "\/no.key" cannot be read: ENOENT.*\n$/,
      );
    });
  }

  for (const argv of [["--check-config"], []]) {
    test(`${argv[0] ?? "a start"} refuses a kubeconfig with missing files`, async () => {
      const kubeconfig = {
        clusters: [
          { name: "x", cluster: { server: "https://127.0.0.1:1", "certificate-authority": "no.crt" } },
        ],
        users: [{ name: "x", user: { tokenFile: "no.token" } }],
        contexts: [{ name: "x", context: { cluster: "x", user: "x" } }],
        "current-context": "x",
      };
      const file = await write("missing-files.yaml", JSON.stringify(kubeconfig));
      const options = ["--config", config, "--kubernetes-kubeconfig", file, "--kubernetes-context", "x"];
      const { status, errorText } = await start(...options, ...argv).ended;
      assert.equal(status, 2);
      assert.match(
        errorText,
        /: CA file ".*\/no\.crt" cannot be read: .*\n.*: token file ".*\/no\.token" cannot be/,
      );
    });
  }

  test("--check-config=settings does not read the configured files", async () => {
    const missing = ["--tls-key-file", "/no.key", "--kubernetes-kubeconfig", "/no.config"];
    const check = (...argv: readonly string[]) =>
      start("--config", config, ...missing, "--check-config=settings", ...argv).ended;
    const { status, output } = await check();
    assert.deepEqual([status, output], [0, "The settings are right.\n"]);
    const wrong = await check("--dns-listen", "localhost:53");
    assert.equal(wrong.status, 2);
    assert.match(wrong.errorText, /^Cannot start:\n {2}- --dns-listen must be .*\n$/);
  });

  test("--check-config checks certificate and key without a configured cluster id", async () => {
    const file = await write("no-id.yaml", settings.replace("clusterId: east, ", ""));
    const check = (...argv: readonly string[]) => start("--config", file, "--check-config", ...argv).ended;
    assert.equal((await check()).status, 0);
    const { status, errorText } = await check("--tls-key-file", `${folder}/old.key`);
    assert.equal(status, 2);
    assert.match(errorText, /Private key ".*\/old.key" does not belong to the certificate/);
  });

  test("--check-config reports an untrusted authority in one line", async () => {
    await write("other.crt", (await createAuthority("another CA")).certificatePem);
    const file = await write("other-ca.yaml", settings.replace("/ca.crt", "/other.crt"));
    const { status, output, errorText } = await start("--config", file, "--check-config").ended;
    assert.deepEqual({ status, output }, { status: 2, output: "" });
    assert.match(errorText, /^Cannot start:\n {2}- .*which is not trusted.*\n$/);
  });

  /** Checks the configuration with a leaf below an intermediate CA that an RSA root has signed. */
  async function checkRsaChain(signature: RsaSignature, pathLength?: number): Promise<Ended> {
    const { rootPem, chainPem, keyPem } = await createRsaChain(signature, pathLength);
    const file = await write("rsa.yaml", settings.replaceAll(/\/(ca|tls)\./g, "/rsa-$1."));
    await Promise.all([
      write("rsa-ca.crt", rootPem),
      write("rsa-tls.crt", chainPem),
      write("rsa-tls.key", keyPem),
    ]);
    return start("--config", file, "--check-config").ended;
  }

  test("--check-config accepts an intermediate CA that an RSA root has signed with PSS", async () => {
    assert.partialDeepStrictEqual(await checkRsaChain({ name: "RSA-PSS", hash: "SHA-256" }), {
      status: 0,
      errorText: "",
    });
  });

  for (const name of ["RSA-PSS", "RSASSA-PKCS1-v1_5"] as const)
    test(`--check-config names a signature with ${name} and SHA-1 as the reason`, async () => {
      const { errorText } = await checkRsaChain({ name, hash: "SHA-1" });
      assert.match(errorText, /"CN=intermediate" has an unsupported signature .*: use .* SHA-256/);
    });

  test("--check-config names a path length that the chain exceeds", async () => {
    const { errorText } = await checkRsaChain({ name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" }, 0);
    assert.match(errorText, /"CN=root" allows 0 intermediate CAs below it .* the chain has 1\n$/);
  });

  test("--check-config reports an expired certificate", async () => {
    const files = ["--tls-certificate-file", `${folder}/old.crt`, "--tls-key-file", `${folder}/old.key`];
    const { status, errorText } = await checkOf(...files);
    assert.equal(status, 2);
    assert.match(
      errorText,
      /^Cannot start:\n {2}- Certificate ".*\/old.crt", or an issuer in the file, has expired \(.*\)\n$/,
    );
  });

  test("a port in use ends the daemon with status 1 and the port number", async () => {
    const holder = createServer().listen(0, "127.0.0.1");
    await once(holder, "listening");
    const { port } = holder.address() as { readonly port: number };
    const { status, errorText } = await start("--config", config, "--dns-listen", `127.0.0.1:${port}`).ended;
    holder.close();
    assert.equal(status, 1);
    assert.match(errorText, new RegExp(`127.0.0.1 port ${port} .*taken`));
  });

  for (const { what, id } of [
    { what: "with a configured id", id: ["--cluster-id", "east"] },
    { what: "without a configured id", id: [] },
  ]) {
    test(`/readyz reports an API server that does not answer, ${what}`, async () => {
      const { child, ended, output } = start(
        "--config",
        await write("no-id.yaml", settings.replace("clusterId: east, ", "")),
        ...id,
      );
      await until("the daemon waits for the API server", () =>
        output().includes("Kubernetes API does not answer"),
      );
      const port = /"probes":"127.0.0.1:(\d+)"/.exec(output())?.[1];
      const status = /"status":"127.0.0.1:(\d+)"/.exec(output())?.[1];
      const ready = await fetch(`http://127.0.0.1:${port}/readyz`);
      assert.equal(ready.status, 503);
      assert.match(await ready.text(), /^- the Kubernetes API does not answer: .*ECONNREFUSED/m);
      const { problems, api } = (await (await fetch(`http://127.0.0.1:${status}/status`)).json()) as Status;
      assert.deepEqual(problems.map(({ code }) => code).sort(), ["ApiUnavailable", "DnsNotSynced"]);
      assert.equal(api.server, "http://127.0.0.1:1");
      child.kill("SIGTERM");
      await ended;
    });
  }

  test("the daemon uses a token that was replaced in its kubeconfig, without a restart", async (t) => {
    const received = new Set<string | undefined>();
    await using api = createHttpServer((request, response) => {
      received.add(request.headers.authorization);
      response.writeHead(401).end();
    });
    await once(api.listen(0, "127.0.0.1"), "listening");
    const { port } = api.address() as AddressInfo;
    const kubeconfig = await writeKubeconfig("rotated", port, "expired");
    const { child, ended } = start("--config", config, "--kubernetes-kubeconfig", kubeconfig);
    t.after(() => child.kill("SIGKILL"));
    await until("the daemon sends the old token", () => received.has("Bearer expired"));
    await writeKubeconfig("rotated", port, "new");
    await until("the daemon sends the new token", () => received.has("Bearer new"));
    child.kill("SIGTERM");
    await ended;
  });

  test("SIGTERM ends the daemon with status 0 while it waits for its API server, and all output is JSON", async () => {
    const { child, ended, output } = start("--config", config);
    await until("the daemon waits for the API server", () =>
      output().includes("Kubernetes API does not answer"),
    );
    child.kill("SIGTERM");
    const { status, errorText } = await ended;
    assert.deepEqual([status, errorText], [0, ""]);
    const messages = output()
      .trimEnd()
      .split("\n")
      .map((line) => (JSON.parse(line) as { readonly msg: string }).msg);
    assert.deepEqual(
      messages.filter((message) => message.startsWith("daemon ")),
      ["daemon starting", "daemon stopping", "daemon stopped"],
    );
  });
});
