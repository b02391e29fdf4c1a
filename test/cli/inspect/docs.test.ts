import assert from "node:assert/strict";
import { test } from "node:test";
import { causeway } from "../../support/run-command.ts";

test("docs prints a page by its path, its name, an alert or a problem code", async () => {
  for (const [page, title] of [
    ["deploy/manual/troubleshooting.md", "Troubleshooting"],
    ["troubleshooting", "Troubleshooting"],
    ["CausewayIsolated", "CausewayIsolated"],
    ["NothingReady", "CausewayServiceHasNobody"],
  ] as const) {
    const { code, stdout } = await causeway("docs", page);
    assert.deepEqual([code, stdout.split("\n")[0]], [0, `# ${title}`]);
  }
});

test("docs prints no file outside the manual", async () => {
  const { code, stdout } = await causeway("docs", "deploy/../package.json");
  assert.deepEqual([code, stdout], [2, ""]);
});
