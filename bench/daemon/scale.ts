import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { extractRelease } from "../../test/released/source.ts";
import { RELEASE } from "../support/bundles.ts";
import { clusterOf, metrics, percentile, withDemo, withDemoOf } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { createNamespace, exportOne, untilImported } from "../support/many-services.ts";
import { cpuSecondsOf } from "../support/process-usage.ts";

// Measures the memory and the time that a daemon needs to import 10,000 services with 150,000 endpoints, all in one namespace:
// `node bench/daemon/scale.ts`, or `node bench/daemon/scale.ts 2000 15` for fewer. Each daemon is a separate process.
// The last release then does the same.

/** A cluster can export at most 10,000 services, and the demo already exports some. */
const [IMPORTS = 9_990, ENDPOINTS = 15] = process.argv.slice(2).map(Number);
const REST_MS = 60_000;
/** Periodic work raises the memory for some seconds, so the memory at rest is the median of a minute. */
const SAMPLE_COUNT = 13;
const SAMPLE_EVERY_MS = 5_000;
/** A namespace that only the exporter and the importer have. */
const NAMESPACE = "many";
/** Number of exports between two pauses. The pauses let the API servers in this process answer requests. */
const AT_ONCE = 50;
const REST_TARGET_MIB = 256;
const PEAK_TARGET_MIB = 400;
const MAX_MEMORY_RATIO = 1.05;

/** Memory of a process from `/proc/PID/status`, MiB. */
interface Memory {
  readonly now: number;
  readonly peak: number;
  /** Memory of mapped files, which processes share. */
  readonly files: number;
}

function memoryOf({ daemon }: RunningCluster): Memory {
  const status = readFileSync(`/proc/${daemon.pid}/status`, "utf8");
  const mib = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status)?.[1]) / 1_024;
  return { now: mib("VmRSS"), peak: mib("VmHWM"), files: mib("RssFile") };
}

/** Describes V8's heap and the memory outside of it. */
async function partsOf(cluster: RunningCluster): Promise<string> {
  const read = await metrics(cluster);
  const mib = (name: string) => `${(read(name) / 2 ** 20).toFixed(0)} MiB`;
  const heap = `${mib("nodejs_heap_size_used_bytes")} used of a heap of ${mib("nodejs_heap_size_total_bytes")}`;
  return `${heap}, ${mib("nodejs_external_memory_bytes")} outside of it`;
}

async function memoryAtRest(cluster: RunningCluster): Promise<Memory> {
  const samples = [memoryOf(cluster)];
  while (samples.length < SAMPLE_COUNT) {
    await sleep(SAMPLE_EVERY_MS);
    samples.push(memoryOf(cluster));
  }
  const resident = samples.map(({ now }) => now);
  return { ...samples.at(-1)!, now: percentile(resident, 0.5) };
}

async function exportAll(cluster: RunningCluster): Promise<void> {
  for (let at = 0; at < IMPORTS; at += 1) {
    exportOne(cluster, at, ENDPOINTS, NAMESPACE);
    if (at % AT_ONCE === 0) await sleep(1);
  }
}

/** @returns the memory of the importer, and the part of the time after which half of the services had an address */
async function measure(demo: Demo): Promise<Memory & { readonly halfRatio: number }> {
  const [exporter, importer] = [clusterOf(demo, "east"), clusterOf(demo, "north")];
  for (const cluster of [exporter, importer]) createNamespace(cluster, NAMESPACE);
  // Restart the daemon: the first process has filled the compile cache, and still has the memory that the compiler used.
  importer.daemon.kill("SIGTERM");
  await sleep(20_000);
  const before = memoryOf(importer);
  console.log(
    `  at rest ${before.now.toFixed(0)} MiB, ${before.files.toFixed(0)} MiB of it mapped files; ${await partsOf(importer)}`,
  );
  const startedMs = performance.now();
  await exportAll(exporter);
  const { halfMs, allMs } = await untilImported(importer, IMPORTS, startedMs);
  console.log(
    `  ${IMPORTS} services of ${ENDPOINTS} endpoints imported after ${(allMs / 1_000).toFixed(0)} s; ${await partsOf(importer)}`,
  );
  await sleep(REST_MS);
  const after = await memoryAtRest(importer);
  console.log(`  the importer: ${after.now.toFixed(0)} MiB, peak ${after.peak.toFixed(0)} MiB`);
  console.log(`  ${after.files.toFixed(0)} MiB of it mapped files; ${await partsOf(importer)}`);
  const { now, peak } = memoryOf(exporter);
  console.log(`  the exporter: ${now.toFixed(0)} MiB, peak ${peak.toFixed(0)} MiB`);
  const [ofImporter, ofExporter] = [importer, exporter].map(({ daemon }) => cpuSecondsOf(daemon.pid!));
  console.log(
    `  CPU time: ${ofImporter!.toFixed(1)} s of the importer, ${ofExporter!.toFixed(1)} s of the exporter`,
  );
  return { ...after, halfRatio: halfMs / allMs };
}

const own = await withDemo({}, measure);
checkFigure("half of them have an address after", own.halfRatio, " of that time", { atMost: 0.6 });
checkFigure("importer, second minute after the last import", own.now, " MiB", { atMost: REST_TARGET_MIB });
checkFigure("importer, peak", own.peak, " MiB", { atMost: PEAK_TARGET_MIB });

console.log(`The release ${RELEASE}`);
using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
const released = await withDemoOf(extractRelease(folder.path, RELEASE), measure);
const goal = { atMost: MAX_MEMORY_RATIO };
checkFigure("today's importer, at rest", own.now / released.now, ` × ${RELEASE}`, goal);
checkFigure("today's importer, peak", own.peak / released.peak, ` × ${RELEASE}`, goal);
