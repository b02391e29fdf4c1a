import assert from "node:assert/strict";
import { test } from "node:test";
import { BusyError } from "../../src/http/listener.ts";
import { RequestQueue } from "../../src/http/request-queue.ts";
import { type Clock, systemClock } from "../../src/runtime/clock.ts";

/** A clock that advances only by `sleep`. */
function createClock(): Clock {
  let nowMs = 0;
  return {
    ...systemClock,
    now: () => nowMs,
    async sleep(ms) {
      nowMs += Math.max(0, ms);
    },
  };
}

test("RequestQueue works about a quarter of the time during a flood", async () => {
  const clock = createClock();
  const queue = new RequestQueue(clock);
  await Promise.all(Array.from({ length: 1_000 }, () => queue.run(() => clock.sleep(100))));
  assert.equal(Math.round((100 * 100_000) / clock.now()), 26);
});

test("RequestQueue does not delay occasional requests, and pauses at most a second after a slow one", async () => {
  const clock = createClock();
  const queue = new RequestQueue(clock);
  for (let count = 0; count < 5; count += 1) await queue.run(() => clock.sleep(100));
  assert.equal(clock.now(), 500);
  for (let count = 0; count < 100; count += 1) await queue.run(() => clock.sleep(5_000));
  assert(clock.now() <= 500 + 100 * 6_000);
});

test("RequestQueue refuses requests while many wait, and skips those whose client has disconnected", async () => {
  const queue = new RequestQueue(createClock());
  const [open, closed] = [{ socket: { destroyed: false } }, { socket: { destroyed: true } }];
  const waiting = Array.from({ length: 256 }, () =>
    assert.rejects(queue.runFor(closed, assert.fail), BusyError),
  );
  await assert.rejects(queue.runFor(open, assert.fail), /Too many requests/);
  await Promise.all(waiting);
  assert.equal(await queue.runFor(open, () => 7), 7);
});
