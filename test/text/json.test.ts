import assert from "node:assert/strict";
import { test } from "node:test";
import { canonicalText, isSameJson, parseJson } from "../../src/text/json.ts";
import * as fc from "../support/fast-check.ts";

const SAME = [
  { title: "another order of keys", a: { x: 1, y: [{ p: 1, q: 2 }] }, b: { y: [{ q: 2, p: 1 }], x: 1 } },
  { title: "null instead of an absent field", a: { x: null, y: { z: null } }, b: { y: {} } },
  { title: "an empty list instead of an absent field", a: { ports: [] }, b: {} },
];
const DIFFERENT = [
  { title: "false instead of an absent field", a: { ready: false }, b: {} },
  { title: "an empty string instead of an absent field", a: { name: "" }, b: {} },
  { title: "zero instead of an absent field", a: { port: 0 }, b: {} },
  { title: "another order of a list", a: { ips: ["a", "b"] }, b: { ips: ["b", "a"] } },
  { title: "a number instead of a string", a: { port: 80 }, b: { port: "80" } },
  { title: "an empty object instead of an absent field", a: { selector: {} }, b: {} },
  { title: "text that looks like the other's structure", a: { a: '","b":"' }, b: { a: "", b: "" } },
];

for (const { title, a, b } of SAME) {
  test(`isSameJson ignores ${title}`, () => assert.ok(isSameJson(a, b)));
}
for (const { title, a, b } of DIFFERENT) {
  test(`isSameJson detects ${title}`, () => assert.ok(!isSameJson(a, b)));
}

test("canonicalText returns JSON with the same meaning", async () => {
  await fc.assert(
    fc.property(fc.json(), (text) =>
      assert.ok(isSameJson(JSON.parse(canonicalText(JSON.parse(text))), JSON.parse(text))),
    ),
  );
});

test("parseJson returns undefined for invalid JSON", () => {
  assert.equal(parseJson("{"), undefined);
  assert.deepEqual(parseJson('{"a":1}'), { a: 1 });
});

test("isSameJson is true exactly if the canonical texts are equal", async () => {
  // Few different values, so that many pairs are equal.
  const { json } = fc.letrec<{ json: unknown }>((tie) => ({
    json: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom(null, undefined, 0, ""),
      fc.array(tie("json"), { maxLength: 1 }),
      fc.dictionary(fc.constantFrom("a", "constructor"), tie("json")),
    ),
  }));
  await fc.assert(
    fc.property(json, json, (a, b) => isSameJson(a, b) === (canonicalText(a) === canonicalText(b))),
    { numRuns: 5_000 },
  );
});

test("parseJson accepts the depth of a CRD, and refuses a depth that would overflow the stack", () => {
  const nested = (depth: number) => `${'{"a":'.repeat(depth)}1${"}".repeat(depth)}`;
  assert.equal(canonicalText(parseJson(nested(200))), nested(200));
  assert.equal(parseJson(nested(20_000)), undefined);
});
