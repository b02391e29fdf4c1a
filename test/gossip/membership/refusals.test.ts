import assert from "node:assert/strict";
import { test } from "node:test";
import { restoredWest } from "../scenarios.ts";
import { TestCore, WEST } from "../test-core.ts";

test("RefusalLog.add records that another cluster answered at a peer's address", () => {
  const east = new TestCore({ restoredMembers: [restoredWest("connected")] });
  east.advance(300);
  const end = { kind: "refused" as const, reason: "WrongCluster" as const, message: "It is north" };
  east.handle({ kind: "closed", link: east.dials[0]!.link, end });
  assert.equal(east.member(WEST).refusals.get("WrongCluster"), 1);
});

test("RefusalLog.add records that a peer refused this cluster", () => {
  const east = new TestCore();
  const west = east.accept(WEST);
  west.send({ kind: "goAway", reason: "notAdmitted", message: "revoked here", withinMs: 0, retryAfterMs: 0 });
  assert.equal(east.member(WEST).lastRefusal?.reason, "RefusedByPeer");
});
