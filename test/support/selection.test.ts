import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { alternativesOf } from "./selection.ts";

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-selection-`);
after(() => folder.remove());
for (const [name, body] of Object.entries({
  good: 'suite("cart", () => { test("adds", () => {}); test.skip("pays", () => {}); }); test("lists", () => {});',
  skipped: 'test.skip("waits", () => {});',
  bad: 'test("breaks", () => { throw new Error("broken"); });',
}))
  writeFileSync(`${folder.path}/${name}.mjs`, `import { suite, test } from "node:test";\n${body}`);

/** @returns the exit status, and the standard error */
function runWith(env: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<string> {
  const options = { cwd: folder.path, env };
  return new Promise((resolve) => {
    execFile(process.execPath, [`${import.meta.dirname}/../run.ts`, ...args], options, (error, _, stderr) =>
      resolve(`${error?.code ?? 0} ${stderr}`.trim()),
    );
  });
}

const run = (...args: readonly string[]) => runWith({}, ...args);

test("run.ts fails for a skipped test under FAIL_ON_SKIP", async () => {
  assert.match(await runWith({ FAIL_ON_SKIP: "1" }, "good.mjs"), /^1 .*tests were skipped:\ncart pays/);
});

test("run.ts has the exit status of the tests if each part of the selection matches", async () => {
  assert.equal(await run("{good,skipped}.mjs", "--test-name-pattern=/^CART adds|^lists$/i"), "0");
  assert.equal(await run("good.mjs", "bad.mjs"), "1");
});

test("run.ts fails for each alternative of a pattern that matches no test, or only a skipped one, or only a file", async () => {
  assert.equal(
    await run("good.mjs", "skipped.mjs", "--test-name-pattern=cart (adds|removes)|pays|skipped"),
    `1 ${["pays", "skipped", "cart (removes)"].map((each) => `No test that has run matches /${each}/`).join("\n")}`,
  );
});

test("run.ts fails if a pattern matches no file, or if all tests are skipped", async () => {
  assert.equal(await run("{good,renamed}.*"), "1 No test file matches renamed.*");
  assert.match(await run("skipped.mjs"), /^1 No test has run/);
});

test("alternativesOf splits at each bar, except an escaped one or one in a character class", () => {
  assert.deepEqual(alternativesOf("a|b(?:c|d(e|f))"), ["a", "b(?:c)", "b(?:d(e))", "b(?:d(f))"]);
  assert.deepEqual(alternativesOf(String.raw`a\|[|(\]]\(|b$`), [String.raw`a\|[|(\]]\(`, "b$"]);
});
