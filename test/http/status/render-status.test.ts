import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { renderStatus } from "../../../src/http/status/render-status.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import { facts } from "../facts.ts";
import { largeClusterset } from "../page/large-clusterset.ts";

test("renderStatus returns the same text as JSON.stringify, with and without imports", async () => {
  for (const each of [facts(), largeClusterset(100)])
    assert.equal(
      await text(renderStatus(each, "application/json")),
      `${JSON.stringify(buildStatus(each), undefined, 2)}\n`,
    );
});

test("renderStatus lets the event loop run between two imports if a slice is used up", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const events: string[] = [];
  const large = largeClusterset(2);
  const objectsOf: typeof large.objectsOf = (service) => {
    nowMs += 1_000;
    events.push("import");
    setImmediate(() => events.push("other work"));
    return large.objectsOf(service);
  };
  await text(renderStatus({ ...large, objectsOf }, "text/plain"));
  assert.deepEqual(events.slice(0, 3), ["import", "other work", "import"]);
});
