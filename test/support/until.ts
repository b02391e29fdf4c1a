import assert from "node:assert/strict";

/**
 * Shorter than `--test-timeout`, so that a test that hangs reports what it waited for. It is long because a busy machine can be
 * slow.
 */
export const HANGS_AFTER_MS = 100_000;

const MAX_POLL_INTERVAL_MS = 200;

/**
 * Waits until the next poll, for a tenth of the time that has passed. Short waits end quickly, and long ones use little CPU time.
 * @param startMs `performance.now()` at the first poll
 */
export function nextPoll(startMs: number, minMs = 1): Promise<void> {
  const intervalMs = Math.min(Math.max((performance.now() - startMs) / 10, minMs), MAX_POLL_INTERVAL_MS);
  return new Promise((resolve) => setTimeout(resolve, intervalMs));
}

/** Polls the condition until it is true. Use this function to wait for sockets, not to let time pass. */
export async function until(
  what: string,
  condition: () => boolean,
  timeoutMs = HANGS_AFTER_MS,
): Promise<void> {
  const startMs = performance.now();
  const endMs = startMs + timeoutMs;
  while (!condition()) {
    assert.ok(performance.now() < endMs, `timed out after ${timeoutMs} ms waiting until ${what}`);
    await nextPoll(startMs);
  }
}
