import assert from "node:assert/strict";
import { test } from "node:test";
import { FailureReports } from "../../../src/gossip/membership/failure-reports.ts";
import type { Peer } from "../../../src/gossip/membership/peer.ts";
import type { Session } from "../../../src/gossip/session/session.ts";
import type { Loss, ReportKind, Reports } from "../../../src/wire/frames.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { SOUTH } from "../scenarios.ts";
import { EAST, NORTH, WEST } from "../test-core.ts";
import { TimedContext } from "./timed-context.ts";

/** East has sessions with north, west and its other replica, holds no log of south, and accepts every signature. */
function reportsOfEast(isMesh = false) {
  const context = new TimedContext();
  const mark = { epoch: 2n, beacon: 5n };
  const actions: string[] = [];
  const open = [NORTH, WEST, EAST].map((cluster) => ({
    cluster,
    isWithReplica: cluster === EAST,
    mayCheck: () => true,
    send: ({ kind, losses }: Reports) => actions.push(`${losses.length} ${kind} to ${cluster}`),
  })) as unknown as Session[];
  const reports = new FailureReports(context, {
    store: { self: EAST, markOf: (cluster: string) => (cluster === SOUTH ? undefined : mark) },
    membership: new Map([[WEST, { hostCheckAnswered: () => actions.push("answered") }]]),
    dissemination: { hurryBeacon: () => actions.push("beacon") },
    sessions: { open },
    wantedSessions: { isMesh, mayBeNeighbours: () => true, countNeighbours: () => 1 },
    handshake: { identity: testIdentity(EAST) },
    otherTeams: { isTeam: false },
    logs: { heads: { isLossSigned: () => true } },
  } as never);
  /** @returns whether a report about west, which north sends, counts */
  const receive = (reporter: string, changes: object = {}, kind: ReportKind = "losses") =>
    reports.receive(open[0]!, { kind, losses: [{ ...mark, cluster: WEST, reporter, ...changes } as Loss] })
      .length > 0;
  const after = (ms: number) => {
    context.advance(ms);
    return actions.splice(0);
  };
  return { reports, mark, open, receive, after };
}

function peerOf(cluster: string, lastHeardMs?: number): Peer {
  return { cluster, sessions: { lastHeardMs } } as Peer;
}

test("FailureReports in a full mesh reports only a failed host, and only to third clusters", () => {
  const { reports, after } = reportsOfEast(true);
  reports.reportLoss(peerOf(WEST, 0));
  for (const cluster of [WEST, SOUTH]) reports.reportFailedHost(cluster);
  assert.deepEqual(after(100), ["1 losses to north"]);
});

test("FailureReports.reportLoss reports a peer once, if it had a session and a log", () => {
  const { reports, after } = reportsOfEast();
  for (const peer of [peerOf(NORTH), peerOf(SOUTH, 0), peerOf(WEST, 0), peerOf(WEST, 0)])
    reports.reportLoss(peer);
  assert.deepEqual(after(0), ["1 losses to north", "1 losses to west", "1 losses to east"]);
});

test("FailureReports relays six reports in batches, and repeats them for a minute to their subject", () => {
  const { reports, open, receive, after } = reportsOfEast();
  after(1_000);
  assert.deepEqual([receive(WEST), receive(EAST), receive("a", { cluster: SOUTH })], [false, false, false]);
  assert.deepEqual(after(0), ["1 losses to west", "1 losses to east"]);
  for (const reporter of "abcdefg") receive(reporter);
  assert.deepEqual([after(24), after(1)], [[], ["5 losses to west", "5 losses to east"]]);
  after(59_974);
  for (const session of open) reports.sessionOpened(session);
  assert.deepEqual(after(1), ["6 losses to west"]);
  assert.deepEqual(reports.reportedLost, []);
});

test("FailureReports.headStored ends a check only when too few reports name the new head or a later one", () => {
  const { reports, mark, receive, after } = reportsOfEast();
  const store = (changes: object) => {
    after(100);
    Object.assign(mark, changes);
    reports.headStored(WEST);
    return [...after(0), ...reports.reportedLost];
  };
  assert.deepEqual(store({}), []);
  receive("a", {}, "failedHosts");
  assert.deepEqual(store({}), []);
  receive("b", { epoch: 3n, beacon: 1n });
  assert.deepEqual(store({ beacon: 6n }), ["beacon", WEST]);
  assert.deepEqual(store({ epoch: 3n }), ["beacon", "answered"]);
  after(59_000);
  receive("a");
  after(2_000);
  assert.deepEqual(reports.reportedLost, [WEST], "the minute begins again");
});

test("FailureReports still accepts reports about a known cluster when its table is full", () => {
  const { receive } = reportsOfEast();
  for (let at = 0; at < 1_024; at += 1) receive("a", { cluster: `c${at}` });
  assert.deepEqual([receive("b"), receive("b", { cluster: "c0" })], [false, true]);
});
