import assert from "node:assert/strict";
import { test } from "node:test";
import { FinalWrites } from "../../../src/kubernetes/endpoint-slice/final-writes.ts";
import { ImportSlices } from "../../../src/kubernetes/service-import/import-slices.ts";
import { fields, text } from "../../../src/text/json.ts";
import { makeEndpoint, makeState, WEST } from "../../resolve/builders.ts";
import { addressesOf, SLICES, World } from "../world.ts";
import { IGNORED, objectOf, planOf, sliceOf } from "./slices.ts";

test("a replaced pod costs one reconcile, and an edit right after it is still undone", async (t) => {
  await using world = await World.begun();
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.1")]));
  await world.settle();
  const runs = t.mock.method(ImportSlices.prototype, "reconcile");
  world.setExport(makeState(WEST, {}, [makeEndpoint("10.2.0.2")]));
  await world.settle();
  assert.equal(runs.mock.callCount(), 1);

  const name = text(fields(world.slices()[0]!.metadata).name);
  world.api.edit(SLICES, `shop/${name}`, (slice) => ({ ...slice, endpoints: [] }));
  await world.settle();
  assert.deepEqual(addressesOf(world.slices()), ["10.2.0.2"]);
});

test("FinalWrites.confirm accepts only the first event, and only if it shows exactly what was sent", () => {
  const writes = new FinalWrites();
  const [before, text] = [sliceOf("a p ready1"), "a p ready2"];
  const send = () => writes.add(before, objectOf(planOf(text)));
  const edits = [{ deletionTimestamp: "now" }, { annotations: { a: "" } }, { ownerReferences: [] }];
  for (const next of [before, sliceOf(text, IGNORED), ...edits.map((edit) => sliceOf(text, {}, edit))]) {
    send();
    assert.equal(writes.confirm(next, before), false);
  }
  const confirm = () => writes.confirm(sliceOf(text), before);
  send();
  assert.deepEqual([confirm(), confirm()], [true, false]);
  send();
  writes.forget([before]);
  assert.equal(confirm(), false);
});
