import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { quickFiles } from "./suites.ts";

test("npm test has tests for every folder of src", () => {
  const tested = new Set(quickFiles().map((file) => file.split("/")[1]));
  const folders = readdirSync("src", { withFileTypes: true }).filter((entry) => entry.isDirectory());
  assert.deepEqual(
    folders.map(({ name }) => name).filter((name) => !tested.has(name)),
    [],
  );
});
