import { type ChildProcess, spawn } from "node:child_process";
import { DaemonError } from "../../model/errors.ts";
import { ApiError } from "../../setup/api-error.ts";
import { hasTerminal, printPrompt } from "../output.ts";
import { hideKubercDefaults, type KubercOverride } from "./kuberc.ts";
import { endWithThisProcess, killTree } from "./process-tree.ts";

export interface ProcessOptions {
  /** Whether kubectl reads from the user's terminal, so that a login plugin can ask for a code. */
  readonly readsTerminal: boolean;
  readonly input?: string | undefined;
}

const MAX_OUTPUT_LENGTH = 64 * 1024 * 1024;
const MAX_ERROR_LENGTH = 64 * 1024;
/** kubectl ends right after an error message. If it is still running after this time, the text is from a login plugin. */
const PROMPT_AFTER_MS = 700;
/** Lines that kubectl itself writes to standard error while it keeps running, among them those in the format of klog. */
const LOG_LINES = /^([IWEF]\d{4} |Warning: |Error from server|error: ).*\n?/gm;
/** Matches the log lines of `kubectl proxy`. Any other line may come from a login plugin, even if it looks like an error of kubectl. */
const PROXY_LOG_LINES = /^([IW]\d{4} |E\d{4} [^\]\n]* proxy_server\.go:).*\n?/gm;

let terminalQueue: Promise<unknown> = Promise.resolve();

export class TimeoutError extends ApiError {
  /** @param hasLoggedIn whether the process had finished its login before the time began */
  constructor(command: string, timeoutMs: number, hasLoggedIn = false) {
    const causes = hasLoggedIn ? "the server" : "the login or the server";
    super(
      "noAnswer",
      `${command}: no answer within ${timeoutMs / 1_000} s. If ${causes} is slow, raise --request-timeout`,
    );
  }
}

/** One process of the `kubectl` in PATH. */
export class KubectlProcess implements Disposable {
  /** Resolves to the exit status, or to null after a signal. */
  readonly ended: Promise<number | null>;
  readonly readsTerminal: boolean;
  readonly #child: ChildProcess;
  readonly #kuberc: KubercOverride | undefined = hideKubercDefaults();
  #stdout = "";
  #stderr = "";
  #unshown = "";
  #isPrompting = false;
  #promptTimer: NodeJS.Timeout | undefined;

  constructor(args: readonly string[], { readsTerminal, input }: ProcessOptions) {
    this.readsTerminal = readsTerminal;
    const child = spawn("kubectl", [...args, ...(this.#kuberc?.flags ?? [])], {
      stdio: [readsTerminal ? "inherit" : "pipe", "pipe", "pipe"],
      env: { ...process.env, ...this.#kuberc?.environment },
    });
    this.#child = child;
    child.stdin?.on("error", () => {}); // kubectl can end without reading its input. Its exit status reports the error.
    child.stdin?.end(input);
    child.stderr?.setEncoding("utf8").on("data", (text: string) => this.#receiveError(text));
    this.ended = new Promise((resolve, reject) => {
      child.stdout?.setEncoding("utf8").on("data", (text: string) => {
        this.#stdout += text;
        if (this.#stdout.length <= MAX_OUTPUT_LENGTH) return;
        reject(new DaemonError("API_REFUSED", `kubectl ${args.join(" ")}: the output is above 64 MiB`));
        this[Symbol.dispose]();
      });
      child.on("error", (cause: NodeJS.ErrnoException) =>
        reject(
          cause.code === "ENOENT"
            ? new DaemonError("CONFIG_INVALID", "This command needs kubectl in PATH")
            : cause,
        ),
      );
      child.on("close", (status) => {
        clearTimeout(this.#promptTimer);
        this.#kuberc?.[Symbol.dispose]();
        resolve(status);
      });
    });
  }

  get stdout(): string {
    return this.#stdout;
  }

  get stderr(): string {
    return this.#stderr.trim();
  }

  /** The lines that a login plugin of `kubectl proxy` has written, without repetitions. */
  get loginOutput(): string {
    return [...new Set(this.#stderr.replace(PROXY_LOG_LINES, "").match(/.+\n/g))].join("");
  }

  /** Whether a login waits for the user, which no time limit should end. */
  get isPrompting(): boolean {
    return this.#isPrompting;
  }

  /** Records that the login has ended, so that its output no longer counts as a prompt. */
  endPrompt(): void {
    this.#isPrompting = false;
    this.#unshown = "";
  }

  /** Makes a server end with the command, also after SIGKILL. @param folder is then removed too */
  endWithCommand(folder?: string): void {
    endWithThisProcess(this.#child, folder);
  }

  get isRunning(): boolean {
    return !this.#child.killed && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /**
   * Waits for the line with which a server such as `kubectl port-forward` reports that it listens, and discards later output.
   * @returns the first group of `pattern`; undefined if the process ends first
   */
  async untilListening(pattern: RegExp): Promise<string | undefined> {
    const { stdout } = this.#child;
    const listening = new Promise<string>((resolve) => {
      stdout?.on("data", () => {
        const address = pattern.exec(this.#stdout)?.[1];
        if (address === undefined) return;
        stdout.removeAllListeners("data");
        resolve(address);
      });
    });
    return Promise.race([listening, this.ended.then(() => undefined)]);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#promptTimer);
    if (this.isRunning && this.#child.pid !== undefined) killTree(this.#child.pid);
    this.#child.kill("SIGKILL");
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
    this.#kuberc?.[Symbol.dispose]();
  }

  #receiveError(text: string): void {
    this.#stderr = (this.#stderr + text).slice(-MAX_ERROR_LENGTH);
    if (!hasTerminal()) return;
    this.#unshown = (this.#unshown + text).slice(-MAX_ERROR_LENGTH);
    this.#promptTimer ??= setTimeout(() => {
      const prompt = this.#unshown.replace(LOG_LINES, "");
      this.#unshown = "";
      this.#promptTimer = undefined;
      if (prompt.trim() === "" || !this.isRunning) return;
      printPrompt(prompt);
      this.#isPrompting = true;
    }, PROMPT_AFTER_MS);
  }
}

/** Calls that read from the terminal run one after the other, so that the user's input reaches the login that asked for it. */
export function withTerminal<T>(work: () => Promise<T>): Promise<T> {
  const result = terminalQueue.then(work);
  terminalQueue = result.catch(() => undefined);
  return result;
}
