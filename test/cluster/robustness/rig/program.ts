import type { ManagedProcess, UnexpectedExit } from "../../harness/processes.ts";

const RESTART_AFTER_MS = 2_000;

type Start = (onUnexpectedExit: (exit: UnexpectedExit) => void) => ManagedProcess;

/** A program that overlapping faults can stop and pause. It runs again when the last of them has ended. */
export class Program {
  readonly #start: Start;
  readonly #onExit: (text: string) => void;
  #process: ManagedProcess | undefined;
  #ended: Promise<void> = Promise.resolve();
  #stops = 0;
  #pauses = 0;

  /** @param onExit called if the program ends by itself. It is then started again. */
  constructor(start: Start, onExit: (text: string) => void) {
    this.#start = start;
    this.#onExit = onExit;
    this.#startUnlessStopped();
  }

  /** Undefined while the program is stopped or paused. */
  get runningPid(): number | undefined {
    return this.#pauses === 0 ? this.#process?.pid : undefined;
  }

  /** Ends the program until the result is disposed. */
  async stop(how: "orderly" | "kill" = "kill"): Promise<Disposable> {
    this.#stops += 1;
    if (how === "kill") this.#signal("SIGKILL");
    this.#ended = this.#process?.[Symbol.asyncDispose]() ?? this.#ended;
    this.#process = undefined;
    await this.#ended;
    return {
      [Symbol.dispose]: () => {
        this.#stops -= 1;
        this.#startUnlessStopped();
      },
    };
  }

  /** Pauses the current process until the result is disposed. */
  pause(): Disposable {
    this.#pauses += 1;
    this.#signal("SIGSTOP");
    return {
      [Symbol.dispose]: () => {
        this.#pauses -= 1;
        if (this.#pauses === 0) this.#signal("SIGCONT");
      },
    };
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#process) process.kill(this.#process.pid, signal);
  }

  #startUnlessStopped(): void {
    if (this.#stops > 0) return;
    this.#process ??= this.#start(({ text }) => {
      this.#process = undefined;
      this.#onExit(text);
      setTimeout(() => this.#startUnlessStopped(), RESTART_AFTER_MS);
    });
  }
}
