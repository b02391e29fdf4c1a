import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { exitOnBrokenPipe } from "../../../src/demo/broken-pipe.ts";
import { hasFullStores, playFailover, WORLDS, type WorldName } from "./play.ts";

const USAGE = `Usage: npm run sim:failover -- [OPTION]...

Simulates random changes of pods, clusters, policies and the API server, and checks the rules of failover.

  --seeds COUNT       number of seeds (default 200)
  --first-seed SEED   seed to start at (default 1)
  --seed SEED         repeat one seed
  --world NAME        play only one of: ${Object.keys(WORLDS).join(", ")}
  --jobs COUNT        number of threads (default 2)
  -h, --help          print this text`;

const PROGRESS_INTERVAL_MS = 10_000;
/** A much slower seed shows work that grows too fast with the number of objects. */
const MAX_CPU_RATIO = 20;
/** The limit for the seeds with full stores of terms. */
const MAX_FULL_STORES_CPU_RATIO = 100;

/** Each thread runs every `jobs`-th seed, starting at `first + offset`. */
interface Share {
  readonly first: number;
  readonly count: number;
  readonly jobs: number;
  readonly offset: number;
  readonly world: WorldName | undefined;
}

interface Played {
  readonly seed: number;
  readonly cpuMs: number;
  readonly failure: string | undefined;
}

function integer(option: string, text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`${option} must be an integer: got ${JSON.stringify(text)}`);
}

async function playShare({ first, count, jobs, offset, world }: Share): Promise<void> {
  for (let seed = first + offset; seed < first + count; seed += jobs) {
    const start = process.threadCpuUsage();
    const failure = await playFailover(seed, world).then(
      () => undefined,
      (cause: unknown) => String(cause),
    );
    const { user, system } = process.threadCpuUsage(start);
    parentPort?.postMessage({ seed, cpuMs: (user + system) / 1_000, failure } satisfies Played);
  }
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
function readOptions(): Omit<Share, "offset"> | undefined {
  const text = { type: "string" } as const;
  const help = { type: "boolean", short: "h" } as const;
  const { values } = parseArgs({
    options: { seed: text, seeds: text, "first-seed": text, jobs: text, world: text, help },
  });
  if (values.help) return undefined;
  const first =
    values.seed === undefined
      ? integer("--first-seed", values["first-seed"] ?? "1")
      : integer("--seed", values.seed);
  const count = values.seed === undefined ? integer("--seeds", values.seeds ?? "200") : 1;
  const jobs = Math.max(Math.min(integer("--jobs", values.jobs ?? "2"), count), 1);
  const world = values.world as WorldName | undefined;
  if (world !== undefined && !Object.hasOwn(WORLDS, world))
    throw new Error(`Unknown world ${JSON.stringify(world)}`);
  return { first, count, jobs, world };
}

async function main(): Promise<void> {
  exitOnBrokenPipe();
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (cause) {
    console.error(`${cause instanceof Error ? cause.message : String(cause)}\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  if (options === undefined) return console.log(USAGE);
  const { first, count, world } = options;
  const startMs = performance.now();
  const failed: number[] = [];
  const all: Played[] = [];
  let reportedMs = startMs;
  await playAll(options, (played) => {
    const { seed, failure } = played;
    all.push(played);
    if (failure !== undefined) {
      failed.push(seed);
      console.error(failure);
    }
    if (performance.now() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = performance.now();
    console.log(`… ${all.length} seeds`);
  });
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  const outcome = failed.length === 0 ? "no rule was broken" : `rules were broken by ${failed.join(", ")}`;
  console.log(`seeds ${first} to ${first + count - 1} in ${seconds} s: ${outcome}`);
  if (all.length > 1) reportCpuTime(all, world);
  if (failed.length > 0) process.exitCode = 1;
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
