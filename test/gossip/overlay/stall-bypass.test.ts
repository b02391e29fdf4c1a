import assert from "node:assert/strict";
import { test } from "node:test";
import type { BinaryText } from "../../../src/wire/binary.ts";
import { connectWestAndNorth } from "../scenarios.ts";
import { EAST, NORTH, WEST } from "../test-core.ts";

test("StallBypass sends a new head through another peer if a peer does not acknowledge it", () => {
  const { east, west, north } = connectWestAndNorth();
  const own = { origin: EAST, scope: "" };
  const acknowledge = (): void => {
    const { head } = east.store.logOf(EAST)!;
    const rootPrefix = head.head.root.slice(0, 8) as BinaryText;
    north.send({ kind: "ack", held: [{ log: own, mark: head.head.mark, rootPrefix }] });
  };
  east.advance(1_000);
  west.received();
  east.store.setMember({ ...east.member(EAST).record!, region: "eu" });
  east.handle({ kind: "published" });
  acknowledge();
  north.received();
  east.advance(200);
  const [request] = north.receivedOf("heads");
  assert.deepEqual(request?.forwardTo, [WEST]);
  assert.equal(west.receivedOf("heads").length, 0);
});

test("StallBypass.forward forwards only the head of the requesting peer", () => {
  const { west, north, log } = connectWestAndNorth();
  log.beacon += 1n;
  west.send({ kind: "heads", heads: [log.signed()], forwardTo: [NORTH] });
  assert.equal(north.receivedOf("heads").length, 1);
  north.send({ kind: "heads", heads: [log.signed()], forwardTo: [WEST] });
  assert.equal(west.receivedOf("heads").length, 0);
});
