import assert from "node:assert/strict";
import { test } from "node:test";
import { claimFolder } from "../../src/demo/folder-lock.ts";

test("claimFolder refuses a folder while another demo uses it", async () => {
  const folder = `/tmp/causeway-claim-${process.pid}`;
  const first = await claimFolder(folder);
  await assert.rejects(claimFolder(folder), {
    code: "CONFIG_INVALID",
    message: new RegExp(`Another demo uses ${folder}`),
  });
  const other = await claimFolder(`${folder}-2`);
  await first[Symbol.asyncDispose]();
  const again = await claimFolder(folder);
  for (const claim of [again, other]) await claim[Symbol.asyncDispose]();
});
