import assert from "node:assert/strict";
import { test } from "node:test";
import type { Context } from "../../../src/gossip/context/context.ts";
import { FailureReports } from "../../../src/gossip/membership/failure-reports.ts";
import type { Session } from "../../../src/gossip/session/session.ts";
import { signLoss } from "../../../src/trust/signatures.ts";
import type { Loss } from "../../../src/wire/frames.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import { advanceAlive, statesOf } from "../scenarios.ts";
import { NORTH, TestCore, WEST } from "../test-core.ts";

test("FailureReports forwards reports about 1,024 clusters, and about more when these have expired", () => {
  const context = { nowMs: 0, wallMs: 0 };
  const mark = { epoch: 1n, beacon: 1n };
  let forwardedCount = 0;
  const parts = {
    store: { self: "east", markOf: () => mark },
    sessions: { open: [{ send: () => (forwardedCount += 1) }] },
    wantedSessions: { hubs: [] },
    logs: { heads: { isLossSigned: () => true } },
  };
  const reports = new FailureReports(context as Context, parts as never);
  const receive = (cluster: string) =>
    reports.receive({ mayCheck: () => true } as Session, [{ ...mark, cluster, reporter: "west" } as Loss]);

  for (let number = 0; number < 1_100; number += 1) receive(`lost-${number}`);
  assert.equal(forwardedCount, 1_024);
  context.nowMs = 60_000;
  receive("north");
  assert.equal(forwardedCount, 1_025);
});

test("FailureReports probes a relayed peer when its only hub reports it", () => {
  const east = new TestCore({ topology: { kind: "hubs", hubs: [NORTH] } });
  const [west, north] = [east.accept(WEST).greet(), east.accept(NORTH).greet()];
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  west.send(log.snapshot());
  west.send({ kind: "goAway", reason: "linkNotWanted", message: "", withinMs: 0, retryAfterMs: 0 });
  const loss = { cluster: WEST, epoch: log.mark.epoch, beacon: log.mark.beacon, reporter: NORTH };
  north.send({ kind: "losses", losses: [{ ...loss, ...signLoss(testIdentity(NORTH), loss) }] });
  advanceAlive(east, [north], 8_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed", "suspect", "unreachable"]);
});
