import assert from "node:assert/strict";
import { test } from "node:test";
import { readSeconds } from "../../src/cli/options.ts";
import { durationText } from "../../src/runtime/format-time.ts";

const DURATIONS = {
  "0s": 0,
  "119s": 119,
  "2m": 120,
  "3m5s": 185,
  "90m": 5_400,
  "5h3m": 18_180,
  "2d1h": 176_400,
};

test("commands and the page format durations alike, and flags accept that format", async () => {
  const page: { readonly durationText: typeof durationText } = await import(
    import.meta.resolve("../../src/http/page/browser/elements.js")
  );
  for (const format of [durationText, page.durationText]) {
    for (const [text, seconds] of Object.entries(DURATIONS)) {
      assert.equal(format(seconds * 1_000), text);
      assert.equal(readSeconds(text), seconds);
    }
    assert.deepEqual([-5_000, 659_000, 89.9 * 86_400_000, Number.NaN].map(format), ["0s", "10m", "89d", "-"]);
  }
});
