import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo } from "../../src/demo/demo.ts";
import { startExporters, untilAllAnswered } from "../gossip/simulated-exporters.ts";
import { buildBundles, RELEASE } from "../support/bundles.ts";
import { clusterOf, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { ProcessProbe } from "../support/process-probe.ts";
import { memoryMibOf, untilAtRest } from "../support/process-usage.ts";

// Compares the longest pause of a daemon that becomes idle after much work with that of the last release, and the memory that each
// returns in that time: `npm run bench -- idle-gc [--peers 12] [--services 10000]`. Both run from their bundles, one after the other.

/** The daemon notices within 10 s that it is idle, and V8 begins to collect within another 20 s. */
const IDLE_MS = 42_000;
/** A single pause varies much. A full garbage collection on the main thread would take more than ten times as long. */
const TARGET_RATIO = 3;

const { values } = parseArgs({
  options: { peers: { type: "string", default: "12" }, services: { type: "string", default: "10000" } },
});
const set = { peers: Number(values.peers), services: Number(values.services), mbit: 1_000 };

/** @returns the longest pause of the main thread, in ms */
async function measure(demo: Demo, title: string): Promise<number> {
  const pid = clusterOf(demo, "east").daemon.pid!;
  await using worker = await startExporters(demo, set);
  await untilAllAnswered(worker, set);
  await untilAtRest(pid);
  await probe.readWithoutCollection(pid);
  const beforeMib = memoryMibOf(pid, "RssAnon");
  await sleep(IDLE_MS);
  const { maxMs, memory } = await probe.readWithoutCollection(pid);
  console.log(
    `  ${title}: longest pause ${maxMs.toFixed(0)} ms with ${(memory.heapUsed / 2 ** 20).toFixed(0)} MiB of heap; anonymous memory from ${beforeMib.toFixed(0)} to ${memoryMibOf(pid, "RssAnon").toFixed(0)} MiB`,
  );
  return maxMs;
}

function measureProgram(program: string, title: string): Promise<number> {
  return withDemo(
    { gossip: { topology: "mesh" } },
    (demo) => measure(demo, title),
    1,
    () => program,
  );
}

using probe = new ProcessProbe();
using bundles = await buildBundles();
const ownMs = await measureProgram(bundles.own, "today");
const releasedMs = await measureProgram(bundles.released, RELEASE);
checkFigure("longest pause while idle", ownMs / releasedMs, ` × ${RELEASE}`, { atMost: TARGET_RATIO });
