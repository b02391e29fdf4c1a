import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

for (const format of ["json", "pretty"])
  test(`createLogger escapes characters that control a terminal in the format ${format}`, () => {
    const program = `
      import { createLogger } from "${import.meta.resolve("../../../src/daemon/logging/log.ts")}";
      (await createLogger({ level: "info", format: "${format}" })).info({ value: "é\\u009b\\u202e" }, "read");`;
    const line = execFileSync(process.execPath, ["--input-type=module", "--eval", program], {
      encoding: "utf8",
    });
    assert.match(line, /é\\+u009b\\+u202e/);
  });
