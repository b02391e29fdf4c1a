import assert from "node:assert/strict";
import { test } from "node:test";
import type { PodsSince, SizePhase } from "../../../src/model/recovery.ts";
import type { Observation } from "../../../src/resolve/return/observe-pods.ts";
import { nextSettling, settle } from "../../../src/resolve/return/settling.ts";
import { makeObservation, parsePods, SIX } from "./builders.ts";

const since = (pods: number, sinceMs: number) => ({ pods, sinceMs });

/** The size is 6, and the time is 100. */
function next(
  pods: number,
  settling: readonly PodsSince[],
  more: Partial<Observation> = {},
  phase: SizePhase = "steady",
) {
  return nextSettling(
    makeObservation({ counted: Math.min(6, pods), settling }, `${pods}/${pods}`, more),
    phase,
    100,
  );
}

test("settle raises the size to the newest number that has lasted for a minute", () => {
  const size = { ...SIX, settling: [since(7, 0), since(9, 10)] };
  const at = (nowMs: number) => settle(size, parsePods("9/9"), nowMs);
  assert.deepEqual(at(59_999), size);
  assert.deepEqual(at(60_000), { ...SIX, pods: 7, settling: [since(9, 10)] });
  assert.deepEqual(at(60_010), { ...SIX, pods: 9, settling: [] });
});

test("settle lowers the size to the pods that count now, and not to the lowest number", () => {
  assert.equal(settle({ ...SIX, counted: 4, settling: [since(2, 0)] }, parsePods("3/4"), 60_000).pods, 4);
});

test("nextSettling starts the minute again with each new low, and not while a cluster is drained", () => {
  assert.equal(next(6, [since(4, 0)]), undefined);
  assert.deepEqual(next(5, [since(4, 0)]), [since(4, 0)]);
  assert.deepEqual(next(4, [since(4, 0)]), [since(4, 0)]);
  assert.deepEqual(next(3, [since(4, 0)]), [since(3, 100)]);
  assert.equal(next(3, [], { use: "takenOut" }), undefined);
});

test("nextSettling keeps the oldest and the newest number above the size", () => {
  const growing = [since(7, 0), since(8, 10)];
  assert.deepEqual(next(8, growing), growing);
  assert.deepEqual(next(9, growing), [since(7, 0), since(9, 100)]);
  assert.deepEqual(next(8, growing, { deleted: 1 }), [since(7, 10), since(8, 100)]);
  assert.deepEqual(next(7, [since(9, 0)]), [since(7, 0)]);
});

test("nextSettling raises no size while the tier lacks pods", () => {
  for (const phase of ["short", "returning"] as const) assert.equal(next(9, [], {}, phase), undefined);
});
