import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { exitOnBrokenPipe } from "../../../src/demo/broken-pipe.ts";
import { messageOf } from "../../../src/model/errors.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import type { Comparison } from "./against/differences.ts";
import { listIntended } from "./against/intended.ts";
import { compareSceneFile } from "./against/scene-file.ts";
import { compareSeed, SCRIPTS, type ScriptName } from "./against/seeds.ts";
import { extractVersion, loadVersion } from "./against/version.ts";
import { hasFullStores, playFailover, WORLDS, type WorldName } from "./play.ts";

const USAGE = `Usage: npm run sim:failover -- [OPTION]...

Simulates random changes of pods, clusters, policies and the API server, and checks the rules of failover.

  --seeds COUNT       number of seeds (default 200)
  --first-seed SEED   seed to start at (default 1)
  --seed SEED         repeat one seed
  --world NAME        play only one of: ${Object.keys(WORLDS).join(", ")}
  --jobs COUNT        number of threads (default 2)
  --against RELEASE   compare with the daemon of a commit, or of the "last" release, in: ${Object.keys(SCRIPTS).join(", ")}
  --scene FILE [ARG]  with --against: compare what a script or a test file plays, instead of seeds
  -h, --help          print this text`;

const PROGRESS_INTERVAL_MS = 10_000;
/** A much slower seed shows work that grows too fast with the number of objects. */
const MAX_CPU_RATIO = 20;
/** The limit for the seeds with full stores of terms. */
const MAX_FULL_STORES_CPU_RATIO = 100;

interface Options {
  readonly first: number;
  readonly count: number;
  readonly jobs: number;
  readonly world: WorldName | undefined;
  /** The commit of the release. */
  readonly against: string | undefined;
  /** A file and its arguments. */
  readonly scene: readonly string[] | undefined;
}

/** Each thread runs every `jobs`-th seed, starting at `first + offset`. */
interface Share extends Options {
  readonly offset: number;
  /** Has the source of the release, if there is one. */
  readonly folder: string;
}

interface Outcome {
  readonly failures: readonly string[];
  /** The names of the intended differences from the release that occurred. */
  readonly intended: readonly string[];
}

interface Played extends Outcome {
  readonly seed: number;
  readonly cpuMs: number;
}

function integer(option: string, text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`${option} must be an integer: got ${JSON.stringify(text)}`);
}

async function playShare(share: Share): Promise<void> {
  const { first, count, jobs, offset, world, against, folder } = share;
  const playSeed = against === undefined ? checkRules : await loadComparison(against, folder);
  for (let seed = first + offset; seed < first + count; seed += jobs) {
    const start = process.threadCpuUsage();
    const outcome = await playSeed(seed, world);
    const { user, system } = process.threadCpuUsage(start);
    parentPort?.postMessage({ seed, cpuMs: (user + system) / 1_000, ...outcome } satisfies Played);
  }
}

async function checkRules(seed: number, world: WorldName | undefined): Promise<Outcome> {
  const failures = await playFailover(seed, world).then(
    () => [],
    (cause: unknown) => [String(cause)],
  );
  return { failures, intended: [] };
}

async function loadComparison(against: string, folder: string): Promise<typeof checkRules> {
  const versions = {
    today: await loadVersion(),
    release: await loadVersion(folder),
    intended: listIntended(against),
  };
  return async (seed, only) => {
    const comparisons: Comparison[] = [];
    for (const world of only === undefined ? Object.keys(SCRIPTS) : [only])
      comparisons.push(await compareSeed(seed, world as ScriptName, versions));
    return {
      failures: comparisons.flatMap(({ regressions }) => regressions),
      intended: [...new Set(comparisons.flatMap(({ intended }) => intended))],
    };
  };
}

async function playAll(shares: Omit<Share, "offset">, onPlayed: (played: Played) => void): Promise<void> {
  const threads = Array.from({ length: shares.jobs }, (_, offset) => {
    const worker = new Worker(new URL(import.meta.url), {
      workerData: { ...shares, offset } satisfies Share,
    });
    worker.on("message", onPlayed);
    return new Promise<void>((done, fail) => {
      worker.once("exit", () => done());
      worker.once("error", fail);
    });
  });
  await Promise.all(threads);
}

