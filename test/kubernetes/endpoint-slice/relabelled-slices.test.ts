import assert from "node:assert/strict";
import { test } from "node:test";
import { RelabelledSlices } from "../../../src/kubernetes/endpoint-slice/relabelled-slices.ts";
import type { EndpointSliceObject } from "../../../src/kubernetes/objects/types.ts";
import { sliceNamePrefix } from "../../../src/resolve/outputs/object-names.ts";
import { CART, makeState, NORTH, resolve, WEST } from "../../resolve/builders.ts";
import { IGNORED, planOf, sliceOf } from "./slices.ts";

const imported = resolve([makeState(NORTH), makeState(WEST)]);
const PREFIX = sliceNamePrefix(CART, WEST, "IPv4");
const [FIRST, OLD] = [`${PREFIX}0`, `${PREFIX}3`];

test("RelabelledSlices plans an empty slice under each former name once that is free, until it is written", () => {
  const slices = new RelabelledSlices();
  const names = (observed: readonly EndpointSliceObject[], ...planned: readonly string[]) =>
    slices
      .addEmptySlices(
        imported,
        planned.map((name) => planOf(name)),
        observed,
      )
      .map(({ name }) => name);
  assert.deepEqual(names([sliceOf(OLD, IGNORED)]), [FIRST]);
  assert.deepEqual(names([], FIRST), [FIRST, OLD]);
  assert.deepEqual(names([sliceOf(FIRST)]), [OLD]);
  assert.deepEqual(names([]), [OLD]);
  slices.forget(CART);
  assert.deepEqual(names([]), []);
});

test("RelabelledSlices plans nothing for slices that have never lost their Service", () => {
  const slices = new RelabelledSlices();
  assert.deepEqual(slices.addEmptySlices({ ...imported, type: "Headless" }, [], [sliceOf(OLD, IGNORED)]), []);
  for (const slice of [sliceOf(OLD), sliceOf(OLD, { labels: {} }), sliceOf(`${PREFIX}i3`, IGNORED)])
    assert.deepEqual(slices.addEmptySlices(imported, [], [slice]), []);
});
