import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, gapEntry } from "../../../src/history/entry.ts";
import { buildTimeline } from "../../../src/http/page/timeline.ts";
import { change, documentOf } from "../../history/builders.ts";

const HOUR_MS = 3_600_000;

function lossOf(object: string, atMs = HOUR_MS): readonly Change[] {
  return [
    { kind: "peer", object, atMs, level: "warning", message: "lost" },
    { kind: "peer", object, atMs: atMs + 60_000, level: "ok", message: "back" },
  ];
}

function headlinesOf(lostPeers: Readonly<Record<string, readonly string[]>>): readonly string[] {
  const histories = Object.entries(lostPeers).map(([cluster, peers]) => ({
    ...documentOf(
      peers.flatMap((peer) => lossOf(peer)),
      2 * HOUR_MS,
    ),
    cluster,
  }));
  return buildTimeline(histories, "").headlines.map(
    ({ lane, label, length }) => `${lane}: ${label}, ${length}`,
  );
}

test("buildTimeline shows the loss of a cluster that was cut off, and both sides of an even split", () => {
  assert.deepEqual(headlinesOf({ east: ["north", "west"], north: ["east"], west: ["east"] }), [
    "east: unreachable from north, west, 1 min",
  ]);
  assert.equal(headlinesOf({ east: ["west"], west: ["east"] }).length, 2);
});

test("buildTimeline begins with the last incident, although an older failure still lasts", () => {
  const history = documentOf(
    [change("shop/old", 1), ...lossOf("west"), ...lossOf("north", 5 * HOUR_MS)],
    9 * HOUR_MS,
  );
  const { incidents, range, headlines } = buildTimeline([history], "");
  assert.deepEqual(
    [incidents, range, headlines[0]!.lane],
    [[1, HOUR_MS, 5 * HOUR_MS], String(5 * HOUR_MS), "north"],
  );
  assert.equal(buildTimeline([history], String(HOUR_MS)).headlines[0]!.lane, "west");
});

test("buildTimeline shows no cluster as normal while no daemon recorded", () => {
  const quiet = documentOf([], HOUR_MS);
  const withGap = { ...quiet, entries: [gapEntry(1_000, 60_000)] };
  const markedIn = (...histories: readonly (typeof quiet)[]): readonly string[] =>
    buildTimeline(histories, "").lanes.flatMap(({ name, spans }) => (spans.length > 0 ? name : []));
  assert.deepEqual(markedIn(withGap), ["east", "north", "west"]);
  assert.deepEqual(markedIn(withGap, { ...quiet, cluster: "west" }), ["east"]);
  const later = { ...quiet, cluster: "west", entries: [gapEntry(30_000, 900_000)] };
  assert.partialDeepStrictEqual(buildTimeline([withGap, later], "").lanes, [
    { name: "north", spans: [{ fromMs: 30_000, toMs: 60_000 }] },
  ]);
});

test("buildTimeline prefers an ongoing loss to a longer one that has ended", () => {
  const againMs = HOUR_MS + 120_000;
  const history = documentOf([...lossOf("west"), lossOf("west", againMs)[0]!], againMs + 10_000);
  assert.partialDeepStrictEqual(buildTimeline([history], "").headlines, [
    { fromMs: againMs, isLasting: true },
  ]);
});
