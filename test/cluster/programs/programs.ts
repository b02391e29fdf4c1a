import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { run } from "../commands.ts";
import { HarnessError } from "../errors.ts";
import { type Buildable, buildProgram } from "./build.ts";
import { installKubernetes } from "./conda.ts";

/** Paths of the programs that a cluster consists of. */
export interface Programs {
  readonly kubeApiserver: string;
  readonly kubeControllerManager: string;
  readonly kubeScheduler: string;
  readonly kubeProxy: string;
  readonly kubectl: string;
  readonly etcd: string;
  readonly coredns: string;
  /** Our own node program, see node/main.go. */
  readonly node: string;
  /** Version of kube-apiserver, such as `1.34.3`. */
  readonly kubernetesVersion: string;
}

export interface ProgramOptions {
  /** Folder that the user named: it is searched first. */
  readonly folder: string | undefined;
  /** Wanted version of Kubernetes, such as `1.34`. If undefined, any version that is new enough is used. */
  readonly kubernetes: string | undefined;
}

interface Program {
  readonly file: Buildable;
  readonly versionArgs: readonly string[];
  readonly oldest: string;
  /** Reason why older versions cannot be used, as part of a message. */
  readonly because: string;
  readonly isKubernetes: boolean;
}

const kubernetes = (file: Buildable): Program => ({
  file,
  versionArgs: file === "kubectl" ? ["version", "--client"] : ["--version"],
  oldest: "1.25.0",
  because: "older versions lack the validation rules of the CRDs",
  isKubernetes: true,
});

const PROGRAMS: Readonly<Record<Exclude<keyof Programs, "node" | "kubernetesVersion">, Program>> = {
  kubeApiserver: kubernetes("kube-apiserver"),
  kubeControllerManager: kubernetes("kube-controller-manager"),
  kubeScheduler: kubernetes("kube-scheduler"),
  kubeProxy: kubernetes("kube-proxy"),
  kubectl: { ...kubernetes("kubectl"), oldest: "1.30.0", because: "the README names it as the oldest" },
  etcd: {
    file: "etcd",
    versionArgs: ["--version"],
    oldest: "3.5.8",
    because: "older versions lack RequestWatchProgress, and pods take more than a minute to run",
    isKubernetes: false,
  },
  coredns: {
    file: "coredns",
    versionArgs: ["-version"],
    oldest: "1.12.2",
    because: "older versions cannot answer multicluster names",
    isKubernetes: false,
  },
};

/**
 * Takes each program from the first place that has a version that is new enough: the folder that the user named, `PATH`, or the
 * cache. The cache is filled with ready programs from conda-forge or with programs built from Go modules.
 * @param report receives a sentence for each program that is used or rejected
 * @throws HarnessError
 */
export async function findPrograms(
  options: ProgramOptions,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<Programs> {
  const tooOld = options.kubernetes && objectionToAge(PROGRAMS.kubeApiserver, options.kubernetes);
  if (tooOld) throw new HarnessError(`This Kubernetes cannot be used: ${tooOld}.`, { isUsageError: true });
  const found: Partial<Record<keyof Programs, string>> = {};
  const taken: string[] = [];
  for (const key of Object.keys(PROGRAMS) as (keyof typeof PROGRAMS)[]) {
    const { path, version } = await findProgram(key, options, report, signal);
    found[key] = path;
    if (key === "kubeApiserver") found.kubernetesVersion = version;
    taken.push(`${PROGRAMS[key].file} ${version} (${path})`);
  }
  found.node = await buildProgram("node", undefined, report, signal);
  report(`Programs:\n  ${taken.join("\n  ")}`);
  return found as Programs;
}

/** Finds or installs one program, in the places that `findPrograms` names. */
export async function findProgram(
  key: keyof typeof PROGRAMS,
  options: ProgramOptions,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<Found> {
  const folders = [options.folder ?? [], (process.env.PATH ?? "").split(delimiter)].flat();
  const program = PROGRAMS[key];
  return (await search(program, folders, options, report)) ?? obtain(program, options, report, signal);
}

interface Found {
  readonly path: string;
  readonly version: string;
}

async function search(
  program: Program,
  folders: readonly string[],
  options: ProgramOptions,
  report: (text: string) => void,
): Promise<Found | undefined> {
  for (const folder of folders) {
    const path = join(folder, program.file);
    if (!isExecutable(path)) continue;
    const version = await versionOf(path, program.versionArgs);
    const objection = objectionTo(program, version, options);
    if (objection === undefined) return { path, version };
    report(`${path} is not used: ${objection}.`);
  }
  return undefined;
}

async function obtain(
  program: Program,
  options: ProgramOptions,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<Found> {
  const folder = program.isKubernetes
    ? await installKubernetes(options.kubernetes, report, signal)
    : undefined;
  const path =
    folder === undefined
      ? await buildProgram(program.file, options.kubernetes, report, signal)
      : join(folder, program.file);
  const version = await versionOf(path, program.versionArgs);
  const objection = objectionTo(program, version, options);
  if (objection !== undefined) throw new HarnessError(`${path} cannot be used: ${objection}.`);
  return { path, version };
}

/** @returns why a version cannot be used, as the second half of a sentence */
function objectionTo(program: Program, version: string, options: ProgramOptions): string | undefined {
  if (version === "") return "it does not print its version";
  const { kubernetes: wanted } = options;
  if (!program.isKubernetes || wanted === undefined) return objectionToAge(program, version);
  return `${version}.`.startsWith(`${wanted}.`) ? undefined : `it is ${version}, and ${wanted} is wanted`;
}

function objectionToAge({ oldest, because }: Program, version: string): string | undefined {
  if (compareVersions(version, oldest) >= 0) return undefined;
  return `it is ${version}, and ${oldest} is needed, since ${because}`;
}

/** @returns `1.34.3`, or an empty text when the program does not run */
export async function versionOf(path: string, args: readonly string[]): Promise<string> {
  const output = await run(path, args).catch(() => "");
  return /\bv?(\d+\.\d+\.\d+)/.exec(output)?.[1] ?? "";
}

/** Compares two versions. @returns a negative number when the first is older */
export function compareVersions(one: string, other: string): number {
  const [first, second] = [one, other].map((text) => text.split(".").map(Number));
  for (const [at, number] of (first ?? []).entries()) {
    const difference = number - (second?.[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
