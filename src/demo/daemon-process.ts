import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { getCompileCacheDir } from "node:module";
import { fileURLToPath } from "node:url";
import { MODULE_EXTENSION } from "../runtime/module-extension.ts";

/**
 * Node.js flags of a daemon, the same as in the command `causeway daemon`: a small young generation, and a heap that grows by
 * 20 % between collections. Together with a single malloc arena ({@link NODE_ENVIRONMENT}), they save a third of the memory,
 * and cost a few percent of CPU time (`npm run bench -- cold-start`). The DNS threads need `--expose-gc`. The last flag keeps V8
 * from profiling and compiling functions that run only a few times, such as those of the start.
 */
export const GC_FLAGS = [
  "--max-semi-space-size=4",
  "--heap-growing-percent=20",
  // If CPU time is short, more threads that mark the heap would starve the main thread, and the leader would lose its Lease.
  "--concurrent-marking-max-worker-num=1",
  "--expose-gc",
  "--invocation-count-for-feedback-allocation=100",
] as const;
/** By default, Node limits the heap to half of a container's memory. */
export const NODE_FLAGS = [...GC_FLAGS, "--max-old-space-size-percentage=75"] as const;
export const NODE_ENVIRONMENT = { MALLOC_ARENA_MAX: "1" } as const;

export const THIS_PROGRAM = fileURLToPath(new URL(`../main${MODULE_EXTENSION}`, import.meta.url));
/** Time from SIGTERM to SIGKILL. A daemon normally ends within 5 s of SIGTERM. */
const STOP_TIMEOUT_MS = 10_000;

/**
 * At the first start, fills the compile cache by loading the daemon's modules in another process. Each daemon would otherwise
 * compile the same code at the same time. Never rejects.
 */
export async function compileDaemon(signal: AbortSignal): Promise<void> {
  const cache = getCompileCacheDir();
  if (cache === undefined) return;
  const modules = fileURLToPath(new URL(`../daemon/daemon${MODULE_EXTENSION}`, import.meta.url));
  try {
    writeFileSync(`${cache}/daemon-compiled`, "", { flag: "wx" });
    await once(spawn(process.execPath, [...NODE_FLAGS, modules], { stdio: "ignore", signal }), "exit");
  } catch {
    // Ignore the error: this is not the first start, the cache cannot be written, or the demo stops.
  }
}

export interface DaemonProcessOptions {
  readonly configFile: string;
  /** File to which the daemon's output is appended. */
  readonly logFile: string;
  /** Folder for compiled code, which makes the next start faster. */
  readonly compileCache: string;
  /** Returns the path of the daemon's `main.ts`. Called at each start, so that a test can upgrade the daemon. */
  readonly program: () => string;
  /** Called when the process ends, except when this object is disposed of. */
  readonly onExit: (exit: DaemonExit) => void;
}

export type DaemonExit =
  /** The daemon ended after SIGTERM, and was restarted, as in a Deployment. */
  | { readonly kind: "restarted"; readonly pid: number | undefined }
  | { readonly kind: "ended"; readonly how: string };

/** A daemon in a child process. It is restarted after SIGTERM, but not after a crash or another signal. */
export class DaemonProcess implements AsyncDisposable {
  readonly #options: DaemonProcessOptions;
  #child: ChildProcess;
  #isStopping = false;

  constructor(options: DaemonProcessOptions) {
    this.#options = options;
    this.#child = this.#start();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Starts the daemon unless it is running. */
  startAgain(): void {
    if (!this.isRunning) this.#child = this.#start();
  }

  /** Kills the daemon and starts it again. Its peers receive no notice of a restart. */
  async replace(): Promise<void> {
    if (this.isRunning) {
      this.#child.removeAllListeners("exit").kill("SIGKILL");
      await once(this.#child, "exit");
    }
    this.#ended(0, null);
  }

  /** Sends SIGTERM, and SIGCONT in case the process is paused. Sends SIGKILL after a timeout. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    if (!this.isRunning) return;
    const exited = once(this.#child, "exit");
    this.#child.kill("SIGTERM");
    this.#child.kill("SIGCONT");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await exited;
    clearTimeout(timer);
  }

  #start(): ChildProcess {
    const { configFile, logFile, program } = this.#options;
    const log = openSync(logFile, "a");
    // The percentage would override a size of the heap that the user has set.
    const flags = process.env.NODE_OPTIONS?.includes("--max-old-space-size") ? GC_FLAGS : NODE_FLAGS;
    const child = spawn(process.execPath, [...flags, program(), "--config", configFile], {
      env: daemonEnvironment(this.#options.compileCache),
      stdio: ["ignore", log, log, "ipc"], // When this process ends, the IPC channel closes, and the daemon stops.
      detached: true, // Ctrl-C must reach only the demo's process, which then stops the daemons.
    });
    closeSync(log);
    child.once("exit", (code, signal) => this.#ended(code, signal));
    return child;
  }

  #ended(code: number | null, signal: NodeJS.Signals | null): void {
    if (this.#isStopping) return;
    if (code !== 0) {
      this.#options.onExit({ kind: "ended", how: signal ?? `exit status ${code}` });
      return;
    }
    this.#child = this.#start();
    this.#options.onExit({ kind: "restarted", pid: this.#child.pid });
  }
}

/** Omits CAUSEWAY_ variables, because they would override the configuration file. */
function daemonEnvironment(compileCache: string): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("CAUSEWAY_"));
  return { ...Object.fromEntries(kept), ...NODE_ENVIRONMENT, NODE_COMPILE_CACHE: compileCache };
}
