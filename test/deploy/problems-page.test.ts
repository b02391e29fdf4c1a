import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PROBLEMS_PAGE, problemsPage } from "./problems-page.ts";

test("deploy/manual/reference/problems.md lists the current problem codes: npm run generate:problems", () => {
  assert.equal(readFileSync(PROBLEMS_PAGE, "utf8"), problemsPage());
});
