import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { FfiSocket, openUdp } from "../../src/dns/sockets/ffi-socket.ts";
import { loadLibc } from "../../src/dns/sockets/libc.ts";
import type { HostPort } from "../../src/model/network/host-port.ts";
import { nextPacket, picker } from "../../test/dns/fuzz/mutation.ts";
import { framed } from "../../test/dns/raw-clients.ts";
import { requireInstalled } from "../../test/dns/reference/programs.ts";
import { query } from "../../test/dns/wire.ts";
import { clusterOf, withDemo } from "../support/demo.ts";
import { printTime } from "../support/goal.ts";
import { ProcessProbe, type ProcessReading } from "../support/process-probe.ts";
import { HOST, threadsOf, ZONE } from "./dns-servers.ts";

/**
 * Measures the event loop delay of a daemon's main thread while its DNS threads are flooded:
 * `node bench/dns/dns-flood.ts [--seconds 5] [--backend ffi]`. The flooding client and the DNS threads share one processor, and
 * everything else runs on another.
 */

/** Target for the p99.9 delay during each flood, ms. */
const AT_MOST = 20;
const SHARED_CORE = 0;
const DNS_CORE = 1;

const CART = query(`cart.shop.svc.${ZONE}`, "A");
const DB = query(`db.shop.svc.${ZONE}`, "ANY");

/** Each function sends as fast as one process can until `untilMs`. @returns the number of packets or connections */
const FLOODS: Readonly<Record<string, (server: HostPort, untilMs: number) => Promise<number>>> = {
  "valid queries": (server, untilMs) => sendPackets(server, untilMs, [CART]),
  "malformed packets": (server, untilMs) => {
    const pick = picker(1);
    return sendPackets(
      server,
      untilMs,
      Array.from({ length: 20_000 }, () => nextPacket(pick)).filter(({ length }) => length > 0),
    );
  },
  "short connections": (server, untilMs) => keepConnected(server, untilMs, 100, (socket) => socket.destroy()),
  "incomplete queries": (server, untilMs) =>
    keepConnected(server, untilMs, 500, (socket) => socket.write(Uint8Array.of(0))),
  "unread answers": (server, untilMs) =>
    keepConnected(server, untilMs, 50, (socket) => {
      const batch = Buffer.concat(Array.from({ length: 500 }, () => framed(DB)));
      const writeMore = () => {
        while (!socket.destroyed && socket.write(batch));
      };
      socket.pause().on("drain", writeMore);
      writeMore();
    }),
  "longest messages": (server, untilMs) =>
    keepConnected(server, untilMs, 20, (socket) => {
      const junk = framed(Buffer.concat([CART.subarray(0, 12), Buffer.alloc(65_523, 0x3f)]));
      const writeMore = () => {
        while (!socket.destroyed && socket.write(junk));
      };
      socket.resume().on("drain", writeMore);
      writeMore();
    }),
};

async function sendPackets(
  server: HostPort,
  untilMs: number,
  packets: readonly Uint8Array[],
): Promise<number> {
  const libc = await loadLibc();
  if (libc === undefined) throw new Error("this benchmark needs node:ffi: Linux and Node 26");
  const own = openUdp(libc, { host: server.host, port: 0 }, { reusePort: false, ipv6Only: false });
  const socket = new FfiSocket(libc, own);
  let sent = 0;
  for (; performance.now() < untilMs; sent += 1) socket.sendTo(server, packets[sent % packets.length]!);
  return sent;
}

/** Keeps `count` connections open and replaces those that are closed. @returns the number of connections */
async function keepConnected(
  { host, port }: HostPort,
  untilMs: number,
  count: number,
  use: (socket: Socket) => void,
): Promise<number> {
  let opened = 0;
  const keepOne = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const socket = connect({ host, port });
      const closed = new Promise((resolve) => socket.once("close", resolve));
      socket.on("error", () => {}).once("connect", () => use(socket));
      opened += 1;
      const over = setTimeout(() => socket.destroy(), untilMs - performance.now());
      await closed;
      clearTimeout(over);
    }
  };
  await Promise.all(Array.from({ length: count }, keepOne));
  return opened;
}

function pin(pid: number, core: number): void {
  execFileSync("taskset", ["-p", "-c", String(core), String(pid)], { stdio: "ignore" });
}

async function flood(name: string, port: number, seconds: number): Promise<number> {
  const script = fileURLToPath(import.meta.url);
  const args = ["-c", String(DNS_CORE), process.execPath, "--disable-warning=ExperimentalWarning", script];
  const child = spawn(
    "taskset",
    [...args, "--flood", name, "--port", String(port), "--seconds", String(seconds)],
    {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    },
  );
  const [sent] = (await once(child, "message")) as [number];
  await once(child, "exit");
  return sent;
}

function print(name: string, sent: string, { p50Ms, p999Ms, maxMs }: ProcessReading): void {
  const late = [p50Ms, p999Ms, maxMs].map((ms) => ms.toFixed(1).padStart(8));
  console.log([name.padEnd(26), sent.padStart(10), ...late].join(" "));
}

async function main(seconds: number, backend: "auto" | "dgram" | "ffi"): Promise<void> {
  requireInstalled("taskset");
  using processProbe = new ProcessProbe();
  pin(process.pid, SHARED_CORE); // Set this before the demo starts: child processes inherit the processor.
  await withDemo({ dns: { backend } }, async (demo) => {
    const north = clusterOf(demo, "north");
    const pid = north.daemon.pid!;
    for (const tid of threadsOf(pid, "dns-")) pin(tid, DNS_CORE);
    await sleep(5_000);
    console.log(`${seconds} s per flood, backend ${backend}; ${process.version}`);
    console.log("main thread delay, ms            sent      p50    p99.9      max");
    await processProbe.read(pid);
    await sleep(seconds * 1_000);
    print("at rest", "-", await processProbe.read(pid));
    const late = new Map<string, number>();
    for (const name of Object.keys(FLOODS)) {
      await processProbe.read(pid);
      const sent = await flood(name, north.ports.dns, seconds);
      const delay = await processProbe.read(pid);
      print(name, String(sent), delay);
      late.set(name, delay.p999Ms);
    }
    for (const [name, p999Ms] of late) printTime(`${name}, p99.9`, p999Ms, " ms", AT_MOST);
  });
}

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "5" },
    backend: { type: "string", default: "auto" },
    flood: { type: "string" },
    port: { type: "string" },
  },
});
const seconds = Number(values.seconds);
if (values.flood === undefined) await main(seconds, values.backend as "auto" | "dgram" | "ffi");
else {
  const sent = await FLOODS[values.flood]!(
    { host: HOST, port: Number(values.port) },
    performance.now() + seconds * 1_000,
  );
  process.send?.(sent);
  process.disconnect?.();
}
