import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLaws } from "./laws/laws.ts";
import { playFailover } from "./play.ts";

const LAW_SEEDS = [50, 64, 95, 111];

test("a forecast is true for a cluster that fails in its hold under Freeze", () =>
  playFailover(7_000_125, "laws"));

test("a drain does not hide the hold of an outage during a pause", () => playFailover(7_000_388, "laws"));

test("a restart does not count the pods that a cluster got while its path was broken", () =>
  playFailover(8_000_133, "laws"));

test("a forecast keeps the failures that the health check has found in a lost cluster", () =>
  playFailover(8_000_300, "laws"));

test("a restart does not turn a broken path into an outage for outside clients", () =>
  playFailover(9_000_346, "laws"));

test("the forecast for the end of a pause has no hold for pods whose nodes are still down", () =>
  playFailover(30_143, "laws"));

test("the law about pauses excepts a hold that ended during an isolation", () =>
  playFailover(30_148, "laws"));

test("the law about pauses excepts the hold after an isolation that began during a hold", () =>
  playFailover(41_078, "laws"));

test("no missing pod counts with returnSeconds 0 if a pause lets a silent cluster expire", () =>
  playFailover(30_177, "laws"));

test("the law about losses excepts a frozen standby with too few pods for a return", () =>
  playFailover(30_458, "laws"));

test("each law applies to some of the histories", async () => {
  const laws = new Set<string>();
  for (const seed of LAW_SEEDS) for (const law of (await checkLaws(seed)).keys()) laws.add(law);
  assert.equal(laws.size, 7);
});
