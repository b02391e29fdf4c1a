import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { parseDocument } from "yaml";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { ready, status } from "../../test/daemon/demo-clusters.ts";
import { extractRelease } from "../../test/released/source.ts";
import { eventually } from "../../test/support/eventually.ts";
import { addIdleClusters } from "../gossip/idle-clusters.ts";
import { RELEASE } from "../support/bundles.ts";
import { CHECK_PORT_OFFSET, clusterOf, metrics, withDemo } from "../support/demo.ts";
import { checkFigure } from "../support/goal.ts";
import { threadsCpuMsOf } from "../support/process-usage.ts";

// Compares the CPU time of an idle daemon with that of the last release: `npm run bench -- idle [--clusters 50] [--seconds 70]`. Both
// daemons run at the same time in one clusterset, and then change places. They check names and paths as they do in a
// pod, but on loopback addresses.

/** A connection with one request and one response has 10 packets, each with 52 bytes of TCP and IP headers. */
const HEADER_BYTES_PER_CHECK = 10 * 52;
const WARM_UP_MS = 45_000;
const TARGET_RATIO = 1.1;

const { values } = parseArgs({
  options: {
    clusters: { type: "string", default: "50" },
    // The interval of the checks of watches.
    seconds: { type: "string", default: "70" },
  },
});
const [clusterCount, seconds] = [Number(values.clusters), Number(values.seconds)];
if (!(clusterCount > 3 && seconds > 0)) {
  console.error("Usage: npm run bench -- idle [--clusters N] [--seconds N]");
  process.exit(2);
}

using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
const otherProgram = extractRelease(folder.path, RELEASE);

function enableChecks({ configFile, ports }: RunningCluster): void {
  const listen = `${DEMO_HOST}:${ports.gossip + CHECK_PORT_OFFSET}`;
  const config = parseDocument(readFileSync(configFile, "utf8"));
  config.set("checks", { listen, advertise: [listen] });
  config.setIn(["dns", "forwardingCheck"], { servers: [`${DEMO_HOST}:${ports.dns}`] });
  writeFileSync(configFile, String(config));
}

async function bytesPerCheck({ ports }: RunningCluster): Promise<number> {
  const request = Buffer.alloc(16);
  const response = await buffer(connect(ports.gossip + CHECK_PORT_OFFSET, DEMO_HOST).end(request));
  return request.length + response.length + HEADER_BYTES_PER_CHECK;
}

function cpuMs({ daemon }: RunningCluster): number {
  return threadsCpuMsOf(daemon.pid!);
}

/** @returns CPU time in ms per second of the two daemons */
function measure(ownId: string, otherId: string): Promise<{ readonly own: number; readonly other: number }> {
  const programOf = (id: string) => (id === otherId ? otherProgram : undefined);
  return withDemo(
    {},
    async (demo) => {
      const [own, other] = [clusterOf(demo, ownId), clusterOf(demo, otherId)];
      for (const cluster of [own, other]) enableChecks(cluster);
      await Promise.all([own, other].map(({ daemon }) => daemon.replace()));
      await Promise.all([own, other].map(ready));
      const idleCount = clusterCount - demo.clusters.length;
      await using _idle = await addIdleClusters(demo, idleCount, { checksPaths: true });
      await eventually("all paths work", async () => {
        return (await status(own)).peers.filter(({ path }) => path?.state === "working").length === idleCount;
      });
      await status(other);
      const countChecks = async () =>
        (await Promise.all([own, other].map(metrics)))[0]!("causeway_path_checks_total");
      await sleep(WARM_UP_MS);
      const checksBefore = await countChecks();
      const before = [cpuMs(own), cpuMs(other)] as const;
      await sleep(seconds * 1_000);
      const result = { own: (cpuMs(own) - before[0]) / seconds, other: (cpuMs(other) - before[1]) / seconds };
      const rate = ((await countChecks()) - checksBefore) / seconds;
      console.log(
        `  as ${ownId}: ${result.own.toFixed(1)} ms of CPU time per second, ${RELEASE}: ${result.other.toFixed(1)} ms`,
      );
      console.log(`    ${rate.toFixed(2)} path checks per second, of ${await bytesPerCheck(own)} bytes each`);
      return result;
    },
    1,
    programOf,
  );
}

const rounds = [await measure("east", "west"), await measure("west", "east")];
const sum = (side: "own" | "other") => rounds.reduce((total, round) => total + round[side], 0);
checkFigure(`CPU time of an idle daemon among ${clusterCount} clusters`, sum("own") / sum("other"), " ×", {
  atMost: TARGET_RATIO,
});
