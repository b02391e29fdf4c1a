import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerState } from "../../../src/model/member.ts";
import { FlapDamping } from "../../../src/resolve/selection/flap-damping.ts";
import { type Contact, nextTotalOutage, TotalOutages } from "../../../src/resolve/selection/total-outage.ts";
import { NORTH, WEST } from "../builders.ts";

const LOST_WEST = { cluster: WEST, verdict: "unreachable", sinceMs: 100_000 } as const;

function north(verdict: PeerState, sinceMs: number, more: Partial<Contact> = {}): Contact {
  return { cluster: NORTH, verdict, sinceMs, ...more };
}

for (const [situation, peer, expected] of [
  ["is connected", north("connected", 0), []],
  ["restarts", north("restarting", 0), []],
  ["has left", north("left", 200_000), [WEST]],
  ["is revoked", north("revoked", 200_000), [WEST]],
  ["follows a minute later", north("unreachable", 160_000), [WEST, NORTH]],
  ["follows later than that", north("unreachable", 160_001), [NORTH]],
  ["was relayed by it", north("relayed", 0, { lastHeardMs: 90_000 }), [WEST, NORTH]],
  [
    "is suspected, and has sent nothing since",
    north("suspect", 102_000, { lastHeardMs: 98_000 }),
    [WEST, NORTH],
  ],
  ["is suspected after a later message", north("suspect", 105_000, { lastHeardMs: 101_000 }), []],
  ["has silent pods, and has sent nothing since", north("connected", 0, { isLost: true }), [WEST, NORTH]],
  [
    "has silent pods after a later message",
    north("connected", 0, { isLost: true, lastHeardMs: 101_000 }),
    [NORTH],
  ],
  ["had silent pods before a restart", north("unknown", 0, { isLost: true }), []],
] as const)
  test(`nextTotalOutage cuts off [${expected.join()}] if west is unreachable and north ${situation}`, () => {
    assert.deepEqual(nextTotalOutage(new Set(), [LOST_WEST, peer]), {
      cutOff: new Set(expected),
      isEnding: false,
    });
  });

test("nextTotalOutage keeps its clusters, and is ending until the peer that has returned is lost again", () => {
  const cutOff = new Set([WEST, NORTH]);
  for (const verdict of ["connected", "suspect", "unknown", "unreachable"] as const)
    assert.deepEqual(nextTotalOutage(cutOff, [LOST_WEST, north(verdict, 900_000)]), {
      cutOff,
      isEnding: verdict === "connected" || verdict === "suspect",
    });
});

test("TotalOutages.includes only failures that have ended by the end of the outage", () => {
  const outages = new TotalOutages(new FlapDamping(), []);
  outages.update([LOST_WEST, north("unreachable", 0)], 100_000);
  assert.deepEqual(
    [WEST, NORTH].map((each) => outages.includes(each, 110_000, 110_000)),
    [true, false],
  );
  outages.end(130_000);
  assert.deepEqual(
    [130_000, 130_001].map((endMs) => outages.includes(WEST, endMs, 140_000)),
    [true, false],
  );
});
