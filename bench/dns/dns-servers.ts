import { type ChildProcess, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { createUDPServer, Packet, TCPServer } from "dns2";
import { pino } from "pino";
import { NODE_FLAGS } from "../../src/demo/daemon-process.ts";
import { DnsServer } from "../../src/dns/server.ts";
import { answersOf } from "../../src/dns/table/answers.ts";
import { portsIn, type RecordSet } from "../../src/dns/table/name-answers.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { ClusterApi } from "../../test/dns/reference/cluster-api.ts";
import { referencePrograms } from "../../test/dns/reference/programs.ts";
import { type ReferenceServer, startCoreDns, startKnot } from "../../test/dns/reference/servers.ts";
import { zoneFile } from "../../test/dns/reference/zone-file.ts";
import { clusterSetIp, headless } from "../../test/dns/services.ts";

/** DNS servers for the benchmarks. Each runs in its own process, and serves the same 10,000 services. */

export const ZONE = "clusterset.local";
export const HOST = "127.0.0.1";
export const SERVICES = 10_000;
const HEADLESS_SERVICES = 200;
const OURS = ["dgram", "ffi"] as const;
/** Servers that answer every UDP packet with the same bytes. They show the cost of the socket alone. */
export const CANNED = ["canned-ffi", "canned-dgram"] as const;
const BY_US = [...OURS, "dns2", ...CANNED] as const;
export const SERVER_NAMES = ["ffi", "dgram", "knot", "coredns", "dns2", ...CANNED] as const;
export type ServerName = (typeof SERVER_NAMES)[number];

export interface BenchServer extends AsyncDisposable {
  readonly name: ServerName;
  readonly udp: HostPort;
  readonly tcp: HostPort;
  readonly pid: number;
}

/** Distributes the services over 50 namespaces: service 67 is `team-17/svc-67`. */
export function nameOf(index: number): string {
  return `team-${index % 50}/svc-${index}`;
}

/** ClusterSetIP services with one port, and headless ones with ten endpoints in two clusters. */
function benchServices(count: number): ImportedService[] {
  const services = Array.from({ length: count }, (_, i) =>
    clusterSetIp(nameOf(i), [`10.${100 + (i >> 16)}.${(i >> 8) & 255}.${i & 255}`]),
  );
  for (let i = 0; i < HEADLESS_SERVICES; i += 1) {
    const endpoints = (cluster: string, from: number) => ({
      cluster,
      endpoints: Array.from({ length: 5 }, (_, k) => ({
        address: `10.${from}.${i}.${k}`,
        hostname: `db-${k}`,
      })),
    });
    services.push(headless(`team-${i % 50}/db-${i}`, [endpoints("east", 20), endpoints("west", 21)]));
  }
  return services;
}

/** Queries like those in a cluster: A, AAAA, A of headless services, SRV, and names that do not exist, for random services. */
export function mixedQuestions(count: number): string {
  const random = (bound: number) => Math.floor(Math.random() * bound);
  return Array.from({ length: count }, (_, i) => {
    const [namespace, service] = nameOf(random(SERVICES)).split("/");
    const base = `${namespace}.svc.${ZONE}`;
    const db = random(HEADLESS_SERVICES);
    return [
      `${service}.${base} A`,
      `${service}.${base} AAAA`,
      `db-${db}.team-${db % 50}.svc.${ZONE} A`,
      `_http._tcp.${service}.${base} SRV`,
      `no-${service}.${base} A`,
    ][i % 5]!;
  }).join("\n");
}

/**
 * Starts these servers, all on one processor. CoreDNS reads the services from an embedded API that stays in this process.
 */
export async function startServers(names: readonly ServerName[], core: number): Promise<BenchServers> {
  await using parts = new AsyncDisposableStack();
  const servers: BenchServer[] = [];
  for (const name of names) servers.push(parts.use(await startServer(name, core, parts)));
  const opened = parts.move();
  return { servers, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

export interface BenchServers extends AsyncDisposable {
  readonly servers: readonly BenchServer[];
}

async function startServer(
  name: ServerName,
  core: number,
  parts: AsyncDisposableStack,
): Promise<BenchServer> {
  const byUs = BY_US.find((each) => each === name);
  if (byUs !== undefined) return await startOurs(byUs, core);
  const programs = await referencePrograms((text) => console.log(text));
  const services = benchServices(SERVICES);
  const options = { programs, zone: ZONE, core };
  if (name === "knot") {
    const zone = { zone: ZONE, ttlSeconds: 5, negativeTtlSeconds: 1, serial: 1, nameServers: [HOST] };
    return asBenchServer(name, await startKnot(zoneFile(services, zone), options));
  }
  const api = parts.use(await ClusterApi.start());
  for (const service of services) api.add(service);
  return asBenchServer(name, await startCoreDns(api.kubeconfig, options));
}

function asBenchServer(name: ServerName, server: ReferenceServer): BenchServer {
  const { address, pid } = server;
  return {
    name,
    udp: address,
    tcp: address,
    pid,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

async function startOurs(name: (typeof BY_US)[number], core: number): Promise<BenchServer> {
  const script = fileURLToPath(import.meta.url);
  const child = spawn("taskset", ["-c", String(core), process.execPath, ...NODE_FLAGS, script, name], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  const [{ udp, tcp }] = (await once(child, "message")) as [{ udp: HostPort; tcp: HostPort }];
  return { name, udp, tcp, pid: child.pid!, [Symbol.asyncDispose]: () => end(child) };
}

async function end(child: ChildProcess): Promise<void> {
  const exited = once(child, "exit");
  child.kill("SIGKILL");
  await exited;
}

export interface CpuSeconds {
  readonly all: number;
  /** The part of `all` that the kernel used for system calls and the network. */
  readonly kernel: number;
}

/** The value of `sysconf(_SC_CLK_TCK)` on all Linux systems that Node supports. */
const TICKS_PER_SECOND = 100;

/** CPU time that all threads of a process have used so far. */
export function cpuSeconds(pid: number): CpuSeconds {
  const text = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The name in parentheses may contain spaces. The fields after it include 14 (utime) and 15 (stime), see proc_pid_stat(5).
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [own, kernel] = [Number(fields[11]) / TICKS_PER_SECOND, Number(fields[12]) / TICKS_PER_SECOND];
  return { all: own + kernel, kernel };
}

/** Ids of the threads whose name begins with `prefix`. */
export function threadsOf(pid: number, prefix: string): number[] {
  return readdirSync(`/proc/${pid}/task`)
    .filter((tid) => readFileSync(`/proc/${pid}/task/${tid}/comm`, "utf8").startsWith(prefix))
    .map(Number);
}

async function serve(name: (typeof BY_US)[number]): Promise<void> {
  const services = benchServices(SERVICES);
  process.once("disconnect", () => process.exit()); // The benchmark has ended.
  const serving = {
    ffi: () => serveOurs(services, "ffi"),
    dgram: () => serveOurs(services, "dgram"),
    dns2: () => serveDns2(services),
    "canned-ffi": serveCannedByFfi,
    "canned-dgram": serveCannedByDgram,
  };
  process.send?.(await serving[name]());
}

async function serveOurs(services: readonly ImportedService[], backend: (typeof OURS)[number]) {
  const server = await DnsServer.start({
    listen: [{ host: HOST, port: 0 }],
    nameServers: [HOST],
    negativeTtlSeconds: 1, // As in the zone of the other servers.
    log: pino({ level: "silent" }),
    backend,
  });
  server.update(new Map(services.map((service) => [service.service, service])));
  await server.markSynced();
  return { udp: server.addresses[0]!, tcp: server.addresses[0]! };
}

/** The header of a successful DNS reply, padded to the average length of the answers to {@link mixedQuestions}. */
const CANNED_REPLY = Buffer.alloc(120);
CANNED_REPLY.writeUInt16BE(0x8400, 2);

async function serveCannedByDgram() {
  // By default, Node.js passes even IP addresses to its resolver before it sends, which takes a tenth of the time.
  const socket = createSocket({
    type: "udp4",
    lookup: (name, _options, callback) => callback(null, name, 4),
  });
  const { port } = socket.bindSync({ address: HOST });
  socket.on("message", (packet, { port: to, address }) => {
    packet.copy(CANNED_REPLY, 0, 0, 2);
    socket.send(CANNED_REPLY, to, address);
  });
  return cannedAt(port);
}

/** Runs in a thread of its own, because the loop blocks the event loop. */
async function serveCannedByFfi() {
  const worker = new Worker(new URL("./dns-canned.ts", import.meta.url), { workerData: CANNED_REPLY });
  const [port] = (await once(worker, "message")) as [number];
  return cannedAt(port);
}

function cannedAt(port: number) {
  return { udp: { host: HOST, port }, tcp: { host: HOST, port } };
}

/** Serves the answers from a Map, with the npm package `dns2`. */
async function serveDns2(services: readonly ImportedService[]) {
  const found = new Map<string, Map<number, Packet["answers"][number][]>>();
  for (const { name, sets } of services.flatMap(
    (service) => answersOf(service, { maxAddresses: 1_000 }).names,
  )) {
    const owner = `${name}.${ZONE}`;
    found.set(owner, new Map(sets.map((set) => [dns2Type(set), dns2Records(owner, set)])));
  }
  const answer = (request: Packet): Packet => {
    const response = Packet.createResponseFromRequest(request);
    const question = request.questions[0]!;
    const sets = found.get(question.name.toLowerCase());
    response.answers.push(...(sets?.get(question.type ?? 0) ?? []));
    response.header.rcode = sets === undefined ? 3 : 0;
    return response;
  };
  const udp = createUDPServer((request, send) => void send(answer(request)));
  await udp.listen(0, HOST);
  const tcp = new TCPServer((request: Packet, send: (response: Packet) => void) => send(answer(request)));
  await new Promise<void>((resolve) => tcp.listen(0, HOST, () => resolve()));
  const bound = tcp.address();
  const tcpPort = bound !== null && typeof bound === "object" ? bound.port : 0;
  return { udp: { host: HOST, port: udp.address().port }, tcp: { host: HOST, port: tcpPort } };
}

function dns2Type(set: RecordSet): number {
  if (set.kind === "address") return set.family === "IPv6" ? Packet.TYPE.AAAA : Packet.TYPE.A;
  return set.kind === "srv" ? Packet.TYPE.SRV : Packet.TYPE.TXT;
}

function dns2Records(name: string, set: RecordSet): Packet["answers"][number][] {
  const common = { name, class: Packet.CLASS.IN, ttl: 5, type: dns2Type(set) };
  if (set.kind === "address") {
    return set.tiers.flat().map((address) => new Packet.Resource({ ...common, address }));
  }
  if (set.kind !== "srv") return [];
  return set.tiers
    .flat()
    .flatMap((target) => portsIn(set, target).map((port) => ({ port, target: target.name })))
    .map(
      ({ port, target }) =>
        new Packet.Resource({ ...common, priority: 0, weight: 1, port, target: `${target}.${ZONE}` }),
    );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const name = BY_US.find((each) => each === process.argv[2]);
  if (name !== undefined) await serve(name);
}
