import assert from "node:assert/strict";
import { test } from "node:test";
import { TimerQueue } from "../../../src/gossip/context/timer-queue.ts";
import * as fc from "../../support/fast-check.ts";

test("TimerQueue.runDue runs each due timer once, in order of time, then of setting", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(20), { maxLength: 30 }), fc.nat(25), (times, nowMs) => {
      const timers = new TimerQueue();
      const ran: [number, number][] = [];
      for (const [index, atMs] of times.entries()) timers.create(() => ran.push([atMs, index])).set(atMs);
      timers.runDue(nowMs);
      timers.runDue(nowMs);
      const due = times.flatMap((atMs, index): [number, number][] => (atMs <= nowMs ? [[atMs, index]] : []));
      assert.deepEqual(
        ran,
        due.sort(([a, i], [b, j]) => a - b || i - j),
      );
      const left = times.filter((atMs) => atMs > nowMs);
      assert.equal(timers.nextMs, left.length === 0 ? undefined : Math.min(...left));
    }),
  );
});

test("Timer.set replaces the time, and Timer.clear removes it", () => {
  const timers = new TimerQueue();
  let ran = 0;
  const timer = timers.create(() => {
    ran += 1;
  });
  timer.set(10);
  timer.set(20);
  assert.equal(timers.nextMs, 20);
  timers.runDue(15);
  assert.equal(ran, 0);
  timer.clear();
  assert.equal(timer.isSet, false);
  timers.runDue(99);
  assert.equal(ran, 0);
  assert.equal(timers.nextMs, undefined);
});

test("TimerQueue.runDue runs timers that another one sets for the same time", () => {
  const timers = new TimerQueue();
  const ran: string[] = [];
  const second = timers.create(() => ran.push("second"));
  timers
    .create(() => {
      ran.push("first");
      second.set(5);
    })
    .set(5);
  timers.runDue(5);
  assert.deepEqual(ran, ["first", "second"]);
});
