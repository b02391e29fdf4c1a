import { exitOnBrokenPipe } from "../../src/demo/broken-pipe.ts";
import { HELP, readOptions, type SwarmOptions } from "./options.ts";
import { type ProgramOf, playAll, playSeed, programsOf, type Tally } from "./parallel-seeds.ts";
import { play, scenarioOf } from "./scenario.ts";
import { shrink } from "./shrink.ts";

const PROGRESS_INTERVAL_MS = 10_000;
/** Error messages can contain two complete states. They are cut off after these lines. */
const MESSAGE_LINES = 12;

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

/** @returns the exit status: 1 when a rule was broken, 2 for a wrong option */
async function main(args: readonly string[]): Promise<number> {
  let options: SwarmOptions | undefined;
  try {
    options = readOptions(args);
  } catch (cause) {
    process.stderr.write(`${(cause as Error).message}\n`);
    return 2;
  }
  if (options === undefined) {
    process.stdout.write(HELP);
    return 0;
  }
  return options.seedCount === 1 ? replay(options) : swarm(options);
}

async function swarm(options: SwarmOptions): Promise<number> {
  const startMs = performance.now();
  let printedMs = startMs;
  const tally = await playAll(options, (progress) => {
    if (performance.now() - printedMs < PROGRESS_INTERVAL_MS) return;
    printedMs = performance.now();
    print(`… ${summary(progress, startMs)}`);
  });
  if (tally.failure === undefined) {
    print(`${summary(tally, startMs)}: no rule was broken`);
    return 0;
  }
  print(`${summary(tally, startMs)}: seed ${tally.failure.seed} breaks a rule`);
  explain(tally.failure.seed, options, await programsOf(options));
  return 1;
}

/** Runs one seed, and prints its faults. */
async function replay(options: SwarmOptions): Promise<number> {
  const { firstSeed: seed, only } = options;
  const programOf = await programsOf(options);
  const { failure, traceHash } = playSeed(seed, options, programOf);
  const { faults, clusterCount, centres, hubs } = scenarioOf(seed, options);
  const star = centres.length === 0 ? "" : ` in a star around ${centres.join(" and ")}`;
  print(
    `seed ${seed}: ${clusterCount} clusters${star}, ${only?.length ?? faults.length} faults, trace ${traceHash}`,
  );
  if (hubs) print(`  hubs: ${JSON.stringify(hubs)}`);
  for (const [index, fault] of faults.entries())
    if (only?.includes(index) ?? true) print(`  ${index}: ${JSON.stringify(fault)}`);
  if (failure === undefined) {
    print("no rule was broken");
    return 0;
  }
  print(shorten(failure.stack ?? failure.message));
  if (only === undefined) explain(seed, options, programOf);
  return 1;
}

/** Finds and prints the faults that are necessary to break the rule. */
function explain(seed: number, options: SwarmOptions, programOf: ProgramOf): void {
  const scenario = scenarioOf(seed, options);
  const all = [...scenario.faults.keys()];
  const faultsOf = (indexes: readonly number[]) => indexes.map((index) => scenario.faults[index]!);
  const left = shrink(
    all,
    (some) => play({ ...scenario, faults: faultsOf(some) }, programOf).failure !== undefined,
  );
  const { failure, traceHash } = play({ ...scenario, faults: faultsOf(left) }, programOf);
  print(
    `\nThe failure needs ${left.length} of the seed's ${all.length} faults (${scenario.clusterCount} clusters):`,
  );
  for (const index of left) print(`  ${index}: ${JSON.stringify(scenario.faults[index])}`);
  print(shorten(failure?.message ?? "The failure did not occur again with these faults"));
  const only = left.length === 0 ? "none" : left.join(",");
  print(
    `\nTo reproduce it (trace ${traceHash}):\n  npm run sim -- --seed ${seed} --only ${only}${repeated(options)}`,
  );
}

function repeated({ clusterCount, centreCount, hasBrokenHubs, kinds, beside }: SwarmOptions): string {
  const { kinds: all } = readOptions([])!;
  const clusters = clusterCount === undefined ? "" : ` --clusters ${clusterCount}`;
  const centres = centreCount === undefined ? "" : ` --centres ${centreCount}`;
  const faults = kinds.length === all.length ? "" : ` --faults ${kinds.join(",")}`;
  const hubs = hasBrokenHubs ? " --broken-hubs" : "";
  return `${clusters}${centres}${hubs}${faults}${beside.map((folder) => ` --beside ${folder}`).join("")}`;
}

function summary({ seedCount, linkDays }: Tally, startMs: number): string {
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  return `${seedCount} seeds, ${linkDays.toFixed(2)} link-days in ${seconds} s`;
}

function shorten(message: string): string {
  return message.split("\n").slice(0, MESSAGE_LINES).join("\n");
}

exitOnBrokenPipe();
process.exitCode = await main(process.argv.slice(2));
