/** Work that changes no object, and so shows only as CPU time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { importing } from "./importing.ts";

const AT_REST_MS = 60_000;

test("a changed endpoint is reconciled once, and not again for the event of its own write", async () => {
  await using world = await importing();
  await world.settle(AT_REST_MS);
  const countRuns = () => world.controllers.imports.queue.stats.runs;
  const before = countRuns();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1"), makeEndpoint("10.2.0.3")]));
  await world.settle();
  assert.equal(countRuns() - before, 1);
});
