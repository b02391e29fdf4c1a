import assert from "node:assert/strict";
import { test } from "node:test";
import type { Context } from "../../../src/gossip/context/context.ts";
import { GOSSIP_LIMITS } from "../../../src/gossip/context/limits.ts";
import { TimerQueue } from "../../../src/gossip/context/timer-queue.ts";
import { FailureReports } from "../../../src/gossip/membership/failure-reports.ts";
import { hubsOf } from "../../../src/gossip/overlay/topology.ts";
import type { Session } from "../../../src/gossip/session/session.ts";
import { type ClusterId, parseClusterId } from "../../../src/model/names.ts";
import type { Loss, ReportKind, Reports } from "../../../src/wire/frames.ts";
import { testIdentity } from "../../support/test-identities.ts";
import { Origin } from "../origin.ts";
import { signReport } from "../reports.ts";
import { advanceAlive, restoredWest, SOUTH, signedReply, statesOf } from "../scenarios.ts";
import { EAST, NORTH, TestCore, type TestCoreOptions, WEST } from "../test-core.ts";

const REPORTERS = [NORTH, SOUTH, parseClusterId("centre")];

/** East is in an overlay, and has sessions with the three reporters but none with west. */
function relayWest({ limits, ...options }: TestCoreOptions = {}) {
  const east = new TestCore({ limits: { meshMax: 2, meshAgain: 2, ...limits }, ...options });
  const west = east.accept(WEST);
  west.greet({ member: { ...west.hello().member, region: "us" } });
  const peers = REPORTERS.map((cluster) => east.accept(cluster).greet());
  const log = new Origin(WEST).export({ "shop/cart": 1 });
  west.send(log.snapshot());
  west.send({ kind: "goAway", reason: "linkNotWanted", message: "", withinMs: 0, retryAfterMs: 0 });
  const advance = (ms: number): void => advanceAlive(east, peers, ms);
  advance(1_500);
  for (const peer of peers) peer.received();
  const reports = (kind: ReportKind, reporters: readonly ClusterId[] = REPORTERS): Reports => ({
    kind,
    losses: reporters.map((reporter) => signReport(kind, testIdentity(reporter), WEST, log.mark)),
  });
  return { east, north: peers[0]!, south: peers[1]!, log, reports, advance };
}

test("FailureReports relays reports about 1,024 clusters in a few frames, and about more when these have expired", () => {
  const context = { nowMs: 0, wallMs: 0, limits: GOSSIP_LIMITS, timers: new TimerQueue() };
  const mark = { epoch: 1n, beacon: 1n };
  const sentCounts: number[] = [];
  const parts = {
    store: { self: "east", markOf: () => mark },
    sessions: { open: [{ send: ({ losses }: Reports) => sentCounts.push(losses.length) }] },
    wantedSessions: { mayBeNeighbours: () => true },
    logs: { heads: { isLossSigned: () => true } },
  };
  const reports = new FailureReports(context as Context, parts as never);
  const receive = (clusters: readonly string[]): number[] => {
    const losses = clusters.map((cluster) => ({ ...mark, cluster, reporter: "west" }) as Loss);
    reports.receive({ mayCheck: () => true } as Session, { kind: "losses", losses });
    context.timers.runDue(context.nowMs + GOSSIP_LIMITS.relayMs);
    return sentCounts.splice(0);
  };

  assert.deepEqual(
    receive(Array.from({ length: 1_100 }, (_, number) => `lost-${number}`)),
    Array(8).fill(128),
  );
  context.nowMs = 60_000;
  assert.deepEqual(receive(["north"]), [1]);
});

