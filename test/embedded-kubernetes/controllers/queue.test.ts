import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusError } from "../../../src/embedded-kubernetes/api/status-error.ts";
import { WorkQueue } from "../../../src/embedded-kubernetes/controllers/queue.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

test("WorkQueue reconciles a key only once if it was added several times", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  const seen: string[] = [];
  const add = queue.register("test", (key) => {
    seen.push(key);
    return undefined;
  });
  for (const key of ["a", "b", "a", "a"]) add(key);
  await clock.advance(0);
  assert.deepEqual(seen, ["a", "b"]);
});

test("WorkQueue reconciles a key again after the returned time", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  const seenAtMs: number[] = [];
  const add = queue.register("test", () => {
    seenAtMs.push(clock.now());
    return seenAtMs.length < 3 ? 500 : undefined;
  });
  add("a");
  await clock.advance(5_000);
  assert.deepEqual(seenAtMs, [0, 500, 1_000]);
  assert.equal(clock.sleeperCount, 0);
});

test("WorkQueue sets its timer to the earliest key", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  const seen: string[] = [];
  const waits = new Map([
    ["late", 900],
    ["early", 300],
  ]);
  const add = queue.register("test", (key) => {
    seen.push(`${key} ${clock.now()}`);
    const waitMs = waits.get(key);
    waits.delete(key);
    return waitMs;
  });
  add("late");
  add("early");
  await clock.advance(1_000);
  assert.deepEqual(seen, ["late 0", "early 0", "early 300", "late 900"]);
});

test("WorkQueue cancels a delayed key that was reconciled earlier", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  const seenAtMs: number[] = [];
  const add = queue.register("test", () => {
    seenAtMs.push(clock.now());
    return seenAtMs.length === 1 ? 500 : undefined;
  });
  add("a");
  await clock.advance(100);
  add("a");
  await clock.advance(5_000);
  assert.deepEqual(seenAtMs, [0, 100]);
});

test("WorkQueue retries with a backoff of up to 30 s", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  const seenAtMs: number[] = [];
  const add = queue.register("test", () => {
    seenAtMs.push(clock.now());
    throw new StatusError(403, "Forbidden", "exceeded quota");
  });
  add("a");
  await clock.advance(120_000);
  const gaps = seenAtMs.slice(1).map((atMs, index) => atMs - (seenAtMs[index] ?? 0));
  assert.deepEqual(gaps, [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000]);
});

test("WorkQueue does not retry in a terminating namespace", async () => {
  const clock = new VirtualClock();
  using queue = new WorkQueue(clock);
  let count = 0;
  const add = queue.register("test", () => {
    count += 1;
    throw new StatusError(403, "Forbidden", "namespace is being terminated", {
      causes: [{ reason: "NamespaceTerminating" }],
    });
  });
  add("a");
  await clock.advance(120_000);
  assert.equal(count, 1);
});

test("WorkQueue reconciles nothing after it is disposed of", async () => {
  const clock = new VirtualClock();
  const queue = new WorkQueue(clock);
  let count = 0;
  const add = queue.register("test", () => {
    count += 1;
    return 1_000;
  });
  add("a");
  await clock.advance(0);
  queue[Symbol.dispose]();
  add("a");
  await clock.advance(10_000);
  assert.equal(count, 1);
  assert.equal(clock.sleeperCount, 0);
});
