import assert from "node:assert/strict";
import { test } from "node:test";
import { quote, quoteValue, toPrintable } from "../../src/text/printable.ts";
import * as fc from "../support/fast-check.ts";

const text = fc.string({ unit: "binary" });

test("toPrintable replaces only characters that are not printable ASCII", async () => {
  await fc.assert(fc.property(text, (any) => assert.match(toPrintable(any), /^[ -~]*$/)));
  assert.equal(toPrintable("\u001b[2Jready\n\u202e\u200b\u009b"), "?[2Jready????");
  assert.equal(toPrintable("node pool is replaced"), "node pool is replaced");
  assert.equal(toPrintable("abcdef", 3), "abc...");
});

test("quote escapes quotation marks", async () => {
  await fc.assert(fc.property(text, (any) => assert.match(quote(toPrintable(any)), /^"(\\.|[^"\\])*"$/)));
});

test("quoteValue escapes the characters that JSON leaves raw, and shortens", () => {
  assert.equal(quoteValue('"é\u009b\u202e\n', 4), String.raw`"\"é\u009b\u202e…"`);
});
