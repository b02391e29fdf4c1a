import assert from "node:assert/strict";
import { test } from "node:test";
import { LargeRuns } from "../../../src/kubernetes/reconcile/large-runs.ts";

test("LargeRuns continues a run first, and begins the others by priority and then in the order of their calls", async () => {
  const runs = new LargeRuns();
  const waits = {
    background: runs.waitToBegin("background"),
    firstDefault: runs.waitToBegin("default"),
    secondDefault: runs.waitToBegin("default"),
    continued: runs.waitToContinue(),
    failover: runs.waitToBegin("failoverInUse"),
  };
  const order: string[] = [];
  await Promise.all(Object.entries(waits).map(([name, wait]) => wait.then(() => order.push(name))));
  assert.deepEqual(order, ["continued", "failover", "firstDefault", "secondDefault", "background"]);
});
