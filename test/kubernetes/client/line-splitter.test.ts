import assert from "node:assert/strict";
import { test } from "node:test";
import { LineSplitter } from "../../../src/kubernetes/client/line-splitter.ts";
import { codePoint } from "../../support/code-point.ts";
import * as fc from "../../support/fast-check.ts";
import { cutAt } from "../chunks.ts";

function split(chunks: readonly Buffer[], maxBytes = 1_000): string[] {
  const lines: string[] = [];
  const splitter = new LineSplitter(maxBytes, (line) => lines.push(line.toString()));
  for (const chunk of chunks) splitter.push(chunk);
  return lines;
}

test("LineSplitter returns the same lines however the stream is split", () => {
  const bytes = Buffer.from('{"a":"é"}\n{"b":"\u2028"}\n\n{"c":1}\n');
  for (let at = 0; at <= bytes.length; at += 1) {
    const lines = split([bytes.subarray(0, at), bytes.subarray(at)]);
    assert.deepEqual(lines, ['{"a":"é"}', '{"b":"\u2028"}', '{"c":1}']);
  }
});

test("LineSplitter ends lines only at LF", async () => {
  const text = fc.string({ unit: codePoint }).map((line) => line.replaceAll("\n", "\u2028\u0085\r"));
  await fc.assert(
    fc.property(fc.array(text), fc.array(fc.nat(400)), (lines, cuts) => {
      const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(""));
      const wanted = lines.map((line) => Buffer.from(line).toString()).filter((line) => line !== "");
      assert.deepEqual(split(cutAt(bytes, cuts), 100_000), wanted);
    }),
  );
});

test("LineSplitter keeps an incomplete line", () => {
  assert.deepEqual(split([Buffer.from("one\ntwo")]), ["one"]);
});

test("LineSplitter accepts a line of the maximum length, and no longer one", () => {
  assert.deepEqual(split([Buffer.from("12345\n")], 5), ["12345"]);
  assert.throws(() => split([Buffer.from("123456\n")], 5), RangeError);
  assert.throws(
    () =>
      split(
        ["12", "34", "5", "6"].map((part) => Buffer.from(part)),
        5,
      ),
    RangeError,
  );
});
