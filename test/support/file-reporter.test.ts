import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";

test("the file reporter prints a failure while an earlier process still runs, and Node's summary at the end", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-reporter-`);
  const write = (name: string, tests: string) =>
    writeFileSync(
      `${folder.path}/${name}.cjs`,
      `const { suite, test } = require("node:test"); suite("${name}", () => { ${tests} });`,
    );
  write(
    "a",
    'test("waits", (t) => t.waitFor(() => require("node:fs").statSync("go"), { timeout: 100000 }));',
  );
  write("b", 'test("breaks", () => { throw new Error("the cause"); }); test("rests", { skip: "a reason" });');
  const flags = [
    "--test",
    "--test-concurrency=2",
    `--test-reporter=${import.meta.resolve("./file-reporter.ts")}`,
  ];
  using runner = spawn(process.execPath, [...flags, "a.cjs", "b.cjs"], { cwd: folder.path, env: {} });
  let text = "";
  for await (const chunk of runner.stdout.setEncoding("utf8")) {
    text += String(chunk);
    if (text.includes("✖ b (")) writeFileSync(`${folder.path}/go`, "");
  }
  assert.match(
    text,
    /^✖ breaks\n +Error: the cause.*- rests # skipped: a reason\n✖ b .*✔ a .*ℹ pass 1\nℹ fail 1\n/s,
  );
});
