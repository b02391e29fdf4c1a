import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { KUBERC_IN_SHELL } from "./kuberc.ts";
import { until } from "./until.ts";

export const PROJECT_FOLDER = fileURLToPath(new URL("../../", import.meta.url));

/** A shell command that runs in the project's folder, as a user would type it. */
export class ShellCommand implements Disposable {
  /** Standard output and standard error. */
  output = "";
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown[]>;

  /** @param hasTerminal runs the command on a pseudo-terminal, with `script` of util-linux */
  constructor(line: string, { hasTerminal = false, env = process.env } = {}) {
    const [program, ...args] = hasTerminal
      ? ["script", "-qec", `exec ${line}`, "/dev/null"]
      : ["sh", "-c", line];
    this.#child = spawn(program, args, {
      cwd: PROJECT_FOLDER,
      env: { ...KUBERC_IN_SHELL, ...env, NO_COLOR: "1" },
    });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.setEncoding("utf8").on("data", (text: string) => {
        this.output += text.replaceAll("\r", "");
      });
    this.#closed = once(this.#child, "close");
  }

  /** Types the text as soon as the output matches. `\x03` is Ctrl-C. */
  async answer(question: RegExp, text: string): Promise<void> {
    await until(`${question} is printed`, () => question.test(this.output) || this.#child.exitCode !== null);
    if (!question.test(this.output)) throw new Error(`No match for ${question}:\n${this.output}`);
    this.#child.stdin?.write(text);
  }

  /** Closes the pseudo-terminal, as closing its window does. `script` would pass a milder signal on to the command. */
  closeTerminal(): void {
    this.#child.kill("SIGKILL");
  }

  /** @returns the exit status */
  async ended(): Promise<unknown> {
    return (await this.#closed)[0];
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }
}
