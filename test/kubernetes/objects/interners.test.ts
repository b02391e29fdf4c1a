import assert from "node:assert/strict";
import { test } from "node:test";
import { createJsonInterner } from "../../../src/kubernetes/objects/interners.ts";
import * as fc from "../../support/fast-check.ts";

test("createJsonInterner changes no value", async () => {
  const intern = createJsonInterner(10);
  const json = fc.object().map((value): object => JSON.parse(JSON.stringify(value)));
  await fc.assert(fc.property(json, (value) => assert.deepEqual(intern(value), value)));
});

test("createJsonInterner shares equal parts, also within parts that differ", () => {
  const intern = createJsonInterner();
  const make = (name: string) => ({
    name,
    spec: { ip: name, notes: "x".repeat(300), ports: [{ port: 80 }] },
  });
  const [one, other] = [intern(make("a")), intern(make("b"))];
  assert.deepEqual(other, make("b"));
  assert.equal(one.spec.ports, other.spec.ports);
});

test("createJsonInterner distinguishes a string from other values with the same text", () => {
  const intern = createJsonInterner();
  const value = { list: [1], text: "[1]", number: 1, digits: "1" };
  assert.deepEqual(intern({ ...value }), value);
});
