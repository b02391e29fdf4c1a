import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { TLS_SECRET } from "../../src/controllers/certificate/secrets.ts";
import { NODE_ENVIRONMENT, NODE_FLAGS } from "../../src/demo/daemon-process.ts";
import type { Demo, RunningCluster } from "../../src/demo/demo.ts";
import { eventually } from "../../test/support/eventually.ts";
import { buildBundles, RELEASE } from "../support/bundles.ts";
import { metrics, restartWithChecks, withDemoOf } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { memoryMibOf } from "../support/process-usage.ts";

// Compares the memory of idle daemons with that of the last release: `npm run bench -- rest-memory [--seconds 45]`. Two demos run at the
// same time, each from one bundle, and with the health check and its thread. The figures are means over their three daemons, and over time.
// A certificate controller runs beside them, from today's bundle.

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
async function measureDaemons({ clusters }: Demo, title: string): Promise<number> {
  // The first start with checks fills the compile cache, and keeps the memory that the compiler used.
  for (const _ of [1, 2]) await Promise.all(clusters.map(restartWithChecks));
  const pids = clusters.map(({ daemon }) => daemon.pid!);
  return measure(title, pids, () => Promise.all(clusters.map(metrics)));
}

/** The controller issues a certificate in a namespace that the cluster's daemon does not read. */
async function measureController({ configFile, api }: RunningCluster, program: string): Promise<number> {
  const secret = { namespace: "shop", name: TLS_SECRET };
  using controller = spawn(
    process.execPath,
    [...NODE_FLAGS, program, "certificate", "--config", configFile],
    {
      env: { ...NODE_ENVIRONMENT, CAUSEWAY_NAMESPACE: secret.namespace },
      stdio: ["ignore", "ignore", "inherit"],
    },
  );
  await eventually("the certificate is issued", () => api.storage.get("secrets", secret) !== undefined);
  return await measure("the certificate controller", [controller.pid!]);
}

/** @returns the anonymous memory of one of the processes, in MiB */
async function measure(
  title: string,
  pids: readonly number[],
  scrape?: () => Promise<unknown>,
): Promise<number> {
  const [anonymous, resident]: [number[], number[]] = [[], []];
  for (let second = 0; second < WARM_UP_SECONDS + seconds; second += 1) {
    if (second % SCRAPE_INTERVAL_SECONDS === 0) await scrape?.();
    await sleep(1_000);
    if (second < WARM_UP_SECONDS) continue;
    anonymous.push(...pids.map((pid) => memoryMibOf(pid, "RssAnon")));
    resident.push(...pids.map((pid) => memoryMibOf(pid, "VmRSS")));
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
const [ownMib, releasedMib, controllerMib] = await withDemoOf(bundles.own, (own) =>
  withDemoOf(bundles.released, (released) =>
    Promise.all([
      measureDaemons(own, "today"),
      measureDaemons(released, RELEASE),
      measureController(own.clusters[0]!, bundles.own),
    ]),
  ),
);
checkFigure("anonymous memory of a daemon", ownMib, " MiB", { atMost: 85 });
checkFigure("the same", ownMib / releasedMib, ` × ${RELEASE}`, { atMost: TARGET_RATIO });
checkFigure("anonymous memory of the certificate controller", controllerMib, " MiB", { atMost: 28 });
