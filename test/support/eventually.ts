import { waitForNextPoll } from "./next-poll.ts";
import { HANGS_AFTER_MS } from "./until.ts";

/** Repeats a check until it no longer throws. */
export async function eventually(check: () => Promise<void>): Promise<void> {
  const startMs = performance.now();
  for (;;) {
    try {
      return await check();
    } catch (cause) {
      if (performance.now() - startMs > HANGS_AFTER_MS) throw cause;
    }
    await waitForNextPoll(startMs);
  }
}
