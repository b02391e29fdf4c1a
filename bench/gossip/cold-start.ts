import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { isMainThread, workerData } from "node:worker_threads";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import { deltaChunk, endOfChunk } from "../../src/gossip/log-sync/deltas.ts";
import type { Overview } from "../../src/http/page/overview.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { sizeOf } from "../../src/store/hash-tree.ts";
import type { LogState } from "../../src/store/log-state.ts";
import { MEMORY_REMEDY } from "../../src/store/memory-budget.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { Origin } from "../../test/gossip/origin.ts";
import { exportState } from "../../test/sim/world/exports.ts";
import { DelayProxy } from "../../test/support/delay-proxy.ts";
import { clusterOf, withDemo } from "../support/demo.ts";
import { printFigure } from "../support/goal.ts";
import { ProcessProbe } from "../support/process-probe.ts";
import type { BulkChunk } from "./simulated-bulk.ts";
import {
  connectAll,
  NAMES,
  nextMessage,
  sendToMain,
  startSimulatedClusters,
  type TargetDaemon,
  type ThreadMessage,
  waitForTrust,
} from "./simulated-clusters.ts";
import { SimulatedPeer } from "./simulated-peer.ts";

// Measures a daemon that starts without data in a clusterset where all other clusters export the same services:
// `node bench/gossip/cold-start.ts [--peers 49] [--services 10000] [--mbit 50] [--heap-mib 768]`. The default heap is that of a
// container with 1 GiB, and NODE_OPTIONS overrides it. One thread simulates the other clusters. They
// send at the same time, and share the bandwidth `--mbit`. All of them export the same pod addresses, which does not affect the
// daemon's work.

const ENDPOINTS = 3;
const BITS_PER_BYTE = 8;
const MIB = 1_048_576;
/** Must be equal to `PACKED_RATIO` in src/gossip/log-sync/sync-stream.ts, which explains the value. */
const PACKED_RATIO = 32;
const POLL_INTERVAL_MS = 250;
/**
 * The daemon counts as idle if it uses fewer CPU cores than this. It has then resolved all services and compiled their DNS
 * answers.
 */
const AT_REST_CORES = 0.25;
/** Unit of the CPU times in `/proc/PID/stat`. */
const TICKS_PER_SECOND = 100;

interface SimulatedSet {
  readonly peers: number;
  readonly services: number;
  readonly mbit: number;
}

/** Creates the log that all simulated clusters send. Each of them signs it with its own key. */
function commonLog(services: number): LogState {
  const log = new Origin(parseClusterId("posed"));
  for (let at = 0; at < services; at += 1) {
    const endpoints = Array.from({ length: ENDPOINTS }, (_, each) => ({
      number: at * ENDPOINTS + each,
      ready: true,
    }));
    log.store.publish(exportState(log.cluster, `many/service-${at}`, { port: 80, endpoints }));
  }
  return log.flush().store.logOf(log.cluster)!;
}

function chunksOf(log: Origin, common: LogState): readonly BulkChunk[] {
  log.seq = 1n;
  const state = { ...common, head: log.head(common.tree) };
  const records = [...common.tree.records()].sort((a, b) => a.key.charCodeAt(0) - b.key.charCodeAt(0));
  const chunks: BulkChunk[] = [];
  for (let at = 0; at < records.length; ) {
    const end = endOfChunk(records, at, GOSSIP_LIMITS.chunkBytes);
    const chunk = records.slice(at, end);
    const isLast = end === records.length;
    const bytes = encodeFrame(deltaChunk(log.log, state, undefined, chunk, chunks.length, isLast));
    chunks.push({ bytes, chargeBytes: Math.max(bytes.length, Math.ceil(sizeOf(chunk) / PACKED_RATIO)) });
    at = end;
  }
  return chunks;
}

async function simulateClusters({
  address,
  caPem,
  peers,
  services,
  mbit,
}: SimulatedSet & TargetDaemon): Promise<void> {
  const common = commonLog(services);
  const authority = await createAuthority("posed");
  const options = {
    ...NAMES,
    authority,
    caPem,
    endpoints: 0,
    snapshot: (log: Origin) => chunksOf(log, common),
    onAcknowledged: (ms: number) => sendToMain({ kind: "acknowledged", ms: [ms], ends: [] }),
  };
  const simulated: SimulatedPeer[] = [];
  while (simulated.length < peers)
    simulated.push(await SimulatedPeer.create({ ...options, number: simulated.length }));
  await waitForTrust(authority);
  const [host, port] = address.split(":");
  const bytesPerSecond = (mbit * 1e6) / BITS_PER_BYTE / peers;
  await using line = await DelayProxy.start({ target: { host: host!, port: Number(port) }, bytesPerSecond });
  await connectAll(simulated, line.address);
  for (const peer of simulated) peer.sendSnapshot();
  for (const waiting = new Set(simulated); waiting.size > 0; await sleep(POLL_INTERVAL_MS)) {
    const ends = [...waiting].flatMap((peer) =>
      peer.end !== undefined && waiting.delete(peer) ? peer.end : [],
    );
    if (ends.length > 0) sendToMain({ kind: "acknowledged", ms: [], ends });
  }
}

