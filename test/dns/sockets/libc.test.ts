import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLibc } from "../../../src/dns/sockets/libc.ts";

// Without this test, a change of node:ffi would only remove the backend `ffi` from the other tests.
test("loadLibc finds its system calls through node:ffi", {
  skip: process.platform !== "linux" && "needs Linux",
}, async () => {
  assert.notEqual(await loadLibc(), undefined);
});
