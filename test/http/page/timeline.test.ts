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
    "east: unreachable from north, west, 60s",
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

test("a headline counts the losses of a cluster, adds up their times, and begins with the ongoing one", () => {
  const againMs = HOUR_MS + 120_000;
  const history = documentOf([...lossOf("west"), lossOf("west", againMs)[0]!], againMs + 10_000);
  assert.partialDeepStrictEqual(buildTimeline([history], "").headlines, [
    { fromMs: againMs, count: 2, length: "70s", isLasting: true },
  ]);
});

test("the headlines begin with the services whose clients failed, the longest first, each with its own end", () => {
  const outage = (service: string, fromSeconds: number, toSeconds: number): readonly Change[] => [
    change(service, HOUR_MS + fromSeconds * 1_000, "critical"),
    change(service, HOUR_MS + toSeconds * 1_000, "ok"),
  ];
  const changes: readonly Change[] = [
    { kind: "pause", object: "east", atMs: HOUR_MS, level: "info", message: "paused" },
    ...lossOf("west"),
    ...outage("shop/cart", 0, 10),
    ...outage("shop/orders", 0, 25),
    ...outage("shop/cart", 100, 138),
  ];
  const { headlines } = buildTimeline([documentOf(changes, 2 * HOUR_MS)], "");
  assert.deepEqual(
    headlines.slice(0, 3).map(({ lane, count, length }) => `${lane}: ${count}, ${length}`),
    ["shop/cart: 2, 48s", "shop/orders: 1, 25s", "west: 1, 60s"],
  );
});

test("a lost cluster has the same level in its headline, its bar and its entry", () => {
  const { headlines, lanes, rows } = buildTimeline([documentOf(lossOf("west"), 2 * HOUR_MS)], "");
  assert.deepEqual(
    [headlines[0]!.level, lanes[0]!.spans[0]!.level, rows[0]!.level],
    ["warning", "warning", "warning"],
  );
});

/** shop/db fails and recovers. A minute later, it fails together with other services. */
function secondOutage(others: readonly string[]): ReturnType<typeof buildTimeline> {
  const changes = [
    change("shop/db", HOUR_MS, "critical"),
    change("shop/db", HOUR_MS + 20_000, "ok"),
    ...[...others, "shop/db"].map((service) => change(service, HOUR_MS + 80_000, "critical")),
  ];
  return buildTimeline([documentOf(changes, HOUR_MS + 90_000)], "");
}

test("a service that fails again together with many others is ongoing in its own lane", () => {
  const { headlines } = secondOutage(Array.from({ length: 7 }, (_, at) => `bulk/app-${at}`));
  assert.deepEqual(
    headlines.map(({ lane, isLasting, fromMs }) => [lane, isLasting, fromMs]),
    [
      ["shop/db", true, HOUR_MS + 80_000],
      ["bulk/app-0 and 6 more", true, HOUR_MS + 80_000],
    ],
  );
});

test("a service is not shown as normal during an outage whose entry does not list all its services", () => {
  const { lanes } = secondOutage(Array.from({ length: 60 }, (_, at) => `bulk/app-${at}`));
  assert.deepEqual(lanes.flatMap(({ name, spans }) => spans.map(({ state }) => `${name}: ${state}`)).sort(), [
    "11 more, not named: no working endpoint",
    "bulk/app-0 and 49 more: no working endpoint",
    "shop/db: no working endpoint",
    "shop/db: perhaps no working endpoint",
  ]);
});

test("an outage ends with a recovery whose entry does not name its services, although they fail again later", () => {
  const few = ["shop/web", "shop/worker"];
  const many = Array.from({ length: 60 }, (_, at) => `shop/app-${at}`);
  const changes = [
    ...few.map((service) => change(service, HOUR_MS)),
    ...many.map((service) => change(service, HOUR_MS + 60_000)),
    ...[...many, ...few].map((service) => change(service, HOUR_MS + 120_000, "ok")),
    ...few.map((service) => change(service, 9 * HOUR_MS)),
    ...few.map((service) => change(service, 9 * HOUR_MS + 60_000, "ok")),
  ];
  const { incidents } = buildTimeline([documentOf(changes, 10 * HOUR_MS)], "day");
  assert.deepEqual(incidents, [HOUR_MS, 9 * HOUR_MS]);
});
