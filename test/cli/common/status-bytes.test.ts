import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type * as sources from "../../http/sources.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, importReleased, whyNoRelease } from "../../released/source.ts";
import { NARROW_COMMANDS, runCounting } from "./status-bytes.ts";

for (const command of NARROW_COMMANDS)
  test(`${command} reads no more from the daemon if there are more services`, async () => {
    const [few, many] = [await runCounting(command, 10), await runCounting(command, 100)];
    assert.deepEqual([few.code, many.code], [0, 0], many.stdout);
    assert.ok(many.readBytes < 1.1 * few.readBytes, `${few.readBytes} and ${many.readBytes} bytes`);
  });

test("these commands print the same with the listener of the last release", {
  skip: whyNoRelease(),
}, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-release-`);
  extractRelease(folder.path, LAST_RELEASE, ["test"]);
  const { serveSources } = await importReleased<typeof sources>(folder.path, "../test/http/sources.ts");
  for (const command of NARROW_COMMANDS) {
    const [today, released] = [await runCounting(command, 10), await runCounting(command, 10, serveSources)];
    assert.deepEqual([released.code, released.stdout], [today.code, today.stdout], command);
  }
});
