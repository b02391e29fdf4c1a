import { spawn } from "node:child_process";

const LIMITS = { timeout: 30_000, killSignal: "SIGKILL" } as const;
const MAX_ERROR_LENGTH = 500;

export class ProgramError extends Error {}

interface Streams {
  readonly input?: string;
  /** Receives each complete line of the output. If it returns false, the program is stopped, which is no error. */
  readonly onLine?: (line: string) => boolean;
}

/**
 * Runs a program without a shell. Its output is not collected, because that of `conntrack` can have megabytes.
 * @throws ProgramError
 */
export function runProgram(
  program: "nft" | "conntrack",
  args: readonly string[],
  { input = "", onLine = () => true }: Streams,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, LIMITS);
    const fail = (reason: string) => reject(new ProgramError(`${program} failed: ${reason}`));
    let [partialLine, errors, isStopped] = ["", "", false];
    child.on("error", ({ message }) => fail(message));
    child.on("close", (status, signal) => {
      if (status === 0 || isStopped) resolve();
      else fail(errors.trim() || (signal ?? `exit status ${status}`));
    });
    child.stdout.setEncoding("latin1").on("data", (chunk: string) => {
      if (isStopped) return;
      const lines = (partialLine + chunk).split("\n");
      partialLine = lines.pop()!;
      isStopped = !lines.every((line) => onLine(line));
      if (isStopped) child.kill(LIMITS.killSignal);
    });
    child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
      errors = (errors + chunk).slice(0, MAX_ERROR_LENGTH);
    });
    // If the program ends before it has read its input, its exit reports why.
    child.stdin.on("error", () => {}).end(input);
  });
}
