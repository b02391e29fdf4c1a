import assert from "node:assert/strict";
import { test } from "node:test";
import { failDials, timeUntil } from "../scenarios.ts";
import { TestCore, WEST } from "../test-core.ts";

/**
 * Sends pairs of heartbeats, of which the first comes after `lateMs` and the second after `nextMs`. Then the connection fails.
 * @returns the time until the peer is unreachable
 */
function detectionMsAfter(lateMs: number, nextMs: number, wait: "advance" | "pause" = "advance"): number {
  const east = new TestCore({ limits: { wakeDelayMaxMs: 3_000 } });
  const west = east.accept(WEST).greet();
  for (let pair = 0; pair < 8; pair += 1) {
    west.sendHeartbeat(1n);
    east[wait](lateMs);
    west.sendHeartbeat(1n);
    east.advance(nextMs);
  }
  west.fail();
  failDials(east);
  return timeUntil(east, "unreachable");
}

test("Heartbeats that the network often delays lengthen the suspicion timeout", () => {
  assert.equal(detectionMsAfter(1_000, 1_000), 1_500);
  assert.equal(detectionMsAfter(1_600, 400), 9_000);
});

test("Heartbeats that a stalled peer sends late do not lengthen the suspicion timeout", () => {
  assert.equal(detectionMsAfter(1_600, 1_000), 1_500);
});

test("Heartbeats that this process reads late do not lengthen the suspicion timeout", () => {
  assert.equal(detectionMsAfter(1_600, 400, "pause"), 1_500);
});
