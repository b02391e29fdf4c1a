import assert from "node:assert/strict";
import { test } from "node:test";
import { Credit, Window } from "../../../src/gossip/log-sync/flow-control.ts";
import * as fc from "../../support/fast-check.ts";

test("Window.receive returns false beyond the window and its overdraft", () => {
  const window = new Window(1_000, 1_000, 2_000, 0);
  assert.ok(window.receive(3_000));
  assert.ok(!window.receive(1));
});

test("Window and Credit never block a sender forever", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5_000 }),
      fc.integer({ min: 1, max: 50_000 }),
      fc.array(fc.integer({ min: 1, max: 9_000 }), { minLength: 1, maxLength: 50 }),
      (initial, max, frames) => {
        const window = new Window(initial, Math.max(initial, max), 9_000, 0);
        const credit = new Credit(initial);
        for (const [index, sizeBytes] of frames.entries()) {
          assert.ok(credit.hasLeft, `frame ${index}`);
          credit.spend(sizeBytes);
          assert.ok(window.receive(sizeBytes));
          credit.add(window.grant(100, index));
        }
      },
    ),
  );
});

test("Window.grant doubles a window that is used up within two round trips, up to its limit", () => {
  const window = new Window(1_000, 4_000, 0, 0);
  const grants = [100, 200, 300, 400].map((nowMs) => {
    window.receive(1_000);
    return window.grant(100, nowMs);
  });
  assert.deepEqual(grants, [2_000, 3_000, 0, 2_000]);
});

test("Window.grant does not grow the window of a slow peer", () => {
  const window = new Window(1_000, 4_000, 0, 0);
  window.receive(1_000);
  assert.equal(window.grant(100, 10_000), 1_000);
});
