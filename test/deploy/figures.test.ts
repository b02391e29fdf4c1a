import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PROJECT } from "../../deploy/release/project.ts";
import { partOf } from "../clients/documents.ts";

/** A number or a range with its unit, such as `3.4 to 5.1 s` or `p50 25 ms`. */
const FIGURE = /(?:p\d\d |about )?\d[\d.,]*(?: to \d[\d.,]*)? (?:[mµ]?s|minutes|[KMG]i?B|times)\b/g;
/** Such a time is advice, and not a measurement. */
const PLANNED = /plan with [^|]*/g;

test("bench/README.md has each measured figure of the README", () => {
  const section = partOf(readFileSync(`${PROJECT}README.md`, "utf8"), "## Figures");
  const claimed = new Set(section.replaceAll(PLANNED, "").match(FIGURE));
  const measured = new Set(readFileSync(`${PROJECT}bench/README.md`, "utf8").match(FIGURE));
  assert.ok(claimed.size >= 3);
  assert.deepEqual([...claimed.difference(measured)], []);
});
