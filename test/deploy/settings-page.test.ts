import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { renderSettings, SETTINGS_PAGE } from "./settings-page.ts";

test("deploy/manual/reference/settings.md describes the current settings", () => {
  assert.equal(readFileSync(SETTINGS_PAGE, "utf8"), renderSettings(), "run npm run generate:settings");
});
