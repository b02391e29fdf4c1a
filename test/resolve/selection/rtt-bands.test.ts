import assert from "node:assert/strict";
import { test } from "node:test";
import { bandText, rttBandOf, ShortestRtt, UNKNOWN_BAND } from "../../../src/resolve/selection/rtt-bands.ts";
import * as fc from "../../support/fast-check.ts";

const CASES: readonly {
  readonly rttMs: number | undefined;
  readonly before?: number;
  readonly text: string;
}[] = [
  { rttMs: 0.3, text: "up to 5 ms away" },
  { rttMs: 5, text: "up to 5 ms away" },
  { rttMs: 5.5, text: "5 to 10 ms away" },
  { rttMs: 90, text: "50 to 100 ms away" },
  { rttMs: 700, text: "over 500 ms away" },
  { rttMs: undefined, text: "distance not measured" },
  { rttMs: undefined, before: 2, text: "10 to 20 ms away" },
  { rttMs: 23.9, before: 2, text: "10 to 20 ms away" },
  { rttMs: 24.1, before: 2, text: "20 to 50 ms away" },
  { rttMs: 8.1, before: 2, text: "10 to 20 ms away" },
  { rttMs: 7.9, before: 2, text: "5 to 10 ms away" },
  { rttMs: 6.9, before: 0, text: "up to 5 ms away" },
  { rttMs: 3.1, before: 1, text: "5 to 10 ms away" },
  { rttMs: 2.9, before: 1, text: "up to 5 ms away" },
  { rttMs: 8, before: UNKNOWN_BAND, text: "5 to 10 ms away" },
];

for (const { rttMs, before, text } of CASES) {
  test(`rttBandOf puts ${rttMs} ms${before === undefined ? "" : `, before in band ${before},`} into ${text}`, () => {
    assert.equal(bandText(rttBandOf(rttMs, before)), text);
  });
}

test("rttBandOf is stable for the same round trip, and grows with it", async () => {
  const rtts = fc.double({ min: 0, max: 2_000, noNaN: true });
  await fc.assert(
    fc.property(rtts, rtts, fc.nat({ max: UNKNOWN_BAND }), (a, b, before) => {
      const band = rttBandOf(a, before);
      assert.equal(rttBandOf(a, band), band);
      assert.ok(band <= UNKNOWN_BAND);
      if (a <= b) assert.ok(rttBandOf(a) <= rttBandOf(b));
    }),
  );
});

test("ShortestRtt reports a shorter round trip at once, and a longer one after a minute", () => {
  const shortest = new ShortestRtt();
  assert.equal(shortest.add(150, 0), 150);
  assert.equal(shortest.add(2, 1_000), 2);
  for (let atMs = 5_000; atMs < 60_000; atMs += 5_000) assert.equal(shortest.add(80, atMs), 2);
  assert.equal(shortest.add(80, 60_000), 80);
});

test("ShortestRtt remembers the shortest round trip for a minute, however often it is measured", () => {
  const shortest = new ShortestRtt();
  const results = Array.from({ length: 61 }, (_, second) =>
    shortest.add(second === 1 ? 10 : 90, second * 1_000),
  );
  assert.deepEqual(results.slice(-2), [10, 90]);
});
