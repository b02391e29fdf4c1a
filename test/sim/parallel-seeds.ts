import { resolve } from "node:path";
import { Worker } from "node:worker_threads";
import type { SwarmOptions } from "./options.ts";
import { type Outcome, play, scenarioOf } from "./scenario.ts";
import type { Played, Share } from "./worker.ts";
import { loadProgram, type Program, THIS_PROGRAM } from "./world/program.ts";

export type ProgramOf = (name: string) => Program;

/** Result of many seeds. */
export interface Tally {
  readonly seedCount: number;
  /** Number of pairs of clusters, multiplied by the simulated days. */
  readonly linkDays: number;
  /** The first failure. */
  readonly failure: Played | undefined;
}

/** Returns the code that each cluster runs. With `--beside`, the clusters run this copy of `src` and the others in turn. */
export async function programsOf({ beside }: SwarmOptions): Promise<ProgramOf> {
  const programs = [
    THIS_PROGRAM,
    ...(await Promise.all(beside.map((folder) => loadProgram(resolve(folder))))),
  ];
  return (name) => programs[Number(name.slice(1, 5)) % programs.length]!;
}

export function playSeed(seed: number, options: SwarmOptions, programOf: ProgramOf): Outcome {
  const { only } = options;
  const scenario = scenarioOf(seed, options);
  const faults = scenario.faults.filter((_, index) => only === undefined || only.includes(index));
  return play({ ...scenario, faults }, programOf);
}

/**
 * Plays the seeds on several threads, until one fails.
 * @param onPlayed called after each seed
 */
export async function playAll(options: SwarmOptions, onPlayed: (tally: Tally) => void): Promise<Tally> {
  let tally: Tally = { seedCount: 0, linkDays: 0, failure: undefined };
  const workers: Worker[] = [];
  const runs = Array.from({ length: options.jobs }, (_, offset) => {
    const worker = new Worker(new URL("worker.ts", import.meta.url), {
      workerData: { options, offset } satisfies Share,
    });
    workers.push(worker);
    worker.on("message", ({ linkDays, ...played }: Played) => {
      const failure = tally.failure ?? (played.failure === undefined ? undefined : { linkDays, ...played });
      tally = { seedCount: tally.seedCount + 1, linkDays: tally.linkDays + linkDays, failure };
      onPlayed(tally);
      if (failure !== undefined) for (const each of workers) void each.terminate();
    });
    return new Promise<void>((done, fail) => {
      worker.once("exit", () => done());
      worker.once("error", fail);
    });
  });
  await Promise.all(runs);
  return tally;
}
