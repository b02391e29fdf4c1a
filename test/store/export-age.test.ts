import assert from "node:assert/strict";
import { test } from "node:test";
import { parseClusterId } from "../../src/model/names.ts";
import { UNKNOWN_AGE_MS } from "../../src/model/record.ts";
import { countsFrom, LogSightings } from "../../src/store/export-age.ts";
import * as fc from "../support/fast-check.ts";

const WEST = parseClusterId("west");
const NORTH = parseClusterId("north");
const SOUTH = parseClusterId("south");
const NOW_MS = Date.UTC(2026, 10, 1);
const HOUR_MS = 3_600_000;

test("countsFrom accepts the creationTimestamp of an export that appeared when it was created", () => {
  const evidence = { nowMs: NOW_MS, absentAtMs: NOW_MS - 15_000 };
  for (const claimedMs of [NOW_MS - 1_000, NOW_MS - 15_000, NOW_MS - 75_000, NOW_MS + 60_000])
    assert.equal(countsFrom(claimedMs, undefined, evidence), claimedMs);
});

test("countsFrom uses the current time for a new export with an old creationTimestamp", () => {
  const evidence = { nowMs: NOW_MS, absentAtMs: NOW_MS - 15_000 };
  for (const claimedMs of [0, Date.UTC(1970, 0, 2), Date.UTC(2020, 0), NOW_MS - 76_000])
    assert.equal(countsFrom(claimedMs, undefined, evidence), NOW_MS);
});

test("countsFrom never returns an earlier date than before for the same export", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(NOW_MS), { minLength: 1 }), (claims) => {
      let knownMs: number | undefined;
      for (const claimedMs of claims) {
        const nextMs = countsFrom(claimedMs, knownMs, { nowMs: NOW_MS });
        assert.ok(nextMs >= (knownMs ?? 0));
        knownMs = nextMs;
      }
    }),
  );
});

test("countsFrom accepts the reported date if the date before is unknown", () => {
  assert.equal(countsFrom(5, UNKNOWN_AGE_MS, { nowMs: NOW_MS, absentAtMs: NOW_MS }), 5);
});

test("LogSightings.accept returns no absentAtMs for founders of the clusterset", () => {
  const sightings = new LogSightings();
  assert.deepEqual(sightings.accept(WEST, NOW_MS, true), { nowMs: NOW_MS });
  assert.deepEqual(sightings.accept(NORTH, NOW_MS + 5_000, true), { nowMs: NOW_MS + 5_000 });
});

test("LogSightings.accept returns the current time as absentAtMs for a cluster that joins later", () => {
  const sightings = new LogSightings();
  sightings.accept(WEST, NOW_MS, true);
  sightings.accept(WEST, NOW_MS + 60_000, true);
  const nowMs = NOW_MS + 61_000;
  assert.deepEqual(sightings.accept(NORTH, nowMs, true), { nowMs, absentAtMs: nowMs });
});

test("LogSightings.accept returns when the log was last complete, and ignores old heads from relays", () => {
  const sightings = new LogSightings();
  sightings.accept(WEST, NOW_MS, true);
  const backMs = NOW_MS + HOUR_MS;
  assert.equal(sightings.accept(WEST, backMs, false).absentAtMs, NOW_MS);
  assert.equal(sightings.accept(WEST, backMs + 1_000, true).absentAtMs, NOW_MS);
  assert.equal(sightings.accept(WEST, backMs + 2_000, true).absentAtMs, backMs + 1_000);
});

test("LogSightings.accept allows for clusters that joined while this one was disconnected", () => {
  const sightings = new LogSightings();
  sightings.accept(WEST, NOW_MS, true);
  const backMs = NOW_MS + HOUR_MS;
  sightings.accept(WEST, backMs, true);
  assert.equal(sightings.accept(NORTH, backMs + 1_000, false).absentAtMs, NOW_MS);
});

test("LogSightings.accept treats members from before a restart as known", () => {
  const sightings = new LogSightings();
  sightings.remember(WEST, NOW_MS - HOUR_MS);
  assert.deepEqual(sightings.accept(WEST, NOW_MS, true), {
    nowMs: NOW_MS,
    absentAtMs: NOW_MS - HOUR_MS,
    isAfterRestart: true,
  });
  assert.equal(sightings.accept(WEST, NOW_MS + 1, true).isAfterRestart, undefined);
});

test("LogSightings.mention marks origins as earlier members while this cluster joins", () => {
  const sightings = new LogSightings();
  sightings.mention([WEST, NORTH], NOW_MS);
  sightings.accept(WEST, NOW_MS + 1_000, true);
  const laterMs = NOW_MS + HOUR_MS;
  sightings.mention([SOUTH], laterMs);
  assert.equal(sightings.accept(NORTH, laterMs, true).absentAtMs, undefined, "it was unreachable until now");
  for (const ms of [100_000, 200_000]) sightings.accept(WEST, laterMs + ms, true);
  assert.equal(sightings.accept(SOUTH, laterMs + 200_001, true).absentAtMs, laterMs + 200_001);
});

test("LogSightings.isNewMember returns true only for clusters that join an existing clusterset", () => {
  const sightings = new LogSightings();
  assert.equal(sightings.isNewMember(WEST, NOW_MS), false, "it is the first other cluster");
  sightings.accept(WEST, NOW_MS, true);
  assert.equal(sightings.isNewMember(NORTH, NOW_MS + 5_000), false, "the clusterset forms");
  assert.equal(sightings.isNewMember(NORTH, NOW_MS + HOUR_MS), true);
  assert.equal(sightings.isNewMember(WEST, NOW_MS + HOUR_MS), false);
  assert.deepEqual(
    [NOW_MS, NOW_MS + HOUR_MS].map((ms) => sightings.isJoining(ms)),
    [true, false],
  );
});

test("LogSightings.isNewMember stays true for ten seconds after the first log of a new member", () => {
  const sightings = new LogSightings();
  sightings.accept(WEST, NOW_MS, true);
  sightings.accept(NORTH, NOW_MS + HOUR_MS, true);
  const areNew = [10_000, 10_001].map((ms) => sightings.isNewMember(NORTH, NOW_MS + HOUR_MS + ms));
  assert.deepEqual(areNew, [true, false]);
});

test("countsFrom returns whole milliseconds", () => {
  assert.equal(
    countsFrom(0, undefined, { nowMs: 1_893_456_019_075.2, absentAtMs: 1_893_456_000_000 }),
    1_893_456_019_075,
  );
});
