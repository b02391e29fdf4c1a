import assert from "node:assert/strict";
import { test } from "node:test";
import { Ban } from "../../../src/gossip/membership/ban.ts";
import { TimedContext } from "./timed-context.ts";

test("Ban begins with the third violation within a minute, and then counts from zero", () => {
  const context = new TimedContext();
  const ban = new Ban(context);
  const begins = [1_000, 1, 59_999, 0, 0, 0].map((ms) => {
    context.advance(ms);
    return ban.recordViolation();
  });
  assert.deepEqual(begins, [false, false, false, true, false, false]);
  assert.equal(ban.untilText, "2027-01-01T00:02:01Z");
});

test("Ban doubles its length up to 30 minutes, until 30 minutes pass without one", () => {
  const context = new TimedContext();
  const ban = new Ban(context);
  const minutes = [0, 0, 0, 0, 0, 1_799_999, 1_800_000].map((pauseMs) => {
    context.advance(pauseMs);
    for (let count = 0; count < 3; count += 1) ban.recordViolation();
    const fromMs = context.nowMs;
    while (ban.isInEffect) context.advance(60_000);
    return (context.nowMs - fromMs) / 60_000;
  });
  assert.deepEqual(minutes, [1, 2, 4, 8, 16, 30, 1]);
});
