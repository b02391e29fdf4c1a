import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type * as sources from "../../http/sources.ts";
import { LAST_RELEASE } from "../../released/released.ts";
import { extractRelease, importReleased, whyNoRelease } from "../../released/source.ts";
import {
  CLUSTERSET_COMMANDS,
  countBytes,
  NARROW_COMMANDS,
  openClusterset,
  runCounting,
} from "./status-bytes.ts";

for (const command of NARROW_COMMANDS)
  test(`${command} reads no more from the daemon if there are more services`, async () => {
    const [few, many] = [await runCounting(command, 10), await runCounting(command, 100)];
    assert.deepEqual([few.code, many.code], [0, 0], many.stdout);
    assert.ok(many.readBytes < 1.1 * few.readBytes, `${few.readBytes} and ${many.readBytes} bytes`);
  });

test("in an outage, commands about all services read no more if there are more healthy ones", async (t) => {
  const bytes = new Map<string, number>();
  for (const count of [10, 100])
    await t.test(`${count} services`, async (inner) => {
      await openClusterset(inner, count, 2);
      for (const command of CLUSTERSET_COMMANDS) {
        const { code, stdout, readBytes } = await countBytes(command);
        assert.ok(code < 3, stdout);
        const fewBytes = bytes.getOrInsert(command, readBytes);
        assert.ok(readBytes < 1.1 * fewBytes, `${command}: ${fewBytes} and ${readBytes} bytes`);
      }
    });
});

test("the commands about one service print the same with the listener of the last release", {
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
