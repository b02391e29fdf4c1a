import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "../support/fast-check.ts";
import { shrink } from "./shrink.ts";

test("shrink returns exactly the items that cause the failure", async () => {
  const cases = fc
    .uniqueArray(fc.nat(50), { minLength: 1, maxLength: 20 })
    .chain((all) => fc.tuple(fc.constant(all), fc.subarray(all)));
  await fc.assert(
    fc.property(cases, ([all, needed]) => {
      const left = shrink(all, (some) => needed.every((each) => some.includes(each)));
      assert.deepEqual(left, needed);
    }),
  );
});
