import assert from "node:assert/strict";
import { seconds } from "../failures/staged/results.ts";
import { east } from "../kubelet/shop.ts";
import type { ClientPod } from "./client-pod.ts";
import { hasFailed } from "./results.ts";

/** An entry of connection tracking for an unanswered handshake lasts two minutes. */
export const BUSY_MS = 150_000;

/**
 * Prints the connections that old entries of connection tracking have sent to west after the failover.
 * @returns the time in ms from the failover to the start of each of them
 */
export function reportBusyClient({ results, settings }: ClientPod, sinceMs: number): readonly number[] {
  const all = results.of("busy", sinceMs);
  const movedMs =
    all.find(({ outcome }) => outcome === east.id)?.startMs ?? assert.fail("the busy client stays");
  const later = all.filter(({ startMs }) => startMs > movedMs);
  const lost = later.filter(hasFailed);
  const last = lost.length === 0 ? "" : `, the last after ${seconds(lost.at(-1)!.startMs - sinceMs)} s`;
  console.log(
    `${settings}, 200 new connections per second: ${all.filter(hasFailed).length - lost.length} are lost until the failover after ` +
      `${seconds(movedMs - sinceMs)} s, and then ${lost.length} of ${later.length}${last}`,
  );
  if (lost.length > 0) console.log(`  The last loss: ${lost.at(-1)!.outcome}`);
  return lost.map(({ startMs }) => startMs - movedMs);
}
