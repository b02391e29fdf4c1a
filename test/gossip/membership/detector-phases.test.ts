import assert from "node:assert/strict";
import { test } from "node:test";
import { GOSSIP_LIMITS } from "../../../src/gossip/context/limits.ts";
import { FailureDetector } from "../../../src/gossip/membership/failure-detector.ts";
import { LateHeartbeats } from "../../../src/gossip/membership/late-heartbeats.ts";
import { SOUTH } from "../scenarios.ts";
import { EAST, NORTH, WEST } from "../test-core.ts";

const TIMEOUTS = { localHealthMultiplier: 1, relayedMs: 45_000, unknownMs: 30_000 };
const EVENTS = {
  connected: (detector) => detector.connected(),
  disconnected: (detector, nowMs) => detector.disconnected("reset", nowMs),
  closed: (detector, nowMs) => detector.closedOnPurpose(nowMs),
  reported: (detector, nowMs) => detector.reportedLost("reported", nowMs),
  silent: (detector, nowMs) => detector.silent("silent", nowMs),
  hostFailed: (detector, nowMs) => detector.hostFailed("down", new Set(), 0, nowMs),
  lostByRelays: (detector, nowMs) => detector.lostByRelays("lost", 700, nowMs),
  message: (detector) => detector.messageReceived(),
  beacon: (detector, nowMs) => detector.onIndirectSignOfLife("beacon", nowMs),
  restart: (detector, nowMs) => detector.restartAnnounced(9_000, nowMs),
  probesFailed: (detector, nowMs) => detector.probesFailed(nowMs),
  confirmed: (detector, nowMs) => detector.confirmSuspicion(NORTH, nowMs),
  paused: (detector, nowMs) => detector.resetAfterPause(40, nowMs),
  earlyTimer: (detector) => detector.expire((detector.deadlineMs ?? 0) - 1),
  expired: (detector) => detector.expire(detector.deadlineMs!),
} satisfies Record<string, (detector: FailureDetector, nowMs: number) => unknown>;
type DetectorEvent = keyof typeof EVENTS;

/** The events that lead to each phase. */
const PHASES = {
  unknown: [],
  connected: ["connected"],
  relayed: ["beacon"],
  restarting: ["restart"],
  silent: ["connected", "silent"],
  reported: ["beacon", "reported"],
  suspect: ["connected", "silent", "probesFailed"],
  early: ["connected", "hostFailed"],
  unreachable: ["expired"],
} as const;

function after(events: readonly DetectorEvent[], timeouts = TIMEOUTS): FailureDetector {
  const detector = new FailureDetector(GOSSIP_LIMITS, timeouts, new LateHeartbeats(), 0, false);
  for (const event of events) EVENTS[event](detector, 0);
  return detector;
}

function summaryOf({ assessment, deadlineMs }: FailureDetector): string {
  return `${assessment.state} until ${deadlineMs}`;
}

for (const [event, phases, result] of [
  ["disconnected", "connected", /^connected until 1600$/],
  ["silent", "connected", /^connected until 1600$/],
  ["closed", "connected silent reported suspect early", /^relayed until 45100$/],
  ["reported", "relayed", /^relayed until 1600$/],
  ["hostFailed", "connected relayed silent reported", /^suspect until 1600$/],
  ["lostByRelays", "relayed reported", /^suspect until 800$/],
  ["message", "silent reported suspect early", /^connected until undefined$/],
  ["beacon", "unknown relayed silent", /^relayed until 45100$/],
  ["probesFailed", "silent reported", /^suspect until 1600$/],
  ["confirmed", "suspect", /^suspect until 1000$/],
  ["paused", "relayed silent reported suspect early", / (45100|1600|1540)$/],
  ["earlyTimer", "", /^$/],
] as const)
  test(`FailureDetector reacts to the event ${event} only in these phases: ${phases || "none"}`, () => {
    for (const [phase, events] of Object.entries(PHASES)) {
      const detector = after(events);
      const before = summaryOf(detector);
      EVENTS[event](detector, 100);
      if (phases.split(" ").includes(phase)) assert.match(summaryOf(detector), result, phase);
      else assert.equal(summaryOf(detector), before, phase);
    }
  });

test("FailureDetector.assessment names the evidence for each state", () => {
  for (const [events, expected] of [
    [[], /^unknown: No contact yet$/],
    [["expired"], /^unreachable: No contact since/],
    [["connected"], /^connected: Connected directly$/],
    [["beacon"], /^relayed: No direct connection/],
    [["beacon", "expired"], /^relayed: .* no new heads of it; waiting for an answer/],
    [["restart"], /^restarting: It announced a restart$/],
    [["restart", "expired"], /^restarting: It did not return/],
  ] as const) {
    const { state, cause } = after(events).assessment;
    assert.match(`${state}: ${cause}`, expected);
  }
});

test("FailureDetector needs retries in an early suspicion, and a pause only extends that", () => {
  for (const [phase, events] of Object.entries(PHASES)) {
    const detector = after([...events, "paused"]);
    assert.equal(detector.assessment.state, after(events).assessment.state);
    assert.deepEqual(
      [detector.needsRetries(0), detector.deadlineMs === 1_540, detector.isRestarting],
      [phase === "early", phase === "early", phase === "restarting"],
    );
  }
});

test("FailureDetector counts confirmations that arrive during the probes, and at most three", () => {
  const detector = after([...PHASES.silent, "confirmed", "probesFailed"]);
  assert.equal(detector.deadlineMs, 1_000);
  for (const cluster of [EAST, WEST, SOUTH]) detector.confirmSuspicion(cluster, 0);
  assert.equal(detector.deadlineMs, 500);
});

test("FailureDetector waits longer for an unhealthy process, a distant host and a grown clusterset", () => {
  const timeouts = { ...TIMEOUTS, localHealthMultiplier: 3 };
  assert.equal(after(PHASES.suspect, timeouts).deadlineMs, 4_500);
  const distant = after(["connected"], timeouts);
  distant.hostFailed("down", new Set(), 500, 0);
  assert.equal(distant.deadlineMs, 2_000);
  const unknown = after([], timeouts);
  timeouts.unknownMs = 50_000;
  unknown.expire(30_000);
  assert.equal(summaryOf(unknown), "unknown until 50000");
});
