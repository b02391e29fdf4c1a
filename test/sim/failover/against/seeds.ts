import { messageOf } from "../../../../src/model/errors.ts";
import { DAY_STEPS, DayWorld } from "../day/day-world.ts";
import { HARMLESS_STEPS, HarmlessWorld } from "../harmless/harmless-world.ts";
import { playIncidents } from "../load-world.ts";
import { LOCAL_FAULT_STEPS, LocalFaultWorld } from "../local-faults/local-fault-world.ts";
import { OWN_STEPS, OwnWorld } from "../own-pods/own-world.ts";
import { PathWorld } from "../path-world.ts";
import { PATH_STEPS, play, replaceRealTime } from "../play.ts";
import { type Comparison, compareTraces, findScriptChange } from "./differences.ts";
import type { IntendedDifference } from "./intended.ts";
import { Recording, type Trace } from "./recording.ts";
import type { Version } from "./version.ts";

/** The rules of the worlds describe today's code, and a broken one would end the script early. So neither version is judged by them. */
const UNJUDGED = { isJudged: false };

/** The script of a seed is the one that it has without `--against`. Each function returns the descriptions of its steps. */
export const SCRIPTS = {
  harmless: (seed) => play(seed, new HarmlessWorld(`harmless ${seed}`, UNJUDGED), HARMLESS_STEPS),
  "local-faults": (seed) =>
    play(seed, new LocalFaultWorld(`local faults ${seed}`, UNJUDGED), LOCAL_FAULT_STEPS),
  day: (seed) => play(seed, new DayWorld(`day ${seed}`, UNJUDGED), DAY_STEPS),
  paths: async (seed) => [
    ...(await play(seed, new PathWorld(`paths ${seed}`, UNJUDGED), PATH_STEPS)),
    ...(await play(seed, new OwnWorld(`own pods ${seed}`, UNJUDGED), OWN_STEPS)),
  ],
  load: (seed) => playIncidents(`load ${seed}`),
} satisfies Record<string, (seed: number) => Promise<readonly string[]>>;
export type ScriptName = keyof typeof SCRIPTS;

export interface Versions {
  readonly today: Version;
  readonly release: Version;
  readonly intended: readonly IntendedDifference[];
}

/** Plays one seed of a world with both versions. A script that fails, or that differs between them, counts as a regression. */
export async function compareSeed(seed: number, world: ScriptName, versions: Versions): Promise<Comparison> {
  const { regressions, intended } = await playBoth(seed, world, versions).catch((cause: unknown) => ({
    regressions: [`no comparison is possible: ${messageOf(cause)}`],
    intended: [],
  }));
  return { regressions: regressions.map((each) => `world ${world}, seed ${seed}: ${each}`), intended };
}

async function playBoth(seed: number, world: ScriptName, versions: Versions): Promise<Comparison> {
  const today = await record(seed, world, versions.today);
  const release = await record(seed, world, versions.release);
  if (today.steps !== release.steps)
    throw new Error(`the steps differ.\nToday:\n${today.steps}\nThe release:\n${release.steps}`);
  const comparisons = today.traces.map((trace, at) => {
    const change = findScriptChange(trace, release.traces[at]!);
    if (change !== undefined) throw new Error(change);
    return compareTraces(trace, release.traces[at]!, versions.intended);
  });
  return {
    regressions: comparisons.flatMap(({ regressions }) => regressions),
    intended: [...new Set(comparisons.flatMap(({ intended }) => intended))],
  };
}

async function record(
  seed: number,
  world: ScriptName,
  version: Version,
): Promise<{ readonly steps: string; readonly traces: readonly Trace[] }> {
  using _ = replaceRealTime(seed);
  using recording = new Recording(version);
  const steps = await SCRIPTS[world](seed);
  return { steps: steps.join("\n"), traces: recording.traces };
}
