import assert from "node:assert/strict";
import { test } from "node:test";
import { AnnouncedMembership } from "../../../src/gossip/membership/announced-membership.ts";
import type { MemberRecord } from "../../../src/model/member.ts";

test("AnnouncedMembership.hasLeft counts the drain time from the first record of the current leave", () => {
  const announced = new AnnouncedMembership(undefined);
  for (const [at, state] of ["leaving", "alive", "leaving", "leaving"].entries())
    announced.setRecord({ state, drainSeconds: 10 } as MemberRecord, at * 1_000);
  assert.equal(announced.hasLeft("unreachable", 11_999), false);
  assert.equal(announced.hasLeft("unreachable", 12_000), true);
  assert.equal(announced.hasLeft("suspect", 12_000), false);
});
