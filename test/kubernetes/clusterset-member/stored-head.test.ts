import assert from "node:assert/strict";
import { test } from "node:test";
import { headJson, readHead, uint64 } from "../../../src/kubernetes/clusterset-member/stored-head.ts";
import * as fc from "../../support/fast-check.ts";

const uint = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });

test("readHead reads 64-bit numbers that headJson wrote", async () => {
  await fc.assert(
    fc.property(uint, uint, uint, (epoch, seq, beacon) => {
      const head = { epoch, nonce: "ab", seq, beacon };
      assert.deepEqual(readHead(headJson(head)), head);
    }),
  );
});

test("uint64 accepts only decimal numbers below 2^64", () => {
  for (const value of [
    "",
    "-1",
    "01",
    "1.0",
    "1e3",
    " 1",
    "18446744073709551616",
    "9".repeat(30),
    5,
    null,
    true,
  ]) {
    assert.equal(uint64(value), undefined, JSON.stringify(value));
  }
  assert.equal(uint64("18446744073709551615"), 2n ** 64n - 1n);
});
