import { parseArgs } from "node:util";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import type { StatusDocument } from "../../src/http/status/status-text.ts";
import { buildBundles, RELEASE } from "../support/bundles.ts";
import { clusterOf, withDemo } from "../support/demo.ts";
import { checkFigure, printTime } from "../support/goal.ts";
import { ProcessProbe } from "../support/process-probe.ts";
import { cpuSecondsOf, memoryMibOf, untilAtRest } from "../support/process-usage.ts";
import { type SimulatedSet, startExporters, untilAllAnswered } from "./simulated-exporters.ts";

// Measures a daemon that starts without data in a clusterset where all other clusters export the same services, and then does the
// same with the last release: `npm run bench -- cold-start [--peers 49] [--services 10000] [--mbit 50] [--heap-mib 768] [--only own|released]`.
// Both run from their bundles. The default heap is that of a container with 1 GiB, and NODE_OPTIONS overrides it.

const MIB = 1_048_576;
const CONTAINER_MIB = 1_024;
const TARGET_RATIO = 1.1;

const { values } = parseArgs({
  options: {
    peers: { type: "string", default: "49" },
    services: { type: "string", default: "10000" },
    mbit: { type: "string", default: "50" },
    "heap-mib": { type: "string", default: "768" },
    only: { type: "string" },
  },
});
if (![undefined, "own", "released"].includes(values.only)) throw new Error("--only must be own or released");
const set: SimulatedSet = {
  peers: Number(values.peers),
  services: Number(values.services),
  mbit: Number(values.mbit),
};

/** Requests the status as the command `causeway status` does, and then the complete document. */
async function checkStatus({ ports, daemon }: RunningCluster): Promise<void> {
  const url = `http://${DEMO_HOST}:${ports.http}/status`;
  let startMs = performance.now();
  const { peers, problems } = (await (await fetch(`${url}?detailsFor=`)).json()) as StatusDocument;
  const briefMs = performance.now() - startMs;
  console.log(`  problems: ${[...new Set(problems.map(({ code }) => code))].join(", ")}`);
  const importedCount = peers.reduce((sum, { services }) => sum + services, 0);
  checkFigure("exports that are imported", importedCount, "", { atLeast: set.peers * set.services });
  startMs = performance.now();
  let sizeBytes = 0;
  for await (const part of (await fetch(url)).body!) sizeBytes += part.length;
  console.log(
    `  /status takes ${briefMs.toFixed(0)} ms without details, and ${(performance.now() - startMs).toFixed(0)} ms for all ${(sizeBytes / MIB).toFixed(0)} MiB`,
  );
  checkFigure("peak memory, with these requests", memoryMibOf(daemon.pid!, "VmHWM"), " MiB", {
    atMost: CONTAINER_MIB,
  });
}

/** @returns the peak of the resident memory, in MiB */
async function coldStart(demo: Demo, isOwn: boolean): Promise<number> {
  const east = clusterOf(demo, "east");
  const pid = east.daemon.pid!;
  await using worker = await startExporters(demo, set);
  const [beginMs, beginCpu] = [performance.now(), cpuSecondsOf(pid)];
  const answered = untilAllAnswered(worker, set);
  await probe.read(pid);
  const refusedCount = await answered;
  const storedSeconds = (performance.now() - beginMs) / 1_000;
  console.log(
    `  ${isOwn ? "today" : RELEASE}: ${set.peers} logs of ${set.services} services are stored after ${storedSeconds.toFixed(1)} s, ${refusedCount} refused`,
  );
  await untilAtRest(pid);
  const restSeconds = (performance.now() - beginMs) / 1_000;
  const [cpu, peakMib] = [cpuSecondsOf(pid) - beginCpu, memoryMibOf(pid, "VmHWM")];
  const { p99Ms, maxMs, memory } = await probe.read(pid);
  console.log(
    `  at rest after ${restSeconds.toFixed(1)} s; CPU ${cpu.toFixed(1)} s; peak ${peakMib.toFixed(0)} MiB; at the end ${(memory.heapUsed / MIB).toFixed(0)} MiB of heap; maximum event loop delay ${maxMs.toFixed(0)} ms`,
  );
  if (!isOwn) return peakMib;
  printTime("until all is stored, resolved and compiled", restSeconds, " s", 60);
  printTime("event loop delay, p99", p99Ms, " ms", 20);
  await checkStatus(east);
  return peakMib;
}

process.env.NODE_OPTIONS = `--max-old-space-size=${values["heap-mib"]} ${process.env.NODE_OPTIONS ?? ""}`;
using probe = new ProcessProbe();
using bundles = await buildBundles();
const peaksMib: number[] = [];
for (const version of ["own", "released"] as const) {
  if (values.only !== undefined && values.only !== version) continue;
  const run = (demo: Demo) => coldStart(demo, version === "own");
  peaksMib.push(await withDemo({ gossip: { topology: "mesh" } }, run, 1, () => bundles[version]));
}
if (peaksMib.length === 2)
  checkFigure("peak memory", peaksMib[0]! / peaksMib[1]!, ` × ${RELEASE}`, { atMost: TARGET_RATIO });
