import assert from "node:assert/strict";
import { test } from "node:test";
import { EndpointMoves, MovedSlices, Pauses } from "../../../src/kubernetes/endpoint-slice/endpoint-moves.ts";
import { MOVED_ANNOTATION } from "../../../src/model/well-known-labels.ts";
import { CART, NORTH } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { IGNORED, objectOf, planOf, portsOf, sliceOf, textOf } from "./slices.ts";

const PQ = { originPorts: portsOf("pq") };

for (const [what, written, planned, target, expected] of [
  ["keeps it until it has arrived", "a p ready1 ready2 ready3", "a p ready1 idle2", {}, "a p ready1 ready2"],
  ["gives it its new conditions", "a p reserve2", "a p", {}, "a p ready2"],
  ["keeps it ready for its other ports", "a pq ready2", "a pq", PQ, "a pq ready2"],
  ["does not make it ready for other ports", "a pq reserve2", "a pq", PQ, "a pq reserve2"],
  ["drops it if that helps no port", "a q ready2", "a q", PQ, "a q"],
  ["drops it if another cluster gets it", "a p ready2", "a p", { cluster: NORTH }, "a p"],
  ["drops it if kube-proxy ignores the new slice", "a p ready2", "a p", IGNORED, "a p"],
  [
    "drops it if others need a port that it has lost",
    "a pq ready2",
    "a pq ready1 idle3",
    {},
    "a pq ready1 idle3",
  ],
  ["gives up a port that it has lost", "a pq ready2", "a pq idle1", {}, "a p idle1 ready2"],
] as const)
  test(`EndpointMoves.withUnmovedEndpoints, for a moving endpoint, ${what}`, () => {
    const [from, to] = [planOf(planned), planOf("b p ready2", target)];
    const moves = new EndpointMoves([from, to], [sliceOf(written)]);
    assert.equal(textOf(objectOf(moves.withUnmovedEndpoints(from))), expected);
    moves.written(to);
    assert.equal(moves.withUnmovedEndpoints(from), from);
  });

test("EndpointMoves.withUnmovedEndpoints waits until an endpoint has its planned use, and prefers the ready one", () => {
  const kept = (written: string, ...targets: readonly string[]) => {
    const plans = ["a pq", ...targets].map((text) => planOf(text));
    return new EndpointMoves(plans, [sliceOf("a pq ready1"), sliceOf(written)]).withUnmovedEndpoints(
      plans[0]!,
    );
  };
  assert.deepEqual(kept("b pq reserve1", "b pq ready1"), planOf("a pq ready1"));
  assert.deepEqual(kept("b pq reserve1", "b pq reserve1", "c pq idle1"), planOf("a pq"));
  assert.deepEqual(kept("b", "b pq reserve1"), planOf("a pq reserve1"));
  assert.deepEqual(kept("b", "b pq reserve1", "c pq ready1", "d pq reserve1"), planOf("a pq ready1"));
  assert.deepEqual(kept("b", "b p reserve1", "c q ready1"), planOf("a q ready1"));
});

test("EndpointMoves counts only endpoints in use, in slices that kube-proxy reads", () => {
  const plans = [planOf("a p ready1 ready2 idle3"), planOf("i p ready2", IGNORED)];
  const observed = [
    sliceOf("a p ready1"),
    sliceOf("b p ready2"),
    sliceOf("c p ready3"),
    sliceOf("d p ready1", IGNORED),
  ];
  const moves = new EndpointMoves(plans, observed);
  assert.deepEqual(
    ["a", "b", "c", "d"].filter((name) => moves.isLosing(name)),
    ["b"],
  );
  assert.deepEqual(
    [...plans, planOf("e p ready1")].map((plan) => moves.countLeaving(plan)),
    [1, 0, 0],
  );
});

test("MovedSlices announces the higher of the remembered count and the present one", () => {
  const moved = new MovedSlices(new Pauses(new VirtualClock(), { add: () => {} }));
  const plans = [planOf("b p ready1 ready2")];
  const moves = new EndpointMoves(plans, [sliceOf("a p ready1 ready2")]);
  const announced = ["leaving-1", "leaving-3"].map((remembered) => {
    moved.setUnannounced(CART, new Map([["b", remembered]]));
    return moved.plan(CART, plans, [], moves).get("b");
  });
  assert.deepEqual(announced, ["leaving-2", "leaving-3"]);
});

test("MovedSlices removes the annotation a second after the last move, and remembers an announcement that failed", async () => {
  const clock = new VirtualClock(5_000);
  const requeued: unknown[] = [];
  const moved = new MovedSlices(
    new Pauses(clock, { add: (_, options) => void requeued.push(options?.afterMs) }),
  );
  const annotated = sliceOf("a", {}, { annotations: { [MOVED_ANNOTATION]: "left" } });
  const after = async (ms: number, slice = annotated) => {
    await clock.advance(ms);
    return [...moved.plan(CART, [planOf("a"), planOf("b")], [slice], new EndpointMoves([], []))].join(" ");
  };
  assert.deepEqual(
    [await after(0, sliceOf("a")), await after(500), await after(999), await after(1)],
    ["", "a,left", "a,left", ""],
  );
  assert.deepEqual(requeued, [1_000, 1]);
  moved.setUnannounced(CART, new Map([["b", "leaving-1"]]));
  assert.equal(await after(0), "a,left b,leaving-1");
  moved.setUnannounced(CART, new Map());
  assert.equal(await after(0), "a,left");
  moved.setUnannounced(CART, new Map([["b", "leaving-1"]]));
  moved.forget(CART);
  assert.equal(await after(1_000), "a,left");
});
