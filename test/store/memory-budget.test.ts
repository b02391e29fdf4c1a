import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import type { BytesPerExport } from "./measure-heap.ts";

async function measure(clusters: number, services: number, endpoints: number): Promise<BytesPerExport> {
  const sizes = [clusters, services, endpoints].map(String);
  const args = ["--expose-gc", `${import.meta.dirname}/measure-heap.ts`, ...sizes];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout) as BytesPerExport;
}

test("a small export needs little heap in the store and the table, and about as much as MemoryBudget estimates", async () => {
  const { measured, estimated } = await measure(10, 1_000, 3);
  // This includes a share of what each service and each log needs, which is smaller in a large clusterset.
  assert.ok(measured < 1_300, `${measured} bytes`);
  assert.ok(
    Math.abs(estimated / measured - 1) < 0.2,
    `${estimated} bytes are estimated, and ${measured} measured`,
  );
});

test("an export with many endpoints needs about as much heap as MemoryBudget estimates", async () => {
  const { measured, estimated } = await measure(2, 100, 500);
  assert.ok(
    Math.abs(estimated / measured - 1) < 0.2,
    `${estimated} bytes are estimated, and ${measured} measured`,
  );
});
