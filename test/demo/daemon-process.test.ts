import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { GC_FLAGS, NODE_ENVIRONMENT, NODE_FLAGS } from "../../src/demo/daemon-process.ts";

test("DaemonProcess starts Node with the same flags as the command causeway daemon", () => {
  const script = readFileSync(new URL("../../src/cli/causeway", import.meta.url), "utf8");
  for (const [name, value] of Object.entries(NODE_ENVIRONMENT))
    assert.ok(script.includes(`export ${name}=${value}\n`));
  assert.ok(script.includes(` ${GC_FLAGS.join(" ")} "$@"`));
  assert.ok(script.includes(`set -- ${NODE_FLAGS.slice(GC_FLAGS.length).join(" ")} "$@"`));
  for (const main of ["main", "demo/main"]) assert.ok(script.includes(`run_with_small_heap "$code/${main}.`));
});
