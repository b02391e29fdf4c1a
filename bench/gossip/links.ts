import { parseArgs } from "node:util";
import { exitOnBrokenPipe } from "../../src/demo/broken-pipe.ts";
import { countFalseDemotions, type LossySet } from "../../test/sim/detection.ts";
import { integer } from "../../test/sim/options.ts";
import { type Program, THIS_PROGRAM } from "../../test/sim/world/program.ts";
import { RELEASE } from "../support/bundles.ts";
import { checkFigure } from "../support/goal.ts";
import { allowedBeside, loadRelease } from "./released-program.ts";

const HOUR_MS = 3_600_000;

const USAGE = `Counts how often running clusters are found unreachable while all links lose packets, in this version and in ${RELEASE}.
The daemons' own cores run in virtual time, at a round trip of 100 ms. Each hour is a new set, in which the loss has just begun.

Usage: npm run bench:links -- [OPTION]...

  --hours N         simulated hours for each version (default 24)
  --clusters N      size of the clusterset, from 2 to 64 (default 3)
  --loss PERCENT    lost packets in each direction (default 30)
  --outbound-only   two clusters accept no connections, so they reach each other through a relay`;

/** @returns undefined if the options contain `--help` */
function readOptions(): (LossySet & { readonly hours: number }) | undefined {
  const { values } = parseArgs({
    options: {
      hours: { type: "string", default: "24" },
      clusters: { type: "string", default: "3" },
      loss: { type: "string", default: "30" },
      "outbound-only": { type: "boolean", default: false },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return undefined;
  const isRelayed = values["outbound-only"];
  return {
    hours: integer("--hours", values.hours, 1, 1_000_000),
    clusterCount: integer("--clusters", values.clusters, isRelayed ? 3 : 2, 64),
    lossRatio: integer("--loss", values.loss, 0, 50) / 100,
    outboundOnly: isRelayed ? ["c0001", "c0002"] : [],
  };
}

function measure(name: string, program: Program, set: LossySet, hours: number): number {
  let count = 0;
  for (let hour = 0; hour < hours; hour += 1)
    count += countFalseDemotions(set, program, `loss ${hour}`, HOUR_MS);
  const linkDays = (((set.clusterCount * (set.clusterCount - 1)) / 2) * hours) / 24;
  const rate = ((100 * count) / linkDays).toFixed(0);
  console.log(
    `  ${name.padEnd(14)} ${count} false demotions in ${linkDays.toFixed(1)} link-days: ${rate} in 100`,
  );
  return count;
}

async function main(): Promise<void> {
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (error) {
    console.error((error as Error).message);
    process.exit(2);
  }
  if (options === undefined) {
    console.log(USAGE);
    return;
  }
  const { hours, ...set } = options;
  console.log(`${set.clusterCount} clusters, ${Math.round(100 * set.lossRatio)} % loss on all links`);
  const current = measure("this version", THIS_PROGRAM, set, hours);
  const released = measure(RELEASE, await loadRelease(), set, hours);
  checkFigure("false demotions", current, "", {
    atMost: allowedBeside(released),
  });
}

exitOnBrokenPipe();
await main();
