import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import { test } from "node:test";

const ROOT = resolve(import.meta.dirname, "../../../..");

/** The files, and all files of this repository that they import, directly or not, also for types. */
function withImports(files: readonly string[]): readonly string[] {
  const found = new Set(files);
  for (const file of found)
    for (const [, path] of readFileSync(file, "utf8").matchAll(/(?:from |import |import\()"(\.[^"]+)"/g))
      found.add(resolve(dirname(file), path!));
  return Array.from(found, (file) => relative(ROOT, file));
}

const isOfResolver = (file: string) => file.startsWith("src/resolve/");

test("the judge uses no code of the resolver, not even through other files", () => {
  const files = globSync(`${import.meta.dirname}/*.ts`).filter((file) => !file.endsWith(".test.ts"));
  assert.ok(files.length > 0);
  assert.deepEqual(withImports(files).filter(isOfResolver), []);
});

test("the search for imports finds the resolver behind the xDS server", () => {
  assert.ok(withImports([`${ROOT}/src/xds/server.ts`]).some(isOfResolver));
});
