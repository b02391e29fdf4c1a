import { setTimeout as sleep } from "node:timers/promises";

const MIN_INTERVAL_MS = 10;
const MAX_INTERVAL_MS = 200;

/**
 * Waits between two polls: a tenth of the time since the first poll, from 10 to 200 ms. So short waits end quickly, and long ones
 * use little CPU time.
 * @param startMs `performance.now()` at the first poll
 */
export function waitForNextPoll(startMs: number): Promise<void> {
  return sleep(Math.min(Math.max((performance.now() - startMs) / 10, MIN_INTERVAL_MS), MAX_INTERVAL_MS));
}
