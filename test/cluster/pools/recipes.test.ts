import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { blocksOf } from "../../clients/documents.ts";
import { readManual } from "../../clients/install/manual.ts";

const SUFFIXES = { go: "go", ts: "ts", python: "py", java: "java" };

const withoutIndentation = (text: string): string => text.replaceAll(/^\s+/gm, "");

for (const [language, suffix] of Object.entries(SUFFIXES)) {
  test(`the programs in the tests of pools contain each ${language} block of client-recipes.md`, () => {
    const files = globSync(`${import.meta.dirname}/programs/**/*.${suffix}`);
    const sources = withoutIndentation(files.map((file) => readFileSync(file, "utf8")).join(""));
    const parts = blocksOf(readManual("topics/client-recipes"), language).flatMap((block) =>
      block.split("\n\n"),
    );
    assert.ok(parts.length > 0);
    for (const part of parts)
      assert.ok(sources.includes(withoutIndentation(part)), `no program has:\n${part}`);
  });
}