test("FailureReports relays each report of a failed host once, and starts no probe without a session", () => {
  const { east, north, south, reports, advance } = relayWest();
  north.send(reports("failedHosts"), reports("failedHosts"));
  advance(3_000);
  const frames = south.received().filter(({ kind }) => kind === "failedHosts" || kind === "probeRequest");
  assert.deepEqual(
    frames.map((frame) => frame.kind === "failedHosts" && frame.losses.length),
    [3],
  );
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("FailureReports ignores reports that a relay has forged, or whose kind it has changed", () => {
  const { east, north, south, reports, advance } = relayWest();
  const own = reports("losses", [NORTH]).losses[0]!;
  north.send({ kind: "losses", losses: REPORTERS.slice(1).map((reporter) => ({ ...own, reporter })) });
  north.send({ ...reports("failedHosts"), kind: "losses" });
  advance(3_000);
  assert.deepEqual(south.receivedOf("losses"), []);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

test("three reports of a lost peer make it unreachable after a probe and a dial have failed, and two do not", () => {
  const { east, north, reports, advance } = relayWest();
  north.send(reports("failedHosts"), reports("losses", REPORTERS.slice(1)));
  advance(2_000);
  assert.deepEqual(north.receivedOf("probeRequest"), []);
  north.send(reports("losses", [NORTH]));
  assert.equal(north.receivedOf("probeRequest").length, 1);
  east.dials.length = 0;
  advance(750);
  assert.deepEqual(statesOf(east), ["connected", "relayed", "suspect"]);
  assert.ok(east.dials.some(({ target }) => target.expect === WEST));
  advance(250);
  assert.equal(east.member(WEST).verdict, "unreachable");
});

for (const [afterMs, states] of [
  [250, ["connected", "relayed"]],
  [750, ["connected", "relayed", "suspect", "relayed"]],
] as const) {
  test(`a signed answer ${afterMs} ms after three reports keeps the peer reachable`, () => {
    const { east, north, reports, advance } = relayWest();
    north.send(reports("failedHosts"), reports("losses"));
    const [request] = north.receivedOf("probeRequest");
    advance(afterMs);
    north.send(signedReply(request!.nonce));
    advance(5_000);
    assert.deepEqual(statesOf(east), states);
  });
}

test("a later beacon refutes three reports, and is relayed at once", () => {
  const { east, north, south, log, reports, advance } = relayWest();
  south.send({ kind: "ack", held: [log.held] });
  north.send(reports("failedHosts"), reports("losses"));
  log.beacon += 1n;
  north.send({ kind: "heads", heads: [log.signed()] });
  advance(250);
  assert.equal(south.receivedOf("beacons").length, 1);
  advance(5_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
});

for (const hasFastDetection of [true, false]) {
  test(`a beacon from before the failure does not stop the ${hasFastDetection ? "fast" : "conservative"} detection`, () => {
    const { east, north, log, reports, advance } = relayWest({ limits: { hasFastDetection } });
    log.beacon += 1n;
    north.send({ kind: "heads", heads: [log.signed()] });
    log.beacon += 1n;
    north.send(reports("failedHosts"), reports("losses"), { kind: "heads", heads: [log.signed()] });
    advance(20_000);
    assert.equal(east.member(WEST).verdict, "unreachable");
  });
}

test("without reports of a failed host, three reports of a lost peer leave it the usual time to answer", () => {
  const { east, north, reports, advance } = relayWest();
  north.send(reports("losses"));
  advance(2_750);
  assert.deepEqual(statesOf(east), ["connected", "relayed", "suspect"]);
  advance(15_000);
  assert.equal(east.member(WEST).verdict, "unreachable");
});

for (const [kind, beacons] of [
  ["failedHosts", [1n, 1n, 1n]],
  ["losses", [0n, 0n, 1n]],
] as const) {
  test(`FailureReports refutes ${kind} about this cluster after ${beacons.indexOf(1n) + 1} of them`, () => {
    const { east, north } = relayWest();
    const mark = east.store.markOf(EAST)!;
    const signed = REPORTERS.map((reporter) => {
      north.send({ kind, losses: [signReport(kind, testIdentity(reporter), EAST, mark)] });
      return east.store.markOf(EAST)!.beacon - mark.beacon;
    });
    assert.deepEqual(signed, beacons);
  });
}

for (const [kind, reporters] of [
  ["failedHosts", [SOUTH]],
  ["losses", REPORTERS],
] as const) {
  test(`FailureReports limits the heads that repeated ${kind} make this cluster sign`, () => {
    const { east, north } = relayWest({ limits: { failureReportsBurst: 2 } });
    const mark = () => east.store.markOf(EAST)!;
    const before = mark().beacon;
    for (let count = 0; count < 5; count += 1)
      north.send({
        kind,
        losses: reporters.map((each) => signReport(kind, testIdentity(each), EAST, mark())),
      });
    assert.equal(mark().beacon - before, 2n);
  });
}

test("the report of the only hub starts the check of a relayed peer, and that of another cluster does not", () => {
  const { east, north, reports, advance } = relayWest({ topology: { kind: "hubs", hubs: [NORTH] } });
  north.send(reports("failedHosts", [SOUTH]), reports("losses", [SOUTH]));
  advance(3_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
  north.send(reports("failedHosts", [NORTH]), reports("losses", [NORTH]));
  advance(1_500);
  assert.deepEqual(statesOf(east), ["connected", "relayed", "suspect", "unreachable"]);
});

test("FailureReports ignores reports from before a restart of the cluster, although they name a higher beacon", () => {
  const { east, north, south, log, advance } = relayWest();
  const before = { epoch: log.epoch, beacon: log.beacon + 100n };
  log.epoch += 1n;
  log.nonce = "22".repeat(16);
  north.send(log.export({ "shop/cart": 2 }).snapshot());
  assert.equal(east.store.markOf(WEST)?.epoch, log.epoch);
  for (const kind of ["failedHosts", "losses"] as const)
    north.send({ kind, losses: REPORTERS.map((each) => signReport(kind, testIdentity(each), WEST, before)) });
  advance(5_000);
  assert.deepEqual(statesOf(east), ["connected", "relayed"]);
  assert.deepEqual(south.receivedOf("losses"), []);
});

/** Members that never connect, and so become unreachable 45 s after the start. */
function absentIn(regions: readonly string[]): TestCoreOptions {
  const restoredMembers = regions.map((region, at) =>
    restoredWest("connected", { cluster: parseClusterId(`absent${at}`), region, addresses: [] }),
  );
  return { restoredMembers };
}

for (const [isProbed, reporterCount, situation, options, agoMs] of [
  [true, 2, "two clusters of its region have just failed", absentIn(["us", "us"]), 5_000],
  [true, 2, "two clusters of its region fail a little later", absentIn(["us", "us"]), -5_000],
  [false, 1, "two clusters of its region have just failed", absentIn(["us", "us"]), 5_000],
  [false, 2, "only one cluster of its region has failed", absentIn(["us", "eu"]), 5_000],
  [false, 2, "the failures in its region are old", absentIn(["us", "us"]), 35_000],
] as const)
  test(`a peer with ${reporterCount} of three reports is ${isProbed ? "" : "not "}suspected if ${situation}`, () => {
    const { east, north, log, reports, advance } = relayWest(options);
    for (let passedMs = 0; passedMs < 45_000 + agoMs; passedMs += 5_000) {
      log.beacon += 1n;
      north.send({ kind: "heads", heads: [log.signed()] });
      advance(5_000);
    }
    north.send(reports("losses", REPORTERS.slice(0, reporterCount)));
    advance(10_000);
    assert.equal(statesOf(east).includes("suspect"), isProbed);
  });

test("a peer whose two hubs have just failed needs the reports of both hubs that replace them", () => {
  const absent = absentIn(Array(12).fill(""));
  const hubs = [NORTH, SOUTH, ...absent.restoredMembers!.map(({ cluster }) => cluster)];
  assert.match(hubsOf(WEST, hubs).join(), /^absent\d+,absent\d+$/);
  const { east, north, log, reports, advance } = relayWest({ ...absent, topology: { kind: "hubs", hubs } });
  for (const ms of [10_000, 20_000, 20_000]) {
    log.beacon += 1n;
    north.send({ kind: "heads", heads: [log.signed()] });
    advance(ms);
  }
  const isSuspectedAfter = [NORTH, SOUTH].map((hub) => {
    north.send(reports("losses", [hub]));
    advance(4_000);
    return statesOf(east).includes("suspect");
  });
  assert.deepEqual(isSuspectedAfter, [false, true]);
});
