/** Entry point of `npm run test:robustness`. See `HELP` in options.ts. */
import { addAbortListener } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { writeBundle } from "../../../deploy/release/bundle.ts";
import { extractRelease } from "../../released/source.ts";
import { LESS_CPU } from "../../support/less-cpu.ts";
import { FAILED, runCommand } from "../command-line.ts";
import { createNetwork } from "../harness/network.ts";
import { ManagedProcess, type UnexpectedExit } from "../harness/processes.ts";
import { cleanUpAfterKill, Run, removeLeftovers } from "../harness/runs.ts";
import { log } from "../log.ts";
import { FAILURE_LOGS } from "../options.ts";
import { findPrograms } from "../programs/programs.ts";
import { requireMachine } from "../programs/requirements.ts";
import { HELP, type Options, readOptions } from "./options.ts";
import { formatPlan, type Plan } from "./plan.ts";
import type { Job } from "./plan-process.ts";
import type { Outcome } from "./play.ts";
import { planNodes } from "./rig/cluster.ts";

type Software = Pick<Job, "programs" | "firstMain" | "newMain">;

async function main(signal: AbortSignal): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (options === undefined || options.isPrintOnly) {
    process.stdout.write(options ? `${options.plans.map(formatPlan).join("\n\n")}\n` : HELP);
    return 0;
  }
  requireMachine();
  await removeLeftovers();
  cleanUpAfterKill();
  await using shared = new Run();
  const software = await prepareSoftware(shared.folder, options, signal);
  const waiting = options.plans.values();
  let passed = 0;
  const work = async (): Promise<void> => {
    for (const plan of waiting)
      if (!signal.aborted && (await runPlan(plan, software, options, signal))) passed += 1;
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  signal.throwIfAborted();
  log(`${passed} of ${options.plans.length} plans passed.`);
  return passed === options.plans.length ? 0 : FAILED;
}

async function prepareSoftware(folder: string, { release }: Options, signal: AbortSignal): Promise<Software> {
  const programs = await findPrograms({ folder: undefined, kubernetes: undefined }, log, signal);
  // The clusters' programs inherit these.
  process.env.GOGC ??= LESS_CPU.GOGC;
  process.env.NODE_COMPILE_CACHE = join(folder, "compile-cache");
  await writeBundle(join(folder, "bundle"), "package");
  const newMain = join(folder, "bundle/src/main.js");
  if (release === undefined) return { programs, firstMain: newMain, newMain };
  mkdirSync(join(folder, "release"));
  return { programs, firstMain: extractRelease(join(folder, "release"), release), newMain };
}

/** Plays a plan on new clusters, and prints the outcome. @returns whether it passed */
async function runPlan(
  plan: Plan,
  software: Software,
  { logs, release }: Options,
  signal: AbortSignal,
): Promise<boolean> {
  await using run = new Run();
  log(`Seed ${plan.seed} begins. To follow it: tail -f ${join(run.folder, "plan.log")}`);
  const outcome = await playInOwnNetwork(run, plan, software, signal);
  const hasPassed = typeof outcome !== "string" && outcome.violations.length === 0;
  if (typeof outcome === "string") log(`Seed ${plan.seed} did not finish: ${outcome}`);
  else {
    log(`Seed ${plan.seed} ${hasPassed ? "passed" : "FAILED"}: ${outcome.figures}.`);
    for (const { rule, message } of outcome.violations) log(`  ${rule}: ${message}`);
  }
  if (hasPassed && logs === undefined) return true;
  const folder = resolve(logs ?? FAILURE_LOGS, `seed-${plan.seed}-${basename(run.folder)}`);
  const planFile = join(folder, "plan.txt");
  run.copyLogs(folder);
  writeFileSync(planFile, `${formatPlan(plan)}\n`);
  if (hasPassed) return true;
  log(`\n${formatPlan(plan)}\n\nThe logs are beside the plan. To play it again:`);
  log(`  npm run test:robustness -- --plan ${planFile}${release ? ` --release ${release}` : ""}\n`);
  return false;
}

/** @returns the reason, if there is no outcome */
async function playInOwnNetwork(
  { folder }: Run,
  plan: Plan,
  software: Software,
  signal: AbortSignal,
): Promise<Outcome | string> {
  const clusters = planNodes(plan.clusters);
  await using network = await createNetwork(basename(folder), clusters, { hasUpstream: true });
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const namespaces = Object.fromEntries(nodes.map((node) => [node.name, network.namespaceOf(node)]));
  const job: Job = { ...software, plan, namespaces, folder, outcomeFile: join(folder, "outcome.json") };
  const ended = Promise.withResolvers<UnexpectedExit>();
  await using _player = new ManagedProcess(
    {
      name: "the plan",
      program: process.execPath,
      args: [join(import.meta.dirname, "plan-process.ts"), JSON.stringify(job)],
      namespace: network.bridges[0]!,
      keepsMounts: true,
      logFile: join(folder, "plan.log"),
    },
    ended.resolve,
  );
  using _listener = addAbortListener(signal, () => ended.resolve({ isFailure: true, text: "interrupted" }));
  const { text } = await ended.promise;
  return existsSync(job.outcomeFile) ? (JSON.parse(readFileSync(job.outcomeFile, "utf8")) as Outcome) : text;
}

await runCommand(main);
