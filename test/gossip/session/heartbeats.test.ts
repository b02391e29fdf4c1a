import assert from "node:assert/strict";
import { test } from "node:test";
import { delayHeartbeats, failDials, timeUntil } from "../scenarios.ts";
import { TestCore, WEST } from "../test-core.ts";

/** @returns the time from a failed connection until the peer is unreachable, after these heartbeats */
function detectionMsAfter(lateMs: number, nextMs: number, wait: "advance" | "pause" = "advance"): number {
  const east = new TestCore({ limits: { wakeDelayMaxMs: 3_000 } });
  const west = east.accept(WEST).greet();
  delayHeartbeats(east, west, lateMs, nextMs, wait);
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
