import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { REFERENCE_FOLDER, REFERENCE_PAGES } from "./reference-pages.ts";

const PROJECT = new URL("../../", import.meta.url);

for (const [name, render] of Object.entries(REFERENCE_PAGES))
  test(`deploy/manual/reference/${name} is current: npm run generate:reference`, () => {
    assert.equal(readFileSync(new URL(name, REFERENCE_FOLDER), "utf8"), render());
  });

/** Keys of labels and annotations in quotes. API versions and names of schemas have a similar form, but end in a version. */
function ownKeysIn(text: string): readonly string[] {
  return text.match(/(?<=["'`])(?:\w+\.)?causeway\.dev\/[a-z-]+(?=["'`=])/g) ?? [];
}

test("annotations.md and STATE.md have a row for exactly the labels and annotations of the source and the manifests", () => {
  const files = globSync(["src/**/*.ts", "deploy/**/*.{yaml,tpl}"], { cwd: PROJECT });
  const used = files.flatMap((file) => ownKeysIn(readFileSync(new URL(file, PROJECT), "utf8")));
  const pages = [new URL("annotations.md", REFERENCE_FOLDER), new URL("src/STATE.md", PROJECT)];
  const firstCells = pages.flatMap((page) => readFileSync(page, "utf8").match(/^\|[^|]+/gm) ?? []);
  assert.deepEqual(new Set(firstCells.flatMap(ownKeysIn)), new Set(used));
});
