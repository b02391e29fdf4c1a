import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { GC_FLAGS } from "../../src/demo/daemon-process.ts";

test("collectIncrementally shrinks the heap, and never marks it in a single pause", async ({ signal }) => {
  // V8 must not begin a collection by itself, which would hide a missing one.
  const args = [...GC_FLAGS, "--no-memory-reducer", `${import.meta.dirname}/collect-garbage.ts`];
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal });
  assert.match(stdout, /^((incremental )+major\s)+$/);
});
