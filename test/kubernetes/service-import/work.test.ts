/** Work that changes no object, and so shows only as CPU time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { status } from "../memory-api.ts";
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

test("a failed write of a Service is not repeated after the Lease has lapsed, and is made after its return", async () => {
  await using world = await importing((api) => {
    api.fault = ({ resource, verb }) =>
      resource === "services" && verb === "create" ? status(500, "InternalError", "webhook down") : undefined;
  });
  const countRuns = () => world.kubernetes.reports.status().queues.reduce((sum, { runs }) => sum + runs, 0);
  world.isLeader = false;
  await world.settle(AT_REST_MS);
  const before = countRuns();
  await world.settle(AT_REST_MS);
  assert.equal(countRuns(), before);
  world.api.fault = () => undefined;
  world.isLeader = true;
  world.controllers.leaderChanged();
  await world.settle();
  assert.ok(world.derived);
});
