import assert from "node:assert/strict";
import { test } from "node:test";
import { EndpointMoves } from "../../../src/kubernetes/endpoint-slice/endpoint-moves.ts";
import { PortHandover } from "../../../src/kubernetes/endpoint-slice/port-handover.ts";
import { inWriteOrder, isDemoting } from "../../../src/kubernetes/endpoint-slice/write-order.ts";
import { planOf, sliceOf } from "./slices.ts";

test("inWriteOrder puts ready slices before reserves, new ones first, and those that give something away last", () => {
  const plans = [
    "idle p idle1",
    "reserve p reserve2 idle3",
    "port p ready4",
    "pod p ready5",
    "same p ready7 idle8",
    "new q ready6",
  ].map((text) => planOf(text));
  const observed = ["port pq ready4", "pod p ready5 ready6", "same p ready7"].map((text) => sliceOf(text));
  const parts = { handover: new PortHandover(plans, observed), moves: new EndpointMoves(plans, observed) };
  const sorted = inWriteOrder(plans, ({ name }) => observed.find(({ meta }) => meta.name === name), parts);
  assert.deepEqual(
    sorted.map(({ name }) => name),
    ["new", "same", "port", "pod", "reserve", "idle"],
  );
});

test("isDemoting ignores an endpoint that its origin reports as not ready", () => {
  assert.equal(isDemoting(planOf("a p ready1 down2")), false);
  assert.equal(isDemoting(planOf("a p ready1 reserve2")), true);
});
