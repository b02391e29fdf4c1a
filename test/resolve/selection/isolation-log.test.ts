import assert from "node:assert/strict";
import { test } from "node:test";
import { IsolationLog } from "../../../src/resolve/selection/isolation-log.ts";
import * as fc from "../../support/fast-check.ts";

test("IsolationLog.isolatedMs includes an isolation that has not ended", () => {
  const log = new IsolationLog();
  log.update(true, 100);
  log.update(true, 150);
  log.update(false, 200);
  log.update(false, 250);
  log.update(true, 300);
  assert.equal(log.isolatedMs(0, 350), 150);
  assert.equal(log.isolatedMs(150, 350), 100);
  assert.equal(log.isolatedMs(320, 350), 30);
  assert.equal(new IsolationLog().isolatedMs(0, 350), 0);
});

test("IsolationLog.isolatedMs is the time without connection", async () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.integer({ min: 1, max: 100 })), { maxLength: 40 });
  await fc.assert(
    fc.property(steps, (spans) => {
      const log = new IsolationLog();
      let nowMs = 0;
      let connectedMs = 0;
      for (const [isolated, forMs] of spans) {
        log.update(isolated, nowMs);
        nowMs += forMs;
        if (!isolated) connectedMs += forMs;
      }
      assert.equal(nowMs - log.isolatedMs(0, nowMs), connectedMs);
    }),
  );
});

test("IsolationLog merges old intervals without losing isolated time", () => {
  const log = new IsolationLog();
  for (let at = 0; at < 10_000; at += 1) log.update(at % 2 === 0, at);
  assert.equal(log.isolatedMs(0, 10_000), 10_000 - 64);
  assert.equal(log.isolatedMs(9_990, 10_000), 5);
});
