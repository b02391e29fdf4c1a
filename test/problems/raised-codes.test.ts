import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { PROBLEMS } from "../../src/model/problems.ts";

const TABLES = ["src/model/problems.ts", "src/problems/problem-help.ts", "src/problems/causes.ts"];

test("each problem code occurs in the source, outside the tables that describe it", () => {
  const sources = globSync("src/**/*.ts", { exclude: TABLES }).map((file) => readFileSync(file, "utf8"));
  const names = new Set(sources.join().match(/(?<=")[A-Z]\w+(?=")/g));
  assert.deepEqual(
    Object.keys(PROBLEMS).filter((code) => !names.has(code)),
    [],
  );
});
