import assert from "node:assert/strict";
import { test } from "node:test";
import { countFalseDemotions, detectionTimes, silentDeath, startIdleSet } from "./detection.ts";
import type { Fault } from "./faults/faults.ts";
import { clusterNames, secondOf } from "./simulation.ts";
import { THIS_PROGRAM } from "./world/program.ts";

const NAMES = clusterNames(5);
const TARGET = "c0002";

function isolate(forMs: number): Fault {
  return { atMs: 0, kind: "isolate", a: TARGET, forMs };
}

function fail(a: string): Fault[] {
  return silentDeath(a, 60_000);
}

test("a silent cluster is unreachable for all others within 2.5 s", () => {
  assert.equal(detectionTimes(startIdleSet(6), TARGET, fail(TARGET), 2_500).size, 5);
});

test("both replicas of a cluster detect a failed cluster early, and ignore the failure of one of its replicas", () => {
  const set = startIdleSet(5, { replicated: ["c0000", TARGET] });
  assert.equal(detectionTimes(set, TARGET, [isolate(30_000)], 10_000).size, 0);
  const second: Fault = { atMs: 0, kind: "isolate", a: secondOf(TARGET), forMs: 10_000 };
  assert.equal(detectionTimes(set, TARGET, [second], 3_000).size, 5);
});

test("a process that pauses for 3 s stays reachable", () => {
  const pause: Fault = { atMs: 0, kind: "stop", a: TARGET, forMs: 3_000 };
  assert.equal(detectionTimes(startIdleSet(5), TARGET, [pause], 6_000).size, 0);
});

test("a cluster stays reachable when a NAT drops all its connections", () => {
  const faults = NAMES.flatMap((other): Fault[] => [
    { atMs: 0, kind: "swallow", a: TARGET, b: other },
    { atMs: 0, kind: "swallow", a: other, b: TARGET },
  ]);
  assert.equal(detectionTimes(startIdleSet(5), TARGET, faults, 8_000).size, 0);
});

test("with conservative detection, a cluster stays reachable during a network outage of 3 s", () => {
  const set = startIdleSet(5, { limits: { hasFastDetection: false } });
  assert.equal(detectionTimes(set, TARGET, [isolate(3_000)], 6_000).size, 0);
});

test("in a set of two, a silent cluster is unreachable within 3.5 s, or after 4.5 s with conservative detection", () => {
  assert.equal(detectionTimes(startIdleSet(2), "c0001", fail("c0001"), 3_500).size, 1);
  const conservative = startIdleSet(2, { limits: { hasFastDetection: false } });
  const tookMs = detectionTimes(conservative, "c0001", fail("c0001"), 6_100).get("c0000");
  assert.ok(tookMs !== undefined && tookMs > 4_500, `${tookMs} ms`);
});

test("in a set of two, a new connection ends a network outage of 2 s, before TCP retransmits on the old one", () => {
  const faults: Fault[] = [
    { atMs: 0, kind: "isolate", a: "c0001", forMs: 2_000 },
    { atMs: 0, kind: "swallow", a: "c0000", b: "c0001" },
    { atMs: 0, kind: "swallow", a: "c0001", b: "c0000" },
  ];
  for (let offsetMs = 0; offsetMs < 1_000; offsetMs += 100) {
    const set = startIdleSet(2, { path: { latencyMs: 5 } });
    set.advance(offsetMs);
    assert.equal(detectionTimes(set, "c0001", faults, 8_000).size, 0, `offset of ${offsetMs} ms`);
  }
});

test("a stall of 700 ms before or during a host check delays the detection by no more than the stall", () => {
  for (let atMs = 0; atMs < 2_000; atMs += 250) {
    const set = startIdleSet(6);
    set.timeline.after(atMs, () => set.inject({ atMs: 0, kind: "stop", a: "c0000", forMs: 700 }));
    assert.equal(detectionTimes(set, TARGET, fail(TARGET), 2_500 + 700).size, 5, `stall after ${atMs} ms`);
  }
});

const OUTBOUND_ONLY = { outboundOnly: ["c0001", TARGET], isSettled: false };

test("a cluster behind a cut link is unreachable within 7.5 s of its failure", () => {
  const set = startIdleSet(3);
  const cut: Fault = { atMs: 0, kind: "cut", a: "c0001", b: TARGET, isOneWay: false, forMs: 120_000 };
  assert.equal(detectionTimes(set, TARGET, [cut], 20_000).size, 0);
  assert.equal(detectionTimes(set, TARGET, fail(TARGET), 7_500).size, 2);
});

test("all clusters that only dial out find the failure of one of them within 7.5 s", () => {
  const set = startIdleSet(12, { outboundOnly: clusterNames(12).slice(1), isSettled: false });
  assert.equal(detectionTimes(set, TARGET, fail(TARGET), 7_500).size, 11);
});

test("with conservative detection, a relayed cluster counts as alive for three beacons", () => {
  const set = startIdleSet(3, { ...OUTBOUND_ONLY, limits: { hasFastDetection: false } });
  const tookMs = detectionTimes(set, TARGET, fail(TARGET), 50_000).get("c0001");
  assert.ok(tookMs !== undefined && tookMs > 30_000, `${tookMs} ms`);
});

test("a relayed cluster stays reachable while it pauses or restarts, and while its relay is down", () => {
  const faults: Fault[][] = [
    [{ atMs: 0, kind: "stop", a: TARGET, forMs: 3_000 }],
    [{ atMs: 0, kind: "restart", a: TARGET, forMs: 15_000 }],
    fail("c0000"),
  ];
  for (const fault of faults)
    assert.equal(detectionTimes(startIdleSet(3, OUTBOUND_ONLY), TARGET, fault, 20_000).size, 0);
});

test("a restart that a cluster announces to one replica counts for both", () => {
  const set = startIdleSet(3, { outboundOnly: [TARGET], replicated: ["c0000"] });
  const restart: Fault = { atMs: 0, kind: "restart", a: TARGET, forMs: 10_000 };
  assert.equal(detectionTimes(set, TARGET, [restart], 15_000).size, 0);
});

test("three clusters are rarely found unreachable while all links lose 30 % of the packets", () => {
  const set = { clusterCount: 3, lossRatio: 0.3, outboundOnly: [] };
  const count = countFalseDemotions(set, THIS_PROGRAM, "loss", 2 * 3_600_000);
  assert.ok(count <= 2, `${count} times in two hours`);
});
