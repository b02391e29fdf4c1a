import { execFile } from "node:child_process";
import { HarnessError } from "./errors.ts";

export interface CommandOptions {
  readonly folder?: string;
  readonly environment?: NodeJS.ProcessEnv;
  /** Default: one minute. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Text for its standard input. */
  readonly input?: string;
}

const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

/**
 * Runs a command and waits until it ends.
 * @returns its standard output
 * @throws HarnessError with the output if the command fails or times out
 */
export function run(program: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const { folder, environment, timeoutMs = 60_000, signal, input } = options;
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const child = execFile(
    program,
    args,
    {
      timeout: timeoutMs,
      maxBuffer: MAX_OUTPUT_BYTES,
      ...(folder !== undefined && { cwd: folder }),
      ...(environment !== undefined && { env: environment }),
      ...(signal !== undefined && { signal }),
    },
    (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(failure([program, ...args], error, stdout + stderr, timeoutMs));
    },
  );
  if (input !== undefined) child.stdin?.end(input);
  return promise;
}

function failure(
  command: readonly string[],
  error: Error & { readonly killed?: boolean },
  output: string,
  timeoutMs: number,
): Error {
  if (error.name === "AbortError") return error;
  const why = error.killed === true ? `timed out after ${timeoutMs} ms` : error.message.split("\n", 1)[0];
  return new HarnessError(`${command.join(" ")}: ${output.trim() || why}`, { cause: error });
}
