import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { findProgram } from "../cluster/programs/programs.ts";
import { LESS_CPU } from "../support/less-cpu.ts";

const RUN_TIMEOUT_MS = 60_000;
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** An unmodified kubectl that talks to one API server. */
export class Kubectl {
  readonly #program: string;
  readonly #environment: NodeJS.ProcessEnv;

  /** @param home folder for kubectl's caches, emptied by the caller */
  constructor(program: string, kubeconfig: string, home: string) {
    this.#program = program;
    const { PATH } = process.env;
    this.#environment = {
      ...LESS_CPU,
      PATH,
      HOME: home,
      KUBECONFIG: kubeconfig,
      KUBECACHEDIR: `${home}/cache`,
    };
  }

  /** Returns another client, such as Helm, with the same kubeconfig and home folder. */
  withProgram(program: string): Kubectl {
    const { KUBECONFIG = "", HOME = "" } = this.#environment;
    return new Kubectl(program, KUBECONFIG, HOME);
  }

  /** @param command arguments of kubectl, separated by spaces. Arguments that contain spaces belong in `more`. */
  run(command: string, more: readonly string[] = [], options: RunOptions = {}): Promise<Outcome> {
    const environment = { ...this.#environment, ...options.environment };
    return execute(this.#program, [...command.split(" "), ...more], { ...options, environment });
  }

  /** @returns standard output of a command that must succeed */
  async ok(command: string, more: readonly string[] = [], options: RunOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(command, more, options);
    assert.equal(code, 0, `${this.#program} ${command} ${more.join(" ")}\n${stdout}${stderr}`);
    return stdout;
  }

  /** @returns standard error of a command that must fail */
  async fails(command: string, more: readonly string[] = [], options: RunOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(command, more, options);
    assert.notEqual(code, 0, `${this.#program} ${command} ${more.join(" ")} succeeded\n${stdout}${stderr}`);
    return stderr;
  }

  /** Starts a command that keeps running, such as `get -w`. */
  start(command: string, more: readonly string[] = []): ChildProcess {
    return spawn(this.#program, [...command.split(" "), ...more], { env: this.#environment });
  }
}

export interface RunOptions {
  /** Standard input; `-f -` reads it. */
  readonly input?: string;
  readonly environment?: NodeJS.ProcessEnv;
}

/** Finds the kubectl that `KUBECTL` names, or else version 1.34, the first that reads a kuberc by default. */
export async function findKubectl(report: (text: string) => void = () => {}): Promise<string> {
  if (process.env.KUBECTL !== undefined) return process.env.KUBECTL;
  const options = { folder: undefined, kubernetes: "1.34" };
  return (await findProgram("kubectl", options, report, new AbortController().signal)).path;
}

const NOT_FOUND = 127;

function execute(program: string, args: readonly string[], options: RunOptions = {}): Promise<Outcome> {
  const { input, environment } = options;
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      {
        timeout: RUN_TIMEOUT_MS,
        maxBuffer: MAX_OUTPUT_BYTES,
        ...(environment === undefined ? {} : { env: environment }),
      },
      (error, stdout, stderr) => resolve({ code: exitCode(error), stdout, stderr }),
    );
    child.stdin?.on("error", () => {}); // The program may end without reading its input.
    child.stdin?.end(input);
  });
}

function exitCode(error: (Error & { code?: number | string | null }) | null): number {
  if (error === null) return 0;
  if (error.code === "ENOENT") return NOT_FOUND;
  return typeof error.code === "number" ? error.code : 1;
}

// Run this file before the tests: they start in parallel, and kubectl must be installed only once.
if (import.meta.main) console.log(await findKubectl(console.error));
