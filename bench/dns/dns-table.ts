import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { pino } from "pino";
import { DnsServer } from "../../src/dns/server.ts";
import { BATCH } from "../../src/dns/sockets/ffi-buffers.ts";
import { FfiSocket, openUdp } from "../../src/dns/sockets/ffi-socket.ts";
import { loadLibc } from "../../src/dns/sockets/libc.ts";
import type { ImportedService } from "../../src/model/imported-service.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { clusterSetIp } from "../../test/dns/services.ts";
import { query } from "../../test/dns/wire.ts";
import { percentile } from "../support/demo.ts";

/**
 * Measures 100,000 DNS names: the memory, the time to compile all of them and to change one, and the time from a change until a
 * client receives the new answer: `node --expose-gc bench/dns/dns-table.ts`.
 */

/** Each service has three names: its own, `_tcp` below it, and that of its port. */
const SERVICES = 33_334;
const SINGLE_CHANGES = 2_000;
const SEEN_CHANGES = 500;
const HOST = "127.0.0.1";
const NAME = "svc-0.team-0.svc.clusterset.local";

interface PollerOptions {
  readonly server: HostPort;
  /** When each answer was first received, ms since the epoch. The index is the last byte of the address. */
  readonly seen: SharedArrayBuffer;
  readonly stop: SharedArrayBuffer;
}

function serviceOf(at: number, lastByte = at & 255): ImportedService {
  return clusterSetIp(`team-${at % 50}/svc-${at}`, [`10.${at >> 16}.${(at >> 8) & 255}.${lastByte}`]);
}

function nowMs(): number {
  return performance.timeOrigin + performance.now();
}

async function measureSize(server: DnsServer): Promise<void> {
  const services = Array.from({ length: SERVICES }, (_, at) => serviceOf(at));
  const changes = new Map(services.map((service) => [service.service, service]));
  const before = server.stats().table;
  globalThis.gc?.();
  const heapBefore = process.memoryUsage().heapUsed;
  const startedMs = performance.now();
  server.update(changes);
  await server.markSynced();
  const tookMs = performance.now() - startedMs;
  globalThis.gc?.();
  const heap = process.memoryUsage().heapUsed - heapBefore;
  const { table } = server.stats();
  const names = table.names - before.names;
  const perName = (bytes: number) => `${(bytes / names).toFixed(0)} bytes`;
  console.log(`${names} names of ${SERVICES} services`);
  console.log(`  compiled in ${tookMs.toFixed(0)} ms, ${((tookMs * 1_000) / names).toFixed(2)} µs per name`);
  console.log(
    `  answers in shared memory: ${perName(table.liveBytes - before.liveBytes)} per name, ${(table.sizeBytes / 2 ** 20).toFixed(0)} MiB in total`,
  );
  console.log(`  heap for comparing changes: ${perName(heap)} per name`);
}

function measureChange(server: DnsServer): void {
  const micros: number[] = [];
  for (let i = 0; i < SINGLE_CHANGES; i += 1) {
    const service = serviceOf((i * 7_919) % SERVICES, i & 255);
    const change = new Map([[service.service, service]]);
    const startedMs = performance.now();
    server.update(change);
    micros.push((performance.now() - startedMs) * 1_000);
  }
  const at = (share: number) => percentile(micros, share).toFixed(0);
  console.log(`  one service changed (3 names): p50 ${at(0.5)} µs, p99 ${at(0.99)} µs`);
}

async function measureFirstAnswer(server: DnsServer): Promise<void> {
  const seen = new Float64Array(new SharedArrayBuffer(256 * 8));
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const poller: PollerOptions = { server: server.addresses[0]!, seen: seen.buffer, stop: stop.buffer };
  const thread = new Worker(fileURLToPath(import.meta.url), { workerData: poller });
  const micros: number[] = [];
  for (let i = 0; i < SEEN_CHANGES; i += 1) {
    await sleep(2);
    const state = 1 + (i % 255);
    seen[state] = 0;
    const service = serviceOf(0, state);
    server.update(new Map([[service.service, service]]));
    const changedMs = nowMs();
    while (seen[state] === 0) await sleep(1);
    micros.push((seen[state] - changedMs) * 1_000);
  }
  Atomics.store(stop, 0, 1);
  await once(thread, "exit");
  const at = (share: number) => percentile(micros, share).toFixed(0);
  console.log(
    `  from a change to the first new answer (${server.stats().backend}): p50 ${at(0.5)} µs, p99 ${at(0.99)} µs`,
  );
}

/** Sends each query as soon as the previous one is answered, and records when each answer was first received. */
async function pollWithoutPause({ server, seen, stop }: PollerOptions): Promise<void> {
  const libc = await loadLibc();
  if (libc === undefined) throw new Error("this benchmark needs node:ffi: Linux and Node 26");
  const socket = new FfiSocket(
    libc,
    openUdp(libc, { host: HOST, port: 0 }, { reusePort: false, ipv6Only: false }),
  );
  const times = new Float64Array(seen);
  const stopping = new Int32Array(stop);
  const packet = query(NAME, "A");
  const progress = { answered: 0, last: -1 };
  const answer = (reply: Uint8Array, length: number): number => {
    progress.answered += 1;
    const state = reply[length - 1]!;
    if (state !== progress.last) times[state] = nowMs();
    progress.last = state;
    return 0;
  };
  for (let asked = 1; Atomics.load(stopping, 0) === 0; asked += 1) {
    socket.sendTo(server, packet);
    while (progress.answered < asked && Atomics.load(stopping, 0) === 0) {
      while (socket.answerBatch(answer, () => {}) === BATCH);
    }
  }
}

async function main(): Promise<void> {
  for (const backend of ["ffi", "dgram"] as const) {
    await using server = await DnsServer.start({
      listen: [{ host: HOST, port: 0 }],
      log: pino({ level: "silent" }),
      backend,
    });
    await measureSize(server);
    measureChange(server);
    await measureFirstAnswer(server);
  }
}

if (isMainThread) await main();
else await pollWithoutPause(workerData as PollerOptions);
