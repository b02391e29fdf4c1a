import { type ChildProcess, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { stringify } from "yaml";

import { queryDns } from "../../../src/dns/dns-client.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import type { ReferencePrograms } from "./programs.ts";

/** Another DNS server, in a separate process on loopback. */
export interface ReferenceServer extends AsyncDisposable {
  readonly address: HostPort;
  readonly pid: number;
}

export interface StartOptions {
  readonly programs: ReferencePrograms;
  readonly zone: string;
  /** CPU that the server may use; default: all. */
  readonly core?: number;
}

const HOST = "127.0.0.1";
const READY_WITHIN_MS = 120_000;
const ENDS_WITHIN_MS = 5_000;

/** @param zoneText a zone file */
export function startBind(zoneText: string, options: StartOptions): Promise<ReferenceServer> {
  return start(options, (folder, port) => {
    writeFileSync(join(folder, "zone"), zoneText);
    const config = `
      options {
        directory "${folder}"; pid-file none; session-keyfile none; lock-file none;
        listen-on port ${port} { ${HOST}; }; listen-on-v6 { none; };
        recursion no; minimal-responses no-auth; max-records-per-type 0; max-types-per-name 0; allow-transfer { none; }; dnssec-validation no; empty-zones-enable no; notify no;
      };
      controls { };
      zone "${options.zone}" { type primary; file "zone"; };
    `;
    writeFileSync(join(folder, "named.conf"), config);
    return [options.programs.named, "-f", "-n", "1", "-c", join(folder, "named.conf")];
  });
}

/** @param zoneText a zone file */
export function startKnot(zoneText: string, options: StartOptions): Promise<ReferenceServer> {
  return start(options, (folder, port) => {
    writeFileSync(join(folder, "zone"), zoneText);
    const config = `
server:
    listen: ${HOST}@${port}
    rundir: "${folder}"
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
database:
    storage: "${folder}"
log:
  - target: stderr
    any: warning
zone:
  - domain: ${options.zone}
    storage: "${folder}"
    file: "zone"
    zonefile-sync: -1
`;
    writeFileSync(join(folder, "knot.conf"), config);
    return [options.programs.knotd, "-c", join(folder, "knot.conf")];
  });
}

/** Starts NSD without its rate limit, which would drop most queries of a test. @param zoneText a zone file */
export function startNsd(zoneText: string, options: StartOptions): Promise<ReferenceServer> {
  return start(options, (folder, port) => {
    writeFileSync(join(folder, "zone"), zoneText);
    const config = `
server:
  ip-address: ${HOST}@${port}
  server-count: 1
  username: ""
  zonesdir: "${folder}"
  database: ""
  logfile: "${folder}/log"
  pidfile: ""
  xfrdfile: ""
  xfrdir: "${folder}"
  zonelistfile: "${folder}/zones"
  rrl-ratelimit: 0
  rrl-whitelist-ratelimit: 0
remote-control:
  control-enable: no
zone:
  name: "${options.zone}"
  zonefile: "zone"
`;
    writeFileSync(join(folder, "nsd.conf"), config);
    return [options.programs.nsd, "-d", "-c", join(folder, "nsd.conf")];
  });
}

/** Starts CoreDNS with its option `multicluster`. @param kubeconfig of the API server with the imports */
export function startCoreDns(kubeconfig: object, options: StartOptions): Promise<ReferenceServer> {
  const block = (folder: string) => `
  kubernetes ${options.zone} {
    kubeconfig ${folder}/kubeconfig
    multicluster ${options.zone}
  }`;
  return start(options, (folder, port) => {
    writeFileSync(join(folder, "kubeconfig"), stringify(kubeconfig));
    writeFileSync(join(folder, "Corefile"), `${options.zone}:${port} {\n  bind ${HOST}${block(folder)}\n}\n`);
    return [options.programs.coredns, "-quiet", "-conf", join(folder, "Corefile")];
  });
}

/** @param zone the server counts as ready when it answers a SOA query for this zone */
export function startCorefile(
  program: string,
  zone: string,
  corefile: (port: number) => string,
): Promise<ReferenceServer> {
  return start({ zone }, (folder, port) => {
    writeFileSync(join(folder, "Corefile"), corefile(port));
    return [program, "-quiet", "-conf", join(folder, "Corefile")];
  });
}

async function start(
  { programs, zone, core }: Omit<StartOptions, "programs"> & Partial<StartOptions>,
  prepare: (folder: string, port: number) => readonly string[],
): Promise<ReferenceServer> {
  const folder = mkdtempSync(join(tmpdir(), "causeway-dns-"));
  const address = { host: HOST, port: await freePort() };
  const command = prepare(folder, address.port);
  const [program, ...args] = core === undefined ? command : ["taskset", "-c", String(core), ...command];
  const child = spawn(program!, args, {
    env: programs?.environment ?? process.env,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output = collectOutput(child);
  const stop = async () => {
    await end(child);
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    await ready(child, address, zone, output);
  } catch (error) {
    await stop();
    throw error;
  }
  return { address, pid: child.pid!, [Symbol.asyncDispose]: stop };
}

/** Sends SIGTERM first, so that the server can end its child processes. */
async function end(child: ChildProcess): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, "exit");
  child.kill("SIGTERM");
  const killing = setTimeout(() => child.kill("SIGKILL"), ENDS_WITHIN_MS);
  await exited;
  clearTimeout(killing);
}

/** Keeps the last output of a process for error messages. */
function collectOutput(child: ChildProcess): () => string {
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-4_000);
    });
  }
  child.on("error", (error) => {
    output += error.message;
  });
  return () => output;
}

async function ready(
  child: ChildProcess,
  server: HostPort,
  zone: string,
  output: () => string,
): Promise<void> {
  const deadline = performance.now() + READY_WITHIN_MS;
  while (performance.now() < deadline) {
    const hasEnded = child.exitCode !== null || child.signalCode !== null || child.pid === undefined;
    if (hasEnded) throw new Error(`${child.spawnfile} ${child.spawnargs.join(" ")} ended: ${output()}`);
    try {
      const query = { server, transport: "udp", name: zone, type: "SOA", timeoutMs: 500 } as const;
      if ((await queryDns(query)).answers.length > 0) return;
    } catch {
      // The server is not ready yet.
    }
    await sleep(50);
  }
  throw new Error(`${child.spawnargs.join(" ")} does not answer: ${output()}`);
}

/** A port that is free for UDP and TCP. */
async function freePort(): Promise<number> {
  const tcp = createServer().listen(0, HOST);
  await once(tcp, "listening");
  const bound = tcp.address();
  const port = bound !== null && typeof bound === "object" ? bound.port : 0;
  const udp = createSocket("udp4");
  try {
    udp.bind(port, HOST);
    await once(udp, "listening");
    return port;
  } catch {
    return await freePort();
  } finally {
    udp.close();
    tcp.close();
  }
}
