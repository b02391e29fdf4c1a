import assert from "node:assert/strict";
import { test } from "node:test";
import { PROBLEM_HELP } from "../../../src/problems/problem-help.ts";
import { listDocuments } from "../../../src/runtime/documents.ts";
import { causeway } from "../../support/run-command.ts";

test("docs prints a page by its path, its name or an alert", async () => {
  for (const [page, title] of [
    ["deploy/manual/troubleshooting.md", "Troubleshooting"],
    ["troubleshooting", "Troubleshooting"],
    ["CausewayIsolated", "CausewayIsolated"],
  ] as const) {
    const { code, stdout } = await causeway("docs", page);
    assert.deepEqual([code, stdout.split("\n")[0]], [0, `# ${title}`]);
  }
});

test("docs prints no file outside the manual", async () => {
  const { code, stdout } = await causeway("docs", "deploy/../package.json");
  assert.deepEqual([code, stdout], [2, ""]);
});

test("docs begins with the meaning and next step of a code, and adds its runbook if it has one", async () => {
  assert.match(
    (await causeway("docs", "Equivocation")).stdout,
    /^Equivocation \(warning\): .*two different states.*\nNext: .*stolen.*\n$/,
  );
  assert.match(
    (await causeway("docs", "NothingReady")).stdout,
    /^NothingReady \(critical\): .+\nNext: .+\n\n# CausewayServiceHasNobody\n/,
  );
});

test("each page that a next step names exists once", async () => {
  const paths = await listDocuments();
  for (const [, name = ""] of Object.values(PROBLEM_HELP)
    .map(([, advice]) => advice)
    .join()
    .matchAll(/causeway docs ([\w-]+)/g))
    assert.equal(paths.filter((path) => path.endsWith(`/${name}.md`)).length, 1, name);
});
