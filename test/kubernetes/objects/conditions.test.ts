import assert from "node:assert/strict";
import { test } from "node:test";
import {
  hasConditions,
  nextConditions,
  timestamp,
  withForeignConditions,
} from "../../../src/kubernetes/objects/conditions.ts";
import type { Condition } from "../../../src/kubernetes/objects/types.ts";

const READY: Condition = {
  type: "Ready",
  status: "True",
  reason: "Ready",
  message: "",
  lastTransitionTime: "2026-01-01T00:00:00Z",
  observedGeneration: 1,
};
const WANTED = { type: "Ready", status: "True", reason: "Ready", message: "" } as const;
const NOW_MS = Date.UTC(2026, 5, 1);

test("nextConditions changes lastTransitionTime only with the status", () => {
  const [same] = nextConditions([{ ...WANTED, reason: "Other" }], [READY], 2, NOW_MS);
  assert.deepEqual(same, { ...READY, reason: "Other", observedGeneration: 2 });
  const [other] = nextConditions([{ ...WANTED, status: "False" }], [READY], 2, NOW_MS);
  assert.equal(other?.lastTransitionTime, "2026-06-01T00:00:00Z");
  const [first] = nextConditions([WANTED], [], 0, NOW_MS);
  assert.deepEqual(first, { ...WANTED, lastTransitionTime: "2026-06-01T00:00:00Z" });
});

test("nextConditions truncates what is too long for the schema", () => {
  const [long] = nextConditions(
    [{ ...WANTED, reason: "R".repeat(2_000), message: "m".repeat(40_000) }],
    [],
    1,
    NOW_MS,
  );
  assert.deepEqual([long?.reason.length, long?.message.length], [1_024, 32_768]);
});

test("withForeignConditions keeps conditions of other types", () => {
  const foreign: Condition = { ...READY, type: "Audited" };
  const next = { ...READY, reason: "Other" };
  assert.deepEqual(withForeignConditions([next], [foreign, READY]), [foreign, next]);
});

test("hasConditions detects every difference but the order", () => {
  const other: Condition = { ...READY, type: "Valid" };
  assert.ok(hasConditions([other, READY], [READY, other]));
  assert.ok(!hasConditions([other], [READY]));
  for (const change of [
    { status: "False" },
    { reason: "x" },
    { message: "x" },
    { lastTransitionTime: "2027-01-01T00:00:00Z" },
    { observedGeneration: 3 },
  ] as const) {
    assert.ok(!hasConditions([READY], [{ ...READY, ...change }]), JSON.stringify(change));
  }
});

test("timestamp is RFC 3339 with seconds", () => {
  assert.equal(timestamp(Date.UTC(2026, 1, 3, 4, 5, 6, 789)), "2026-02-03T04:05:06Z");
});

test("nextConditions escapes control characters in a message, and keeps line breaks and letters", () => {
  const [next] = nextConditions([{ ...READY, message: "K\u00f6ln\u001b[2J\u202e\r\nnext" }], [], 1, 0);
  assert.equal(next?.message, "K\u00f6ln\\u001b[2J\\u202e\\u000d\nnext");
});
