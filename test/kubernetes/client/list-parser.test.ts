import assert from "node:assert/strict";
import { test } from "node:test";
import { ListParser } from "../../../src/kubernetes/client/list-parser.ts";
import { codePoint } from "../../support/code-point.ts";
import * as fc from "../../support/fast-check.ts";
import { cutAt } from "../chunks.ts";

const LIMITS = { maxItemBytes: 100_000, maxEnvelopeBytes: 100_000 };

function read(chunks: readonly Buffer[], limits = LIMITS) {
  const items: unknown[] = [];
  const reader = new ListParser(limits, (item) => items.push(item));
  for (const chunk of chunks) reader.push(chunk);
  return { items, envelope: reader.end() };
}

test("ListParser returns the same as JSON.parse, however the list is split and formatted", async () => {
  const item = fc.dictionary(fc.string({ unit: codePoint }), fc.jsonValue());
  await fc.assert(
    fc.property(
      fc.array(item, { maxLength: 6 }),
      fc.dictionary(fc.string(), fc.jsonValue()),
      fc.boolean(),
      fc.constantFrom(undefined, 2, "\t"),
      fc.array(fc.nat(2_000), { maxLength: 12 }),
      (items, metadata, itemsLast, indent, cuts) => {
        const list = itemsLast ? { kind: "L", metadata, items } : { items, metadata, kind: "L" };
        const bytes = Buffer.from(JSON.stringify(list, undefined, indent));
        const found = read(cutAt(bytes, cuts));
        assert.deepEqual(found.items, JSON.parse(JSON.stringify(items)));
        assert.deepEqual(found.envelope, JSON.parse(JSON.stringify({ ...list, items: [] })));
      },
    ),
  );
});

test("ListParser ignores brackets, quotes and keys inside strings", () => {
  const items = [{ a: '}]"\\', b: '"items":[{' }, { items: [{ c: "\u2028" }] }];
  const text = JSON.stringify({ remark: '\\"items":[{"x":1}]', metadata: { items: [1] }, items });
  const bytes = Buffer.from(text);
  for (let at = 0; at <= bytes.length; at += 1) {
    assert.deepEqual(read([bytes.subarray(0, at), bytes.subarray(at)]).items, items);
  }
});

const NO_ITEMS = [
  { title: "an empty list", text: '{"items":[]}' },
  { title: "null", text: '{"items":null}' },
  { title: "no items", text: '{"metadata":{"resourceVersion":"1"}}' },
];
for (const { title, text } of NO_ITEMS) {
  test(`ListParser finds nothing in ${title}`, () => {
    const { items, envelope } = read([Buffer.from(text)]);
    assert.deepEqual(items, []);
    assert.deepEqual(envelope, JSON.parse(text));
  });
}

const REFUSED = [
  { title: "a list that ends within an item", text: '{"items":[{"a":1},{"a"', error: SyntaxError },
  { title: "a list that ends after an item", text: '{"items":[{"a":1}', error: SyntaxError },
  { title: "a list without its last brace", text: '{"items":[{"a":1}]', error: SyntaxError },
  { title: "a list of numbers", text: '{"items":[1,2]}', error: SyntaxError },
  { title: "an item that is not JSON", text: '{"items":[{"a":1,}]}', error: SyntaxError },
  { title: "a page of HTML", text: "<html>{}</html>", error: SyntaxError },
  { title: "an item beyond the limit", text: `{"items":[{"a":"${"x".repeat(100)}"}]}`, error: RangeError },
  { title: "an envelope beyond the limit", text: `{"metadata":"${"x".repeat(200)}"}`, error: RangeError },
];
for (const { title, text, error } of REFUSED) {
  test(`ListParser refuses ${title}`, () => {
    const limits = { maxItemBytes: 100, maxEnvelopeBytes: 200 };
    assert.throws(() => read([Buffer.from(text)], limits), error);
    assert.throws(() => read(cutAt(Buffer.from(text), [1, 10, 15, 20]), limits), error);
  });
}
