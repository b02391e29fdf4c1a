import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";

const LIMITS = { timeout: 30_000, killSignal: "SIGKILL", maxBuffer: 4 * 2 ** 20 } as const;
const MAX_ERROR_LENGTH = 500;
/** Unit of the CPU times in /proc. */
const TICK_MS = 10;

export class ProgramError extends Error {}

/**
 * Runs a program without a shell.
 * @returns its output, which is cut off at 4 MiB
 * @throws ProgramError
 */
export function runProgram(
  program: "nft" | "conntrack",
  args: readonly string[],
  input = "",
): Promise<string> {
  return new Promise((resolve, reject) => {
    const { stdin } = execFile(program, args, LIMITS, (error, stdout, stderr) => {
      if (error === null || error.code === "ERR_CHILD_PROCESS_STDIO_MAXBUFFER") return resolve(stdout);
      const reason = stderr.trim().slice(0, MAX_ERROR_LENGTH) || (error.signal ?? error.message);
      reject(new ProgramError(`${program} failed: ${reason}`));
    });
    // If the program ends before it has read its input, the callback reports why.
    stdin?.on("error", () => {}).end(input);
  });
}

/** CPU time of all programs that have ended: `cutime` and `cstime` in proc_pid_stat(5). */
export function cpuMsOfPrograms(): number {
  const afterName = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1)!.split(" ");
  return (Number(afterName[13]) + Number(afterName[14])) * TICK_MS;
}
