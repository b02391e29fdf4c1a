import assert from "node:assert/strict";
import { test } from "node:test";
import { FlapDamping, recoveryEndMs } from "../../../src/resolve/selection/flap-damping.ts";
import * as fc from "../../support/fast-check.ts";

const DELAY = { initialMs: 5_000, maxMs: 300_000 };
const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const DELAYS = [
  { count: 0, seconds: 0 },
  { count: 1, seconds: 5 },
  { count: 2, seconds: 10 },
  { count: 3, seconds: 20 },
  { count: 6, seconds: 160 },
  { count: 7, seconds: 300 },
  { count: 16, seconds: 300 },
];

for (const { count, seconds } of DELAYS) {
  test(`recoveryEndMs is ${seconds} s after the last of ${count} failures`, () => {
    assert.equal(recoveryEndMs({ count, lastFailureMs: 7 }, DELAY), 7 + seconds * SECOND_MS);
  });
}

/** Records a failure of one second at each of these times. */
function flapped(atMs: readonly number[]): FlapDamping {
  const log = new FlapDamping();
  for (const at of atMs) {
    log.recordFailure("west", at);
    log.recordRecovery("west", at + SECOND_MS);
  }
  return log;
}

const COUNTS: readonly {
  readonly title: string;
  readonly atMinutes: readonly number[];
  readonly count: number;
}[] = [
  { title: "one failure", atMinutes: [0], count: 1 },
  { title: "several failures", atMinutes: [0, 0.1, 0.2, 0.3], count: 4 },
  { title: "one less after a quiet minute", atMinutes: [0, 0.1, 0.2, 1.5], count: 3 },
  { title: "no old failure after as many quiet minutes", atMinutes: [0, 0.1, 3], count: 1 },
  { title: "at most sixteen", atMinutes: Array.from({ length: 40 }, (_, at) => at / 10), count: 16 },
];

for (const { title, atMinutes, count } of COUNTS) {
  test(`FlapDamping counts ${title}`, () => {
    const lastMs = atMinutes.at(-1)! * MINUTE_MS;
    const log = flapped(atMinutes.map((minutes) => minutes * MINUTE_MS));
    assert.deepEqual(log.flapsOf("west", lastMs + SECOND_MS), { count, lastFailureMs: lastMs + SECOND_MS });
  });
}

test("FlapDamping.flapsOf is undefined during a failure, and without any", () => {
  const log = flapped([0]);
  assert.equal(log.flapsOf("north", 0), undefined);
  log.recordFailure("west", 2 * SECOND_MS);
  assert.equal(log.flapsOf("west", 3 * SECOND_MS), undefined);
});

test("FlapDamping.flapsOf does not extend the delay if the clock was set back", () => {
  const log = flapped([60 * MINUTE_MS]);
  assert.deepEqual(log.flapsOf("west", 0), { count: 1, lastFailureMs: 0 });
});

test("FlapDamping ignores repeated failures and recoveries", () => {
  const log = flapped([0]);
  log.recordRecovery("west", 5 * SECOND_MS);
  log.recordRecovery("north", 5 * SECOND_MS);
  assert.equal(log.flapsOf("west", 5 * SECOND_MS)?.lastFailureMs, SECOND_MS);
  log.recordFailure("west", 6 * SECOND_MS);
  log.recordFailure("west", 9 * SECOND_MS);
  log.recordRecovery("west", 10 * SECOND_MS);
  assert.deepEqual(log.flapsOf("west", 10 * SECOND_MS), { count: 2, lastFailureMs: 10 * SECOND_MS });
  assert.equal(log.size, 1);
});

test("FlapDamping.sweep deletes entries after the longest hold", async () => {
  const times = fc
    .array(fc.nat({ max: 30 * MINUTE_MS }), { maxLength: 50 })
    .map((all) => all.sort((a, b) => a - b));
  await fc.assert(
    fc.property(times, (all) => {
      const log = flapped(all.map((at, index) => at + index * 2 * SECOND_MS));
      log.sweep(25 * HOUR_MS);
      assert.equal(log.size, 0);
    }),
  );
  const failing = new FlapDamping();
  failing.recordFailure("west", 0);
  failing.sweep(25 * HOUR_MS);
  assert.equal(failing.size, 1);
  failing.forget("west");
  assert.equal(failing.size, 0);
});

test("FlapDamping.sweep keeps a limited number of entries without a recent failure", () => {
  const log = new FlapDamping();
  for (let key = 0; key < 5_000; key += 1) {
    log.recordFailure(String(key), 0);
    log.recordRecovery(String(key), 0);
  }
  log.sweep(MINUTE_MS);
  assert.equal(log.size, 5_000);
  log.sweep(HOUR_MS);
  assert.equal(log.size, 4_096);
});

test("FlapDamping.flapsOf counts only the failures since a time, and one that was going on then", () => {
  const flaps = new FlapDamping();
  for (const atMs of [10, 20, 30]) {
    flaps.recordFailure("west", atMs);
    flaps.recordRecovery("west", atMs + 5);
  }
  const counts = [20, 21, 35, 36].map((sinceMs) => flaps.flapsOf("west", 100, sinceMs)?.count);
  assert.deepEqual(counts, [2, 1, 1, undefined]);
});

test("FlapDamping.adopt takes over what another process has listed, but replaces no own entry", () => {
  const [first, second] = [new FlapDamping(), new FlapDamping()];
  for (const key of ["west", "west probes"]) first.recordFailure(key, 10);
  first.recordRecovery("west", 20);
  const adoptAll = () => first.list().map((failure) => second.adopt(failure));
  assert.deepEqual(
    [adoptAll(), adoptAll()],
    [
      [true, true],
      [false, false],
    ],
  );
  assert.deepEqual(second.list(), first.list());
  assert.deepEqual(
    ["west", "west probes", "north"].map((key) => second.isFailing(key)),
    [false, true, false],
  );
});
