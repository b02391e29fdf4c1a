import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, type Worker, workerData } from "node:worker_threads";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { Demo } from "../../src/demo/demo.ts";
import { GOSSIP_LIMITS } from "../../src/gossip/context/limits.ts";
import { deltaChunk, endOfChunk } from "../../src/gossip/log-sync/deltas.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { sizeOf } from "../../src/store/hash-tree.ts";
import type { LogState } from "../../src/store/log-state.ts";
import { MEMORY_REMEDY } from "../../src/store/memory-budget.ts";
import { encodeFrame } from "../../src/wire/encode-frame.ts";
import { Origin } from "../../test/gossip/origin.ts";
import { exportState } from "../../test/sim/world/exports.ts";
import { DelayProxy } from "../../test/support/delay-proxy.ts";
import { clusterOf } from "../support/demo.ts";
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

// A thread that simulates clusters which all export the same services. They send their logs at the same time, and share the
// bandwidth. All of them export the same pod addresses, which does not affect the daemon's work.

const ENDPOINTS = 3;
const BITS_PER_BYTE = 8;
/** Must be equal to `PACKED_RATIO` in src/gossip/log-sync/sync-stream.ts, which explains the value. */
const PACKED_RATIO = 32;
const POLL_INTERVAL_MS = 250;

export interface SimulatedSet {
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
  for (let at = 0; at < records.length;) {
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

/** Replaces the other clusters of the demo by simulated ones. Resolves when they are connected to east, and begin to send. */
export async function startExporters(demo: Demo, set: SimulatedSet): Promise<Worker> {
  for (const id of ["west", "north"]) clusterOf(demo, id).daemon.kill("SIGKILL");
  const worker = await startSimulatedClusters(clusterOf(demo, "east"), new URL(import.meta.url), set);
  await nextMessage(worker, "connected");
  return worker;
}

/** Waits until the daemon has stored or refused each log. @returns the number of logs that it refused for lack of memory */
export function untilAllAnswered(worker: Worker, { peers }: SimulatedSet): Promise<number> {
  let [storedCount, refusedCount] = [0, 0];
  return new Promise((resolve, reject) => {
    worker.on("message", (message: ThreadMessage) => {
      if (message.kind !== "acknowledged") return;
      const failures = message.ends.filter((end) => !end.includes(MEMORY_REMEDY));
      if (failures.length > 0) reject(new Error(failures.join("\n")));
      refusedCount += message.ends.length;
      storedCount += message.ms.length;
      if (storedCount + refusedCount >= peers) resolve(refusedCount);
    });
  });
}

if (!isMainThread) await simulateClusters(workerData as SimulatedSet & TargetDaemon);
