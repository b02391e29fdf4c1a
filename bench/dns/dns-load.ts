import { execFileSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { clusterOf, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { create, exportOne, readyImports, SLICES, unexportOne } from "../support/many-services.ts";
import { type Latencies, medianOf, probe } from "./dns-prober.ts";
import { HOST, threadsOf, ZONE } from "./dns-servers.ts";

/**
 * Measures the latency of a daemon's DNS answers at 20,000 queries per second in three states: idle, while 1,000 services
 * arrive from a peer, and while the daemon repeatedly lists 20,000 EndpointSlices of Services that are not exported:
 * `node bench/dns/dns-load.ts [--runs 5] [--seconds 6] [--slices 20000] [--together]`. The daemon's DNS threads and the client
 * share processor 1. Everything else (three API servers, the other threads, two more daemons) runs on processor 0. With
 * `--together`, the DNS threads also run on processor 0. The states alternate, and each figure is the median over the runs.
 */

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "5" },
    seconds: { type: "string", default: "6" },
    slices: { type: "string", default: "20000" },
    "per-second": { type: "string", default: "20000" },
    together: { type: "boolean", default: false },
  },
});
/** Target for p99 while the daemon is busy, as a multiple of p99 at rest. */
const AT_MOST = 1.2;
const SHARED_CORE = 0;
const DNS_CORE = 1;
const ARRIVING = 1_000;
const ENDPOINTS = 10;
/** Interval of the relists. It is long enough for one relist to end before the next begins. */
const RELIST_EVERY_MS = 2_500;

const QUESTIONS = ["cart A", "cart AAAA", "db A", "_http._tcp.cart SRV", "no-such A"]
  .map((each) => each.replace(" ", `.shop.svc.${ZONE} `))
  .join("\n");

function pin(pid: number, core: number): void {
  execFileSync("taskset", ["-p", "-c", String(core), String(pid)], { stdio: "ignore" });
}

/** Adds EndpointSlices of Services that are not exported. The daemon lists them too. */
function addSlices(cluster: RunningCluster, count: number): void {
  for (let at = 0; at < count; at += 1) {
    const name = `others-${at}`;
    create(cluster, SLICES, {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { namespace: "shop", name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: [{ name: "http", protocol: "TCP", port: 8_080 }],
      endpoints: Array.from({ length: ENDPOINTS }, (_, endpoint) => ({
        addresses: [`10.20.${at & 255}.${1 + endpoint}`],
        conditions: { ready: true },
        nodeName: "north-1",
        zone: "eu-a",
      })),
    });
  }
}

async function measure(port: number, load: (signal: AbortSignal) => Promise<void>): Promise<Latencies> {
  const settings = {
    server: { host: HOST, port },
    perSecond: Number(values["per-second"]),
    seconds: Number(values.seconds),
    questions: QUESTIONS,
  };
  const over = new AbortController();
  const working = load(over.signal);
  const latencies = await probe(settings, DNS_CORE);
  over.abort();
  await working;
  return latencies;
}

async function arrive(east: RunningCluster): Promise<void> {
  for (let at = 0; at < ARRIVING; at += 1) {
    exportOne(east, at, ENDPOINTS);
    if (at % 50 === 0) await sleep(1);
  }
}

async function leave(east: RunningCluster, north: RunningCluster, before: number): Promise<void> {
  for (let at = 0; at < ARRIVING; at += 1) unexportOne(east, at);
  while (readyImports(north) > before) await sleep(50);
  await sleep(2_000);
}

async function relist({ api }: RunningCluster, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    api.faults.expireWatches(SLICES);
    await sleep(RELIST_EVERY_MS, undefined, { signal }).catch(() => {});
  }
}

function print(name: string, one: Latencies): void {
  const figures = [one.p50Micros, one.p99Micros, one.p999Micros, one.maxMicros, one.lost, one.late];
  console.log([name.padEnd(26), ...figures.map((figure) => figure.toFixed(0).padStart(8))].join(" "));
}

pin(process.pid, SHARED_CORE); // Child processes inherit the processor, so set it first.
await withDemo({}, async (demo) => {
  const [east, north] = [clusterOf(demo, "east"), clusterOf(demo, "north")];
  addSlices(north, Number(values.slices));
  await sleep(5_000);
  const pid = north.daemon.pid!;
  if (!values.together) for (const tid of threadsOf(pid, "dns-")) pin(tid, DNS_CORE);
  const before = readyImports(north);
  const [resting, arriving, relisting]: [Latencies[], Latencies[], Latencies[]] = [[], [], []];
  await measure(north.ports.dns, async () => {});
  for (let run = 0; run < Number(values.runs); run += 1) {
    resting.push(await measure(north.ports.dns, async () => {}));
    arriving.push(await measure(north.ports.dns, () => arrive(east)));
    await leave(east, north, before);
    relisting.push(await measure(north.ports.dns, (signal) => relist(north, signal)));
  }
  console.log(
    `${values["per-second"]} queries per second for ${values.seconds} s, ${values.runs} runs of each; ${process.version}`,
  );
  console.log("µs                              p50      p99    p99.9      max     lost     late");
  const rest = medianOf(resting);
  print("at rest", rest);
  const busy = [
    { name: `${ARRIVING} services arrive`, one: medianOf(arriving) },
    { name: `${values.slices} slices listed again`, one: medianOf(relisting) },
  ];
  for (const { name, one } of busy) print(name, one);
  for (const { name, one } of busy)
    checkFigure(name, one.p99Micros / rest.p99Micros, " × p99 at rest", { atMost: AT_MOST });
});
