import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { NAMESPACES } from "./runs.ts";

export interface ProcessSpec {
  /** Name in messages, such as `kube-proxy of east-1`. */
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  /** Network namespace to run in. */
  readonly namespace: string;
  /** Whether the program sees the machine's mounts. By default, it gets the namespace's resolv.conf, and a /sys without cgroups. */
  readonly keepsMounts?: boolean;
  /** File to which the output of the program is appended. */
  readonly logFile: string;
  readonly environment?: NodeJS.ProcessEnv;
  /** Signal that stops the program. Default: SIGKILL, since most of these programs have nothing to save. */
  readonly stopSignal?: "SIGTERM" | "SIGKILL";
}

/** The unexpected end of a program. */
export interface UnexpectedExit {
  /** Whether the program exited with an error status. False after a signal, because tests end programs with signals. */
  readonly isFailure: boolean;
  /** A message that contains the end of the log. */
  readonly text: string;
}

const STOP_WITHIN_MS = 12_000;
const LOG_TAIL_LINES = 15;

/**
 * A program that runs in a network namespace until disposal. It has its own process group, so that Ctrl-C in the terminal reaches
 * only the harness. If the harness ends for any reason, the kernel ends the program.
 */
export class ManagedProcess implements AsyncDisposable {
  readonly #spec: ProcessSpec;
  readonly #child: ChildProcess;
  #isStopping = false;

  constructor(spec: ProcessSpec, onUnexpectedExit: (exit: UnexpectedExit) => void) {
    this.#spec = spec;
    const log = openSync(spec.logFile, "a");
    const enter = spec.keepsMounts
      ? ["nsenter", `--net=${NAMESPACES}/${spec.namespace}`]
      : ["ip", "netns", "exec", spec.namespace];
    this.#child = spawn("setpriv", ["--pdeathsig", "KILL", ...enter, spec.program, ...spec.args], {
      detached: true,
      stdio: ["ignore", log, log],
      env: spec.environment ?? process.env,
    });
    closeSync(log);
    this.#child.once("error", (error) =>
      onUnexpectedExit({ isFailure: true, text: `${spec.name} did not start: ${error.message}` }),
    );
    this.#child.once("exit", (code, signal) => {
      if (this.#isStopping) return;
      const how = signal ?? `exit status ${code}`;
      onUnexpectedExit({
        isFailure: code !== null && code !== 0,
        text: `${spec.name} ended (${how}): ${this.tail()}`,
      });
    });
  }

  /** @throws Error when it could not be started */
  get pid(): number {
    if (this.#child.pid === undefined) throw new Error(`${this.#spec.name} did not start`);
    return this.#child.pid;
  }

  /** Returns the last lines of the program's log. */
  tail(): string {
    const lines = readFileSync(this.#spec.logFile, "utf8").trimEnd().split("\n");
    return [`the end of ${this.#spec.logFile}`, ...lines.slice(-LOG_TAIL_LINES)].join("\n  ");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    const { stopSignal = "SIGKILL" } = this.#spec;
    if (this.#child.pid === undefined || this.#hasEnded) return;
    const gone = once(this.#child, "exit");
    this.#kill(stopSignal);
    this.#kill("SIGCONT"); // A test may have paused the program.
    const timer = setTimeout(() => this.#kill("SIGKILL"), STOP_WITHIN_MS);
    await gone;
    clearTimeout(timer);
    this.#kill("SIGKILL"); // Ends remaining child processes, such as commands of `kubectl exec`.
  }

  get #hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** Sends a signal to the process group, which may have ended already. */
  #kill(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }
}
