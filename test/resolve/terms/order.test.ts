import assert from "node:assert/strict";
import { test } from "node:test";
import type { Promotion } from "../../../src/model/term.ts";
import { comparePromotions } from "../../../src/resolve/terms/order.ts";
import { EAST, WEST } from "../builders.ts";

test("comparePromotions decides by the term, a primary, the earlier time, the cluster and the installation", () => {
  const rising: readonly Promotion[] = [
    { term: 1, cluster: EAST, sinceMs: 1 },
    { term: 2, cluster: EAST, sinceMs: 1, isCleared: true },
    { term: 2, cluster: EAST },
    { term: 2, cluster: EAST, sinceMs: 3 },
    { term: 2, cluster: WEST, sinceMs: 2, instanceUid: "a" },
    { term: 2, cluster: EAST, sinceMs: 2 },
    { term: 2, cluster: EAST, sinceMs: 2, instanceUid: "b" },
    { term: 2, cluster: EAST, sinceMs: 2, instanceUid: "a" },
  ];
  for (const [left, a] of rising.entries())
    for (const [right, b] of rising.entries())
      assert.equal(Math.sign(comparePromotions(a, b)), Math.sign(left - right), `${left} and ${right}`);
});