function cpuSecondsOf(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

function peakMemoryOf(pid: number): number {
  const kib = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  return Number(kib) / 1_024;
}

/** The time in which the main thread ran or waited for a CPU. On a busy machine, a process that has work gets little CPU time. */
function busySecondsOf(pid: number): number {
  const [runNs, waitNs] = readFileSync(`/proc/${pid}/schedstat`, "utf8").split(" ");
  return (Number(runNs) + Number(waitNs)) / 1e9;
}

async function untilAtRest(pid: number): Promise<void> {
  for (let before = busySecondsOf(pid); ; ) {
    await sleep(1_000);
    const now = busySecondsOf(pid);
    if (now - before < AT_REST_CORES) return;
    before = now;
  }
}

async function coldStart(demo: Demo, processProbe: ProcessProbe, options: SimulatedSet): Promise<void> {
  const east = clusterOf(demo, "east");
  const pid = east.daemon.pid!;
  for (const id of ["west", "north"]) clusterOf(demo, id).daemon.kill("SIGKILL");
  const worker = await startSimulatedClusters(east, new URL(import.meta.url), options);
  await nextMessage(worker, "connected");
  const [beginMs, beginCpu] = [performance.now(), cpuSecondsOf(pid)];
  await processProbe.read(pid);
  const acknowledgedMs: number[] = [];
  let refusedCount = 0;
  await new Promise<void>((resolve, reject) => {
    worker.on("message", (message: ThreadMessage) => {
      if (message.kind !== "acknowledged") return;
      const failures = message.ends.filter((end) => !end.includes(MEMORY_REMEDY));
      if (failures.length > 0) reject(new Error(failures.join("\n")));
      refusedCount += message.ends.length;
      acknowledgedMs.push(...message.ms.map(() => performance.now() - beginMs));
      if (acknowledgedMs.length + refusedCount >= options.peers) resolve();
    });
  });
  await untilAtRest(pid);
  const restMs = performance.now() - beginMs;
  const { p99Ms, maxMs, memory } = await processProbe.read(pid);
  const cpu = cpuSecondsOf(pid) - beginCpu;
  // /status would list every pair of service and cluster.
  const url = `http://${DEMO_HOST}:${east.ports.http}/page/overview?limit=0`;
  const overview = (await (await fetch(url)).json()) as Overview;
  console.log(`  problems: ${overview.problems.map(({ code }) => code).join(", ")}`);
  const importedCount = overview.peers.reduce((sum, { services }) => sum + services, 0);
  await worker.terminate();
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
  console.log(
    `  ${options.peers} clusters of ${options.services} services; the first log is stored after ${seconds(acknowledgedMs[0]!)} s, half after ${seconds(acknowledgedMs[acknowledgedMs.length >> 1]!)} s, all after ${seconds(acknowledgedMs.at(-1)!)} s`,
  );
  console.log(
    `  CPU ${cpu.toFixed(1)} s; at the end ${(memory.heapUsed / MIB).toFixed(0)} MiB of heap, ${(memory.external / MIB).toFixed(0)} MiB of buffers, ${(memory.rss / MIB).toFixed(0)} MiB resident; maximum event loop delay ${maxMs.toFixed(0)} ms`,
  );
  console.log(
    `  ${importedCount} exports are imported, and ${refusedCount} logs are refused for lack of memory`,
  );
  printFigure("until all is stored, resolved and compiled", restMs / 1_000, " s", { atMost: 60 });
  printFigure("peak memory", peakMemoryOf(pid), " MiB", { atMost: 1_144 });
  printFigure("event loop delay, p99", p99Ms, " ms", { atMost: 20 });
}

const { values } = parseArgs({
  options: {
    peers: { type: "string", default: "49" },
    services: { type: "string", default: "10000" },
    mbit: { type: "string", default: "50" },
    "heap-mib": { type: "string", default: "768" },
  },
});

if (isMainThread) {
  const [peers, services, mbit] = [values.peers, values.services, values.mbit].map(Number);
  process.env.NODE_OPTIONS = `--max-old-space-size=${values["heap-mib"]} ${process.env.NODE_OPTIONS ?? ""}`;
  using processProbe = new ProcessProbe();
  await withDemo({ gossip: { topology: "mesh" } }, (demo) =>
    coldStart(demo, processProbe, { peers: peers!, services: services!, mbit: mbit! }),
  );
} else {
  await simulateClusters(workerData as SimulatedSet & TargetDaemon);
}
