import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { OLDEST_SUPPORTED } from "../../src/model/supported-versions.ts";
import { fields } from "../../src/text/json.ts";
import { LAST_RELEASE, RELEASES } from "./released.ts";
import { whyNoRelease } from "./source.ts";

test("OLDEST_SUPPORTED is the version of the last release", { skip: whyNoRelease() }, () => {
  const manifest = execFileSync("git", ["show", `${LAST_RELEASE}:package.json`], { encoding: "utf8" });
  assert.equal(OLDEST_SUPPORTED, fields(JSON.parse(manifest)).version);
});

test("RELEASES lists each folder with recorded data", () => {
  const folders = readdirSync(import.meta.dirname, { withFileTypes: true }).filter((each) =>
    each.isDirectory(),
  );
  assert.deepEqual(new Set(folders.map(({ name }) => name)), new Set(RELEASES));
});
