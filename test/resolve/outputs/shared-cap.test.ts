import assert from "node:assert/strict";
import { test } from "node:test";
import { keepWithinCap, type Place } from "../../../src/resolve/outputs/shared-cap.ts";
import * as fc from "../../support/fast-check.ts";

const anySizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 });
const anyCap = fc.integer({ min: 5, max: 100 });

function podsOf(sizes: readonly number[], priority = 0): readonly Place[] {
  return sizes.flatMap((length, at) =>
    Array.from({ length }, (_, pod) => ({
      cluster: `c${priority}-${at}`,
      priority,
      key: `10.${at}.0.${pod}`,
    })),
  );
}

function keep(pods: readonly Place[], cap: number): readonly Place[] {
  return keepWithinCap(pods, cap, (pod) => pod, "seed");
}

test("keepWithinCap fills the cap in the original order, and gives each cluster about its share and at least one place", async () => {
  await fc.assert(
    fc.property(anySizes, anyCap, (sizes, cap) => {
      const pods = podsOf(sizes);
      const kept = keep(pods, cap);
      assert.equal(kept.length, Math.min(cap, pods.length));
      assert.deepEqual(
        kept,
        pods.filter((pod) => kept.includes(pod)),
      );
      for (const [at, size] of sizes.entries()) {
        const count: number = kept.filter(({ cluster }) => cluster === `c0-${at}`).length;
        assert.ok(count >= 1 && count <= (size * kept.length) / pods.length + 1, `${count} of ${size}`);
      }
    }),
  );
});

test("keepWithinCap keeps a lower priority only if the higher one is complete", async () => {
  await fc.assert(
    fc.property(anySizes, anySizes, anyCap, (first, second, cap) => {
      const preferred = podsOf(first);
      const kept = keep([...podsOf(second, 1), ...preferred], cap);
      assert.equal(kept.filter(({ priority }) => priority === 0).length, Math.min(cap, preferred.length));
    }),
  );
});

test("keepWithinCap replaces at most two items when one pod goes, in any order of the pods", async () => {
  await fc.assert(
    fc.property(anySizes, anyCap, fc.nat(), (sizes, cap, gone) => {
      const pods = podsOf(sizes);
      const after = keep(pods.toSpliced(gone % pods.length, 1).toReversed(), cap);
      assert.ok(new Set(keep(pods, cap)).difference(new Set(after)).size <= 2);
    }),
  );
});
