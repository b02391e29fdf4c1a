import { SelectionError } from "../support/selection.ts";
import { HarnessError } from "./errors.ts";
import { log } from "./log.ts";

export const FAILED = 1;
const WRONG_USE = 2;
const INTERRUPTED = 130;

class Interrupted extends Error {}

function interruptible(): AbortController {
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      if (!stop.signal.aborted) log("Stopping; everything is removed.");
      stop.abort(new Interrupted(signal));
    });
  }
  return stop;
}

/** Runs `main` with a signal that Ctrl-C aborts, and sets the exit status. */
export async function runCommand(main: (signal: AbortSignal) => Promise<number>): Promise<void> {
  const stop = interruptible();
  try {
    process.exitCode = await main(stop.signal);
  } catch (error) {
    process.exitCode = reportFailure(stop.signal.aborted ? stop.signal.reason : error);
  }
}

/** @returns exit status */
export function reportFailure(error: unknown): number {
  if (error instanceof Interrupted) return INTERRUPTED;
  if (error instanceof HarnessError || error instanceof SelectionError) log(error.message);
  else log(error instanceof Error ? `${error.stack}` : String(error));
  return error instanceof HarnessError && error.isUsageError ? WRONG_USE : FAILED;
}
