import assert from "node:assert/strict";

/**
 * Shorter than `--test-timeout`, so that a test that hangs reports what it waited for. It is long because a busy machine can be
 * slow.
 */
export const HANGS_AFTER_MS = 100_000;

/** Polls the condition every millisecond until it is true. Use this function to wait for sockets, not to let time pass. */
export async function until(
  what: string,
  condition: () => boolean,
  timeoutMs = HANGS_AFTER_MS,
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!condition()) {
    assert.ok(performance.now() < endMs, `timed out after ${timeoutMs} ms waiting until ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}
