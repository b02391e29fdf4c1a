import { type ExecFileException, execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { parse } from "yaml";
import type { Clock } from "../../runtime/clock.ts";
import { fields, text, timeMs } from "../../text/json.ts";
import type { Cluster, ExecPlugin } from "./kubeconfig-entries.ts";

/** The output of a plugin: a token, or a certificate with its key, or both. */
interface PluginCredential {
  readonly token?: string;
  readonly cert?: string;
  readonly key?: string;
  /** Wall-clock time. If undefined, the credential is valid until the API server rejects it. */
  readonly expiresMs?: number;
}

/** A plugin that runs longer than this is killed. Some plugins take several seconds to log in. */
const MAX_RUN_MS = 60_000;
const MAX_OUTPUT_BYTES = 1024 * 1024;
const MAX_ERROR_TEXT = 1_000;

/**
 * Runs an exec plugin of a kubeconfig as client-go does (`plugin/pkg/client/auth/exec`), without a terminal. Keeps the
 * credential until it expires.
 */
export class ExecCredentials {
  readonly #plugin: ExecPlugin;
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  #credential: PluginCredential | undefined;

  constructor(plugin: ExecPlugin, cluster: Cluster, clock: Clock) {
    this.#plugin = plugin;
    this.#cluster = cluster;
    this.#clock = clock;
  }

  /** @throws Error with the exit code and standard error, but never with standard output, which may contain a token */
  async get(): Promise<PluginCredential> {
    const known = this.#credential;
    if (known !== undefined && this.#clock.wall() < (known.expiresMs ?? Number.POSITIVE_INFINITY))
      return known;
    const info = await execInfo(this.#plugin, this.#cluster);
    this.#credential = readCredential(await run(this.#plugin, info), this.#plugin);
    return this.#credential;
  }
}

/** Value of the variable `KUBERNETES_EXEC_INFO`. */
async function execInfo({ apiVersion, provideClusterInfo }: ExecPlugin, cluster: Cluster): Promise<string> {
  const spec = { ...(provideClusterInfo && { cluster: await clusterInfo(cluster) }), interactive: false };
  return JSON.stringify({ kind: "ExecCredential", apiVersion, spec });
}

async function clusterInfo(cluster: Cluster): Promise<Readonly<Record<string, unknown>>> {
  const { server, tlsServerName, skipTlsVerify, caFile, proxyUrl, execConfig } = cluster;
  const caData = cluster.caData ?? (caFile && (await readFile(caFile, "base64")));
  return {
    server,
    ...(tlsServerName && { "tls-server-name": tlsServerName }),
    ...(skipTlsVerify && { "insecure-skip-tls-verify": true }),
    ...(caData && { "certificate-authority-data": caData }),
    ...(proxyUrl && { "proxy-url": proxyUrl }),
    ...(execConfig !== undefined && { config: execConfig }),
  };
}

function run(plugin: ExecPlugin, info: string): Promise<string> {
  const { command, args, env } = plugin;
  const options = {
    env: { ...process.env, ...env, KUBERNETES_EXEC_INFO: info },
    timeout: MAX_RUN_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  };
  return new Promise((resolve, reject) => {
    const child = execFile(command, args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(describeFailure(plugin, error, stderr)));
    });
    child.stdin?.on("error", () => {}); // The plugin may exit without reading its input.
    child.stdin?.end();
  });
}

function describeFailure(plugin: ExecPlugin, error: ExecFileException, stderr: string): string {
  const { code, signal, message } = error;
  let how = typeof code === "number" ? `failed with exit code ${code}` : `cannot be run: ${message}`;
  if (code === "ENOENT") how = "was not found";
  else if (error.killed) how = `did not end within ${MAX_RUN_MS / 1_000} s`;
  else if (signal) how = `was ended by ${signal}`;
  return [`exec plugin ${plugin.command} ${how}`, stderr.trim().slice(0, MAX_ERROR_TEXT), plugin.installHint]
    .filter((part) => part)
    .join(": ");
}

/** Parses JSON or YAML, as client-go does. Hides the parser's error, which would quote the output. */
function parseOutput(output: string): unknown {
  try {
    return parse(output, { logLevel: "silent" });
  } catch {
    return undefined;
  }
}

function readCredential(output: string, { command }: ExecPlugin): PluginCredential {
  const status = fields(fields(parseOutput(output)).status);
  const token = text(status.token).trim();
  const [cert, key] = [text(status.clientCertificateData), text(status.clientKeyData)];
  if ((cert === "") !== (key === ""))
    throw new Error(`exec plugin ${command} returned only one of clientCertificateData and clientKeyData`);
  if (token === "" && cert === "")
    throw new Error(`exec plugin ${command} returned neither a token nor a client certificate`);
  const expiresMs = timeMs(status.expirationTimestamp);
  return {
    ...(token !== "" && { token }),
    ...(cert !== "" && { cert, key }),
    ...(expiresMs !== undefined && { expiresMs }),
  };
}
