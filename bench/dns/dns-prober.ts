import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { BATCH } from "../../src/dns/sockets/ffi-buffers.ts";
import { FfiSocket, openUdp } from "../../src/dns/sockets/ffi-socket.ts";
import { type Libc, loadLibc } from "../../src/dns/sockets/libc.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { query, type TypeName } from "../../test/dns/wire.ts";
import { percentile } from "../support/demo.ts";

/**
 * Sends queries at a fixed rate, even if answers are missing, and measures the latencies. A client that waits for each answer
 * would send no queries while the server stalls, and so miss the worst latencies (coordinated omission). The prober runs in its
 * own process, and uses busy waiting.
 */

export interface ProbeSettings {
  readonly server: HostPort;
  readonly perSecond: number;
  readonly seconds: number;
  /** One query per line: name and type, in the format of dnsperf. */
  readonly questions: string;
}

export interface Latencies {
  readonly sent: number;
  readonly lost: number;
  readonly p50Micros: number;
  readonly p99Micros: number;
  readonly p999Micros: number;
  readonly maxMicros: number;
  /** Number of queries that the prober sent later than the rate requires. */
  readonly late: number;
}

/** @param core number of the CPU on which the prober runs */
export async function probe(settings: ProbeSettings, core: number): Promise<Latencies> {
  const script = fileURLToPath(import.meta.url);
  const child: ChildProcess = spawn(
    "taskset",
    ["-c", String(core), process.execPath, "--disable-warning=ExperimentalWarning", script],
    { stdio: ["ignore", "inherit", "inherit", "ipc"] },
  );
  child.send(settings);
  const [latencies] = (await once(child, "message")) as [Latencies];
  await once(child, "exit");
  return latencies;
}

/** The median of each field over all runs. */
export function medianOf(runs: readonly Latencies[]): Latencies {
  const median = (of: (run: Latencies) => number) => percentile(runs.map(of), 0.5);
  return {
    sent: median((run) => run.sent),
    lost: median((run) => run.lost),
    p50Micros: median((run) => run.p50Micros),
    p99Micros: median((run) => run.p99Micros),
    p999Micros: median((run) => run.p999Micros),
    maxMicros: median((run) => run.maxMicros),
    late: median((run) => run.late),
  };
}

/** Time to wait for the last answers. */
const LINGER_MS = 1_000;
const LATE_MS = 1;
const IDS = 65_536;

function measure(libc: Libc, { server, perSecond, seconds, questions }: ProbeSettings): Latencies {
  const any = { host: server.host, port: 0 };
  const socket = new FfiSocket(libc, openUdp(libc, any, { reusePort: false, ipv6Only: false }));
  const packets = questions.split("\n").map((line) => {
    const [name = "", type = "A"] = line.split(" ");
    return query(name, type as TypeName);
  });
  const total = perSecond * seconds;
  const sentMs = new Float64Array(IDS);
  const tookMs = new Float64Array(total);
  const progress = { answered: 0 };
  const answer = (packet: Uint8Array): number => {
    tookMs[progress.answered] = performance.now() - sentMs[(packet[0]! << 8) | packet[1]!]!;
    progress.answered += 1;
    return 0;
  };
  const receive = () => {
    while (socket.answerBatch(answer, () => {}) === BATCH);
  };
  let late = 0;
  const startMs = performance.now();
  for (let sent = 0; sent < total; sent += 1) {
    const dueMs = startMs + (sent * 1_000) / perSecond;
    do receive();
    while (performance.now() < dueMs);
    const packet = packets[sent % packets.length]!;
    packet.writeUInt16BE(sent % IDS, 0);
    const nowMs = performance.now();
    if (nowMs - dueMs > LATE_MS) late += 1;
    sentMs[sent % IDS] = nowMs;
    socket.sendTo(server, packet);
  }
  const untilMs = performance.now() + LINGER_MS;
  while (progress.answered < total && performance.now() < untilMs) receive();
  const { answered } = progress;
  const sorted = tookMs.subarray(0, answered).sort();
  const at = (share: number) => (sorted[Math.min(answered - 1, Math.floor(share * answered))] ?? 0) * 1_000;
  return {
    sent: total,
    lost: total - answered,
    p50Micros: at(0.5),
    p99Micros: at(0.99),
    p999Micros: at(0.999),
    maxMicros: at(1),
    late,
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const libc = await loadLibc();
  if (libc === undefined) throw new Error("the prober needs node:ffi: Linux and Node 26");
  const [settings] = (await once(process, "message")) as [ProbeSettings];
  process.send?.(measure(libc, settings));
  process.disconnect?.();
}
