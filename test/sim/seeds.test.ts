import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { play, scenarioOf } from "./scenario.ts";

/** `.ci/run` continues with the next seeds. */
const LAST_SEED = 50;

for (let seed = 1; seed <= LAST_SEED; seed += 1) {
  test(`clusters break no rule under random faults, and converge afterwards, seed ${seed}`, async () => {
    const { failure } = play(scenarioOf(seed, {}));
    assert.ifError(failure);
    await nextTurn(); // Lets the test runner report each result at once.
  });
}
