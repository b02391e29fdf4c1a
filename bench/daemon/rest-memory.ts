import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Demo } from "../../src/demo/demo.ts";
import { buildBundles, RELEASE } from "../support/bundles.ts";
import { metrics, restartWithChecks, withDemoOf } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { memoryMibOf } from "../support/process-usage.ts";

// Compares the memory of idle daemons with that of the last release: `npm run bench -- rest-memory [--seconds 45]`. Two demos run at the
// same time, each from one bundle, and with the health check and its thread. The figures are means over their three daemons, and over time.

/** By then, the daemons have collected the garbage of their start. */
const WARM_UP_SECONDS = 45;
/** A usual interval of Prometheus. */
const SCRAPE_INTERVAL_SECONDS = 15;
const TARGET_RATIO = 1.05;

const seconds = Number(parseArgs({ options: { seconds: { type: "string", default: "45" } } }).values.seconds);
if (!(seconds >= 1)) {
  console.error("Usage: npm run bench -- rest-memory [--seconds N]");
  process.exit(2);
}

/** @returns the anonymous memory of a daemon, in MiB */
async function measure({ clusters }: Demo, title: string): Promise<number> {
  // The first start with checks fills the compile cache, and keeps the memory that the compiler used.
  for (const _ of [1, 2]) await Promise.all(clusters.map(restartWithChecks));
  const [anonymous, resident]: [number[], number[]] = [[], []];
  for (let second = 0; second < WARM_UP_SECONDS + seconds; second += 1) {
    if (second % SCRAPE_INTERVAL_SECONDS === 0) await Promise.all(clusters.map(metrics));
    await sleep(1_000);
    if (second < WARM_UP_SECONDS) continue;
    anonymous.push(...clusters.map(({ daemon }) => memoryMibOf(daemon.pid!, "RssAnon")));
    resident.push(...clusters.map(({ daemon }) => memoryMibOf(daemon.pid!, "VmRSS")));
  }
  console.log(
    `  ${title}: ${mean(anonymous).toFixed(1)} MiB anonymous, ${mean(resident).toFixed(1)} MiB resident`,
  );
  return mean(anonymous);
}

function mean(samples: readonly number[]): number {
  return samples.reduce((sum, sample) => sum + sample, 0) / samples.length;
}

using bundles = await buildBundles();
const [ownMib, releasedMib] = await withDemoOf(bundles.own, (own) =>
  withDemoOf(bundles.released, (released) =>
    Promise.all([measure(own, "today"), measure(released, RELEASE)]),
  ),
);
checkFigure("anonymous memory at rest", ownMib / releasedMib, ` × ${RELEASE}`, { atMost: TARGET_RATIO });
