import assert from "node:assert/strict";
import { test } from "node:test";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { SLICES, World } from "../world.ts";

test("a foreign object with a name like those of Causeway causes no scan of all imports", async (context) => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle();
  const scans = context.mock.method(world.table, "values");
  world.api.put("services", { metadata: { namespace: "shop", name: "derived-x" }, spec: {} });
  world.api.put(SLICES, { metadata: { namespace: "shop", name: "causeway-x" }, addressType: "IPv4" });
  await world.settle();
  assert.equal(scans.mock.callCount(), 0);
});
