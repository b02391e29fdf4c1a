import assert from "node:assert/strict";
import { test } from "node:test";
import { testIdentity } from "../../support/test-identities.ts";
import { EAST, NORTH, TestCore, WEST } from "../test-core.ts";

test("Admission.admit rejects clusters beyond the limit", () => {
  const east = new TestCore({ limits: { members: 2 } });
  east.accept(WEST).greet();
  const rejection = east.core.admit({ ...testIdentity(NORTH), remoteAddress: "north:1" });
  assert.equal(rejection?.refusal, "TooManyMembers");
  assert.equal(east.core.unidentifiedRefusals.counts.get("TooManyMembers"), 1);
});

test("Admission.admitHello rejects another cluster with a peer's id while that peer is alive", () => {
  const east = new TestCore();
  const west = east.accept(WEST).greet();
  const twin = east.accept(WEST, "twin-r1");
  twin.send(twin.hello({ instanceUid: "uid-twin" }));
  assert.equal(twin.receivedOf("goAway")[0]?.reason, "duplicateClusterId");
  assert.equal(east.member(WEST).refusals.get("DuplicateClusterId"), 1);
  west.fail();
  east.advance(61_000);
  east.accept(WEST, "twin-r2").greet({ instanceUid: "uid-twin" });
  assert.equal(east.member(WEST).verdict, "connected");
  assert.equal(
    east.member(WEST).lastRefusal,
    undefined,
    "the refusal ends when the new instance is accepted",
  );
});

test("Admission.admitHello rejects another cluster with this cluster's id, and records the refusal", () => {
  const east = new TestCore();
  const twin = east.accept(EAST, "twin");
  twin.send(twin.hello({ instanceUid: "uid-2" }));
  assert.equal(twin.receivedOf("goAway")[0]?.reason, "duplicateClusterId");
  assert.equal(east.member(EAST).lastRefusal?.reason, "DuplicateClusterId");
});
