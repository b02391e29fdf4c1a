import assert from "node:assert/strict";
import { test } from "node:test";
import { endOfErrorEvent, endOfResponse } from "../../../src/kubernetes/informer/watch-expiry-and-errors.ts";

const tooLarge = { details: { causes: [{ reason: "ResourceVersionTooLarge" }] } };

const RESPONSES = [
  { status: 410, body: {}, reason: "expired", relist: true },
  { status: 504, body: tooLarge, reason: "expired", relist: true },
  { status: 404, body: {}, reason: "absent", relist: true },
  { status: 429, body: {}, reason: "throttled", relist: false },
  { status: 401, body: {}, reason: "unauthorized", relist: false },
  { status: 403, body: "<html>", reason: "forbidden", relist: false },
  { status: 500, body: null, reason: "refused", relist: false },
  { status: 504, body: {}, reason: "refused", relist: false },
];
for (const { status, body, reason, relist } of RESPONSES) {
  test(`endOfResponse: ${status} with ${JSON.stringify(body)} is ${reason}`, () => {
    const end = endOfResponse({ status, body });
    assert.equal(end.reason, reason);
    assert.equal(end.relist, relist);
    assert.match(end.problem ?? "", new RegExp(`HTTP ${status}`));
  });
}

test("endOfResponse carries the server's Retry-After", () => {
  assert.equal(endOfResponse({ status: 429, body: {}, retryAfterMs: 3_000 }).retryAfterMs, 3_000);
});

const EVENTS = [
  { object: { code: 410, message: "too old" }, reason: "expired", relist: true },
  { object: { code: 500, ...tooLarge }, reason: "expired", relist: true },
  {
    object: { code: 429, details: { retryAfterSeconds: 2 } },
    reason: "throttled",
    relist: false,
    retryAfterMs: 2_000,
  },
  {
    object: { code: 429, details: { retryAfterSeconds: 1e9 } },
    reason: "throttled",
    relist: false,
    retryAfterMs: 300_000,
  },
  { object: { code: 429, details: { retryAfterSeconds: -1 } }, reason: "throttled", relist: false },
  { object: { code: 500 }, reason: "refused", relist: true },
  { object: null, reason: "refused", relist: true },
];
for (const { object, reason, relist, retryAfterMs } of EVENTS) {
  test(`endOfErrorEvent: ${JSON.stringify(object)} is ${reason}`, () => {
    const end = endOfErrorEvent(object);
    assert.equal(end.reason, reason);
    assert.equal(end.relist, relist);
    assert.equal(end.retryAfterMs, retryAfterMs);
  });
}
