import assert from "node:assert/strict";
import { test } from "node:test";
import { AfterUrgentWrites } from "../../../src/daemon/logging/after-urgent-writes.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function open(hasUrgentKeys: boolean) {
  const [limiter, clock] = [{ hasUrgentKeys }, new VirtualClock()];
  const tasks = new AfterUrgentWrites(limiter, clock);
  const done: number[] = [];
  let addedCount = 0;
  const add = (count: number): void => {
    for (const end = addedCount + count; addedCount < end; addedCount += 1) {
      const number = addedCount;
      tasks.run(() => done.push(number));
    }
  };
  return { limiter, clock, tasks, done, add };
}

test("AfterUrgentWrites runs a task at once if no write is urgent", () => {
  const { add, done } = open(false);
  add(2);
  assert.deepEqual(done, [0, 1]);
});

test("AfterUrgentWrites runs all tasks in order after the urgent writes", async () => {
  const { limiter, clock, add, done } = open(true);
  add(99);
  await clock.advance(1_000);
  limiter.hasUrgentKeys = false;
  add(1);
  assert.equal(done.length, 0);
  await clock.advance(200);
  assert.deepEqual(done, [...Array(100).keys()]);
});

test("AfterUrgentWrites delays a task for at most 30 seconds", async () => {
  const { clock, add, done } = open(true);
  add(1);
  await clock.advance(29_900);
  assert.equal(done.length, 0);
  await clock.advance(200);
  assert.equal(done.length, 1);
});

test("AfterUrgentWrites limits the number of waiting tasks, and runs the rest at the end", () => {
  const { tasks, add, done } = open(true);
  add(15_000);
  assert.ok(done.length >= 5_000 && done.length < 5_100, `${done.length} tasks ran`);
  tasks[Symbol.dispose]();
  assert.equal(done.length, 15_000);
});
