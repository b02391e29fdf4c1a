import { waitForNextPoll } from "./next-poll.ts";
import { HANGS_AFTER_MS } from "./until.ts";

/** A check fails if it throws or returns `false`. */
export type Check = () => Promise<boolean> | Promise<void> | boolean;

/** Repeats a check until it passes. Say what it waits for, unless the check's own error does. */
export function eventually(...args: [what: string, check: Check] | [check: Check]): Promise<void> {
  return args.length === 1
    ? poll("the check passes", args[0], waitForNextPoll)
    : poll(...args, waitForNextPoll);
}

/** @param wait waits between two checks; it receives the time of the first */
export async function poll(
  what: string,
  check: Check,
  wait: (startMs: number) => Promise<void>,
): Promise<void> {
  const startMs = performance.now();
  for (;;) {
    let cause: unknown;
    try {
      if ((await check()) !== false) return;
    } catch (error) {
      cause = error;
    }
    if (performance.now() - startMs > HANGS_AFTER_MS) {
      const detail = cause instanceof Error ? ` (${cause.message})` : "";
      throw new Error(`not within ${HANGS_AFTER_MS} ms: ${what}${detail}`, { cause });
    }
    await wait(startMs);
  }
}
