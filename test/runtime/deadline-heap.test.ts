import assert from "node:assert/strict";
import { test } from "node:test";
import { DeadlineHeap } from "../../src/runtime/deadline-heap.ts";
import * as fc from "../support/fast-check.ts";

test("DeadlineHeap.takeDue returns items in the order of a sorted list after any changes", async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant("set" as const), item: fc.nat(15), atMs: fc.nat(50) }),
    fc.record({ kind: fc.constant("delete" as const), item: fc.nat(15), atMs: fc.constant(0) }),
    fc.record({ kind: fc.constant("take" as const), item: fc.constant(0), atMs: fc.nat(60) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const deadlines = new DeadlineHeap<number>();
      const model = new Map<number, number>();
      for (const { kind, item, atMs } of steps) {
        if (kind === "set") {
          deadlines.set(item, atMs);
          model.delete(item); // Among equal times, the item that was set first comes first.
          model.set(item, atMs);
        } else if (kind === "delete") {
          deadlines.delete(item);
          model.delete(item);
        } else {
          const taken = deadlines.takeDue(atMs);
          const earliest = model.size === 0 ? undefined : Math.min(...model.values());
          if (earliest === undefined || earliest > atMs) assert.equal(taken, undefined);
          else assert.equal(taken, [...model].find(([, dueMs]) => dueMs === earliest)?.[0]);
          model.delete(taken ?? -1);
        }
        assert.equal(deadlines.size, model.size);
        assert.equal(deadlines.nextMs, model.size === 0 ? undefined : Math.min(...model.values()));
      }
    }),
  );
});
