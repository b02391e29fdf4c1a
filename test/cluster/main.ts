/** Entry point of `npm run test:cluster`, `npm run cluster` and `npm run test:conformance`. See `HELP` in options.ts. */
import { once } from "node:events";
import { basename, join, resolve } from "node:path";
import { LESS_CPU } from "../support/less-cpu.ts";
import { FAILED, reportFailure, runCommand } from "./command-line.ts";
import { runConformance } from "./conformance.ts";
import { HarnessError } from "./errors.ts";
import { type Clusters, startClusters } from "./harness/clusters.ts";
import { findObstacle } from "./harness/real-nodes/machine.ts";
import { cleanUpAfterKill, Run, removeLeftovers } from "./harness/runs.ts";
import { howToUse } from "./how-to-use.ts";
import { log, seconds } from "./log.ts";
import {
  describeRound,
  FAILURE_LOGS,
  HELP,
  NODES_VARIABLE,
  type Options,
  type Round,
  readOptions,
} from "./options.ts";
import { findPrograms, type Programs } from "./programs/programs.ts";
import { requireMachine } from "./programs/requirements.ts";
import { planRuns, runTests } from "./run-tests.ts";

/** The other test files use the stand-in by default, which starts faster. */
const REAL_NODE_FILES = /\/((install|kubelet|pools)\/[^/]+|gitops\/(fleet|helm|reinstall)\.bare\.ts)$/;

/** A command that uses the running clusters, and returns the exit status. */
type Use = (clusters: Clusters, round: Round, options: Options, signal: AbortSignal) => Promise<number>;

const USES: Readonly<Record<string, Use>> = {
  test: runTests,
  run: runUntilInterrupted,
  conformance: runConformance,
};

async function main(use: Use, argv: readonly string[], signal: AbortSignal): Promise<number> {
  const options = readOptions(argv);
  if (options === undefined) {
    process.stdout.write(HELP);
    return 0;
  }
  const runs = use === runTests ? planRuns(options) : [[options.rounds[0]!, options] as const];
  if (!options.isInstallOnly) requireMachine();
  const programs = await findPrograms(options.programs, log, signal);
  if (options.isInstallOnly) return 0;
  // The clusters' programs inherit this.
  process.env.GOGC ??= LESS_CPU.GOGC;
  await removeLeftovers();
  cleanUpAfterKill();
  let worst = 0;
  for (const [round, runOptions] of runs) {
    const prefersRealNodes =
      round.suites === "bare" && (use !== runTests || REAL_NODE_FILES.test(resolve(runOptions.files[0]!)));
    const hasRealNodes = round.hasRealNodes ?? prefersRealNodes;
    if (hasRealNodes) await requireRealNodes(programs);
    const hasZoneZero = basename(runOptions.files[0] ?? "") === "locality.bare.ts";
    worst = Math.max(
      worst,
      await runRound(use, { ...round, hasRealNodes, hasZoneZero }, runOptions, programs, signal),
    );
  }
  if (use === runTests && worst === 0) options.selection.requireMatches();
  return worst;
}

/** @throws HarnessError if the machine cannot run real nodes */
async function requireRealNodes(programs: Programs): Promise<void> {
  const obstacle = await findObstacle(programs);
  if (obstacle === undefined) return;
  throw new HarnessError(
    `This machine cannot run real nodes: ${obstacle}\nTo use the stand-in for the kubelet, add --nodes stand-in, or set ${NODES_VARIABLE}=stand-in.`,
  );
}

/** Starts the clusters of a round, uses them, and removes them. @returns exit status */
async function runRound(
  use: Use,
  round: Round,
  options: Options,
  programs: Programs,
  signal: AbortSignal,
): Promise<number> {
  signal.throwIfAborted();
  await using run = new Run();
  let hasFailed = false;
  run.parts.defer(() => saveLogs(run, options, hasFailed));
  const startedMs = performance.now();
  log(`Starting ${describeRound(round)}.`);
  let isStarting = true;
  const failedStart = new AbortController();
  const starting = AbortSignal.any([signal, failedStart.signal]);
  const onUnexpectedExit = (text: string) => {
    hasFailed = true;
    if (isStarting && !starting.aborted) failedStart.abort(new HarnessError(text));
    else log(`${text}\nThe other programs keep running.`);
  };
  let clusters: Clusters;
  try {
    clusters = await startClusters(run, round, programs, onUnexpectedExit, starting).finally(() => {
      isStarting = false;
    });
    starting.throwIfAborted();
  } catch (error) {
    signal.throwIfAborted();
    hasFailed = true;
    const cause: unknown = failedStart.signal.reason ?? error;
    if (!options.isKeptOnFailure) throw cause;
    reportFailure(cause);
    log(`The started programs run until Ctrl-C. Logs and kubeconfigs: ${run.folder}`);
    await untilInterrupted(signal);
    return FAILED;
  }
  log(`Started in ${seconds(startedMs)}.`);
  const status = await use(clusters, round, options, signal).catch((error: unknown) => {
    // An interrupted run may have had failures, too.
    hasFailed ||= !(error instanceof HarnessError && error.isUsageError);
    throw error;
  });
  hasFailed ||= status > 0;
  if (!hasFailed) return 0;
  if (options.isKeptOnFailure) await runUntilInterrupted(clusters, round, options, signal);
  return Math.max(status, FAILED);
}

function saveLogs(run: Run, { logs }: Options, hasFailed: boolean): void {
  if (logs === undefined && !hasFailed) return;
  const folder = resolve(logs ?? join(FAILURE_LOGS, basename(run.folder)));
  run.copyLogs(folder);
  log(`The logs are in ${folder}.`);
}

async function runUntilInterrupted(
  { facts, factsFile }: Clusters,
  round: Round,
  _options: Options,
  signal: AbortSignal,
): Promise<number> {
  process.stdout.write(howToUse(facts, factsFile, round.isBare));
  await untilInterrupted(signal);
  return 0;
}

async function untilInterrupted(signal: AbortSignal): Promise<void> {
  // Keeps the process alive if no program has started.
  using _timer = setInterval(() => {}, 60_000);
  if (!signal.aborted) await once(signal, "abort");
}

function useNamed(mode: string | undefined): Use {
  const use = USES[mode ?? ""];
  if (use === undefined) throw new HarnessError(HELP, { isUsageError: true });
  return use;
}

const [mode, ...argv] = process.argv.slice(2);
await runCommand((signal) => main(useNamed(mode), argv, signal));
