import assert from "node:assert/strict";
import { test } from "node:test";
import { Timers } from "../../src/runtime/timers.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

test("Timers reports each item when it is due, with a single timer", async () => {
  const clock = new VirtualClock();
  const rung: string[] = [];
  const timers = new Timers<string>(clock, (due) => rung.push(`${clock.now()} ${due.join()}`));
  const startMs = clock.wall();
  for (const [item, afterMs] of [
    ["c", 30],
    ["a", 10],
    ["b", 10],
    ["d", 5],
  ] as const)
    timers.set(item, startMs + afterMs);
  timers.set("d", undefined);
  assert.equal(clock.sleeperCount, 1);
  await clock.advance(20);
  assert.deepEqual(rung, ["10 a,b"]);
  timers.set("c", startMs + 25);
  await clock.advance(20);
  assert.deepEqual(rung, ["10 a,b", "25 c"]);
  assert.equal(clock.sleeperCount, 0);
  timers.set("a", startMs + 100);
  timers[Symbol.dispose]();
  await clock.advance(100);
  assert.deepEqual([rung.length, clock.sleeperCount], [2, 0]);
});

test("Timers reports no item early if the wall clock is set back", async () => {
  const clock = new VirtualClock();
  const rungAtMs: number[] = [];
  using timers = new Timers<string>(clock, () => rungAtMs.push(clock.wall()));
  const dueMs = clock.wall() + 60;
  timers.set("a", dueMs);
  clock.jump(-30);
  await clock.advance(100);
  assert.deepEqual(rungAtMs, [dueMs]);
});
