import type { Clock } from "../../runtime/clock.ts";

/** Time for a working watch to deliver the events that are on their way. */
export const GRACE_MS = 1_000;
const STEP_MS = 250;
/** Ends the wait of a process that is always late. */
const MAX_STEPS = 12;

/**
 * Waits until this process has run for {@link GRACE_MS}. A step that ends much too late does not count, because the process was paused.
 * Node.js then runs the expired timers before it reads the events that wait in a socket.
 */
export async function waitForEvents(clock: Clock, signal: AbortSignal): Promise<void> {
  for (let step = 0, runningMs = 0; step < MAX_STEPS && runningMs < GRACE_MS; step += 1) {
    const startMs = clock.now();
    await clock.sleep(STEP_MS, signal);
    if (clock.now() - startMs < 2 * STEP_MS) runningMs += STEP_MS;
  }
}
