import assert from "node:assert/strict";
import { test } from "node:test";
import type { ControllerContext } from "../../../src/kubernetes/reconcile/controller-context.ts";
import type { WorkQueue } from "../../../src/kubernetes/reconcile/workqueue.ts";
import { LastingDifferences } from "../../../src/kubernetes/service-import/lasting-differences.ts";
import { CART } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function createDifferences(clock: VirtualClock): LastingDifferences {
  const context = { clock, isLeader: () => true } as unknown as ControllerContext;
  const queue = { stats: { runs: 0, retries: 0, refusals: 0 } } as WorkQueue;
  return new LastingDifferences(context, queue);
}

test("LastingDifferences has no timer at rest, and compares nothing after its end", async () => {
  const clock = new VirtualClock();
  const differences = createDifferences(clock);
  let count = 0;
  const compareLater = async () => {
    differences.schedule(CART, () => {
      count += 1;
      return new Map();
    });
    await clock.advance(10_000);
    return [count, clock.sleeperCount];
  };
  assert.deepEqual(await compareLater(), [1, 0]);
  differences[Symbol.dispose]();
  assert.deepEqual(await compareLater(), [1, 0]);
});

test("LastingDifferences.forget ends the warning of a service", async () => {
  const clock = new VirtualClock();
  using differences = createDifferences(clock);
  differences.schedule(
    CART,
    () => new Map([["10.2.0.1", { isHarmful: true, message: "a pod is not planned" }]]),
  );
  await clock.advance(20_000);
  assert.deepEqual(
    differences.warnings().map(({ reason }) => reason),
    ["WrongEndpoints"],
  );
  differences.forget(CART);
  assert.deepEqual(differences.warnings(), []);
});
