import assert from "node:assert/strict";
import { test } from "node:test";
import { ConcurrencyLimiter } from "../../../src/kubernetes/reconcile/concurrency-limiter.ts";
import { PRIORITIES, type Priority } from "../../../src/kubernetes/reconcile/priority.ts";

test("ConcurrencyLimiter runs mostly keys of the highest priority, but also some of every other priority", async () => {
  const limiter = new ConcurrencyLimiter(1);
  const counts = new Map<Priority, number>(PRIORITIES.map((priority) => [priority, 0]));
  const RUNS = 1_000;
  const sum = () => [...counts.values()].reduce((all, count) => all + count, 0);
  limiter.add({
    nextGroup: () => (sum() < RUNS ? "shop" : undefined),
    start: async (priority) => {
      counts.set(priority, counts.get(priority)! + 1);
    },
  });
  limiter.startReady();
  while (sum() < RUNS) await new Promise(setImmediate);
  assert.ok(counts.get("failoverInUse")! > 900, JSON.stringify([...counts]));
  for (const priority of PRIORITIES.slice(1))
    assert.ok(counts.get(priority)! >= Math.floor(RUNS / 17 / (PRIORITIES.length - 1)), priority);
});

test("ConcurrencyLimiter limits the runs that start in one turn of the event loop", async () => {
  const limiter = new ConcurrencyLimiter(8, 10);
  const runs: number[] = [];
  limiter.add({
    nextGroup: (priority) => (priority === "background" && runs.length < 1_000 ? "shop" : undefined),
    start: async () => {
      runs.push(runs.length);
    },
  });
  limiter.startReady();
  for (let turn = 1; runs.length < 1_000; turn += 1) {
    const before = runs.length;
    await new Promise(setImmediate);
    assert.ok(runs.length - before <= 20, `turn ${turn}`); // This turn may include the end of the previous turn.
    assert.ok(turn < 200);
  }
});
