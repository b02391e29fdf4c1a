import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { play, scenarioOf } from "./scenario.ts";

/** Tests the seeds from `first` to `last`. */
export function testSeeds(first: number, last: number): void {
  for (let seed = first; seed <= last; seed += 1) {
    test(`clusters break no rule under random faults, and converge afterwards, seed ${seed}`, async () => {
      const { failure } = play(scenarioOf(seed, {}));
      assert.ifError(failure);
      await nextTurn(); // Lets the test runner report each result at once.
    });
  }
}
