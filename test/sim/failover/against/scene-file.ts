import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { deserialize } from "node:v8";
import { type Comparison, compareTraces, findScriptChange } from "./differences.ts";
import type { IntendedDifference } from "./intended.ts";
import type { Trace } from "./recording.ts";
import { ROOT } from "./version.ts";

interface Played {
  readonly hasPassed: boolean;
  readonly traces: readonly Trace[];
}

/**
 * Runs a script or a test file twice, each time in a process of its own, and compares what its simulated daemons have done. Each
 * virtual clock in the file is one scene.
 * @param command the file and its arguments
 * @param folder the extracted release
 */
export function compareSceneFile(
  command: readonly string[],
  folder: string,
  intended: readonly IntendedDifference[],
): Comparison {
  console.log("== With the daemon of the release");
  const release = run(command, folder, `${folder}/release.traces`);
  console.log("== With today's daemon");
  const today = run(command, ROOT, `${folder}/today.traces`);
  console.log("== Comparison");
  const comparisons = today.traces.slice(0, release.traces.length).map((trace, at) => {
    const change = findScriptChange(trace, release.traces[at]!);
    const comparison = compareTraces(trace, release.traces[at]!, intended);
    const texts =
      change === undefined ? [] : [`the script depends on the daemon, so the comparison is void: ${change}`];
    const regressions = [...texts, ...comparison.regressions].map((each) => `scene ${at + 1}: ${each}`);
    return { ...comparison, regressions };
  });
  return {
    regressions: [...compareRuns(today, release), ...comparisons.flatMap(({ regressions }) => regressions)],
    intended: comparisons.flatMap((each) => each.intended),
  };
}

function compareRuns(today: Played, release: Played): readonly string[] {
  const [now, then] = [today.traces.length, release.traces.length];
  if (now === 0) return ["the file has started no SimulatedDaemon, so nothing was compared"];
  return [
    ...(now === then ? [] : [`the file plays ${now} scenes today, and ${then} with the release`]),
    ...(release.hasPassed && !today.hasPassed ? ["the file fails today, and passes with the release"] : []),
  ];
}

function run(command: readonly string[], version: string, file: string): Played {
  const { status } = spawnSync(
    process.execPath,
    [`--import=${import.meta.resolve("./record-scene.ts")}`, ...command],
    {
      stdio: ["ignore", "inherit", "inherit"],
      env: { ...process.env, SCENE_VERSION: version, SCENE_TRACES: file },
    },
  );
  return { hasPassed: status === 0, traces: existsSync(file) ? deserialize(readFileSync(file)) : [] };
}
