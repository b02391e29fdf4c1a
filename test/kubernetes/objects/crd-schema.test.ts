import assert from "node:assert/strict";
import { test } from "node:test";
import { prune } from "../../../src/embedded-kubernetes/api/schema/prune.ts";
import { pruneFields, readCrdSchema } from "../../../src/kubernetes/objects/crd-schema.ts";
import type { JsonObject } from "../../../src/text/json.ts";

const text = { type: "string" };
const SCHEMA = {
  type: "object",
  properties: {
    ips: { type: "array", maxItems: 1, items: text },
    labels: { type: "object", additionalProperties: text },
    open: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
    empty: { type: "object" },
    conditions: { type: "array", items: { type: "object", properties: { type: text } } },
  },
};
const OBJECT: JsonObject = {
  ips: ["10.0.0.1"],
  labels: { a: "b" },
  open: { a: { b: 1 } },
  empty: { a: 1 },
  conditions: [{ type: "Ready", observedGeneration: 1 }],
  later: true,
};

test("pruneFields removes the same fields as the API server", () => {
  assert.deepEqual(pruneFields(OBJECT, readCrdSchema(SCHEMA)), prune(OBJECT, SCHEMA).value);
});

test("pruneFields truncates a list to maxItems (one IP in mcs-api v0.1.0)", () => {
  assert.deepEqual(pruneFields({ ips: ["10.0.0.1", "fd00::1"] }, readCrdSchema(SCHEMA)), {
    ips: ["10.0.0.1"],
  });
});

test("pruneFields changes nothing without a schema", () => {
  assert.equal(pruneFields(OBJECT, undefined), OBJECT);
});