/** @returns undefined if the options contain `--help` */
function readOptions(): Options | undefined {
  const text = { type: "string" } as const;
  const help = { type: "boolean", short: "h" } as const;
  const { values, positionals } = parseArgs({
    options: {
      seed: text,
      seeds: text,
      "first-seed": text,
      jobs: text,
      world: text,
      against: text,
      scene: text,
      help,
    },
    allowPositionals: process.argv.some((each) => each.startsWith("--scene")),
  });
  if (values.help) return undefined;
  const first =
    values.seed === undefined
      ? integer("--first-seed", values["first-seed"] ?? "1")
      : integer("--seed", values.seed);
  const count = values.seed === undefined ? integer("--seeds", values.seeds ?? "200") : 1;
  const jobs = Math.max(Math.min(integer("--jobs", values.jobs ?? "2"), count), 1);
  const { scene } = values;
  const against = values.against === "last" ? LAST_RELEASE : values.against;
  const world = values.world as WorldName | undefined;
  if (world !== undefined && !Object.hasOwn(WORLDS, world))
    throw new Error(`Unknown world ${JSON.stringify(world)}`);
  if (world !== undefined && against !== undefined && !Object.hasOwn(SCRIPTS, world))
    throw new Error(`--against cannot play the world ${world}`);
  if (scene !== undefined && against === undefined) throw new Error("--scene needs --against");
  if (scene !== undefined && !existsSync(scene))
    throw new Error(`--scene must be a file: got ${JSON.stringify(scene)}`);
  return {
    first,
    count,
    jobs,
    world,
    against,
    scene: scene === undefined ? undefined : [scene, ...positionals],
  };
}

async function main(): Promise<void> {
  exitOnBrokenPipe();
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-against-`);
  let options: Options | undefined;
  try {
    options = readOptions();
    if (options?.against !== undefined) extractVersion(folder.path, options.against);
  } catch (cause) {
    console.error(`${messageOf(cause)}\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  if (options === undefined) console.log(USAGE);
  else if (options.scene === undefined) await playSeeds(options, folder.path);
  else playScene(options.scene, options.against!, folder.path);
}

function playScene(command: readonly string[], against: string, folder: string): void {
  const { regressions, intended } = compareSceneFile(command, folder, listIntended(against));
  for (const regression of regressions) console.error(regression);
  reportIntended(against, intended, "scenes");
  if (regressions.length === 0) console.log(`no unintended difference from ${against}`);
  else process.exitCode = 1;
}

async function playSeeds(options: Options, folder: string): Promise<void> {
  const { first, count, world, against } = options;
  const startMs = performance.now();
  const all: Played[] = [];
  let reportedMs = startMs;
  await playAll({ ...options, folder }, (played) => {
    all.push(played);
    for (const failure of played.failures) console.error(failure);
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = performance.now();
    console.log(`… ${all.length} seeds`);
  });
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  const failed = all.filter(({ failures }) => failures.length > 0).map(({ seed }) => seed);
  console.log(`seeds ${first} to ${first + count - 1} in ${seconds} s: ${outcomeText(failed, against)}`);
  if (against !== undefined)
    reportIntended(
      against,
      all.flatMap(({ intended }) => intended),
      "seeds",
    );
  else if (all.length > 1) reportCpuTime(all, world);
  if (failed.length > 0) process.exitCode = 1;
}

function outcomeText(failed: readonly number[], against: string | undefined): string {
  const seeds = failed.join(", ");
  if (against === undefined) return seeds === "" ? "no rule was broken" : `rules were broken by ${seeds}`;
  return seeds === "" ? `no unintended difference from ${against}` : `worse than ${against} in ${seeds}`;
}

/** @param names the name of an intended difference for each seed or scene in which it occurred */
function reportIntended(against: string, names: readonly string[], unit: "seeds" | "scenes"): void {
  for (const { name, reason } of listIntended(against)) {
    const { length } = names.filter((each) => each === name);
    if (length > 0) console.log(`Intended (${unit}: ${length}): ${name}. ${reason}`);
  }
}

function reportCpuTime(all: readonly Played[], world: WorldName | undefined): void {
  const sorted = all.toSorted((a, b) => a.cpuMs - b.cpuMs);
  const medianMs = sorted[Math.floor((all.length - 1) / 2)]!.cpuMs;
  console.log(`CPU time of a seed: median ${medianMs.toFixed(0)} ms`);
  for (const [isFull, seeds] of Map.groupBy(sorted, ({ seed }) => hasFullStores(seed, world))) {
    const { seed, cpuMs } = seeds.at(-1)!;
    const [kind, limit] = isFull ? [" with full stores", MAX_FULL_STORES_CPU_RATIO] : ["", MAX_CPU_RATIO];
    console.log(`The slowest seed${kind}, ${seed}, took ${(cpuMs / medianMs).toFixed(1)} times as long`);
    if (cpuMs <= limit * medianMs) continue;
    console.error(`No seed${kind} may take more than ${limit} times the median`);
    process.exitCode = 1;
  }
}

await (isMainThread ? main() : playShare(workerData as Share));
