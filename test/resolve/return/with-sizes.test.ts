import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import type { SizeInput } from "../../../src/model/imported-service.ts";
import type { ClusterSize } from "../../../src/model/recovery.ts";
import { policyHash } from "../../../src/resolve/return/stored-sizes.ts";
import { withSizes } from "../../../src/resolve/return/with-sizes.ts";
import { WEST } from "../builders.ts";
import { makeCandidate, makeCluster, makeSize, NOW_MS } from "./builders.ts";

const TIME = { nowMs: NOW_MS, wallOffsetMs: 7 };

function sizeAfter(
  before: string,
  size: Partial<ClusterSize> | undefined,
  now = before,
  more: Partial<SizeInput> = {},
) {
  const last = [
    makeCluster(before, size && { size: makeSize({ policy: policyHash(DEFAULT_RULES), ...size }) }),
  ];
  return withSizes([makeCandidate(makeCluster(now))], DEFAULT_RULES, { last, ...TIME, ...more })[0]!.imported
    .size;
}

test("withSizes stores nothing while all pods work, or while it is unknown how many are needed", () => {
  assert.equal(sizeAfter("rrr", undefined), undefined);
  assert.equal(sizeAfter("rff", undefined), undefined);
  assert.equal(sizeAfter("rfff", undefined, "rrrf")?.pods, 4);
  assert.equal(sizeAfter("rrrr", undefined, "rrrf")?.pods, 4);
});

test("withSizes begins a size at once if a few pods start to work during a hold", () => {
  const eligibility = { kind: "recovering", untilMs: NOW_MS + 5_000, flapCount: 1 } as const;
  const held = { ...makeCandidate(makeCluster("rf")), eligibility };
  const [result] = withSizes([held], DEFAULT_RULES, { last: [makeCluster("ff")], ...TIME });
  assert.partialDeepStrictEqual(result?.imported.size, { phase: "out", pods: 2 });
});

test("withSizes fades missing pods out one by one, in at most 20 steps", () => {
  for (const [pods, passedMs, expected, nextMs] of [
    [6, 119_999, 6, 120_000],
    [6, 120_000, 5, 240_000],
    [41, 29_999, 41, 30_000],
    [41, 570_000, 3, 600_000],
  ] as const) {
    const sinceMs = NOW_MS - passedMs;
    assert.partialDeepStrictEqual(
      sizeAfter("r", { phase: "returning", pods, counted: pods, fade: { sinceMs } }),
      {
        present: 1,
        expected,
        nextChangeMs: sinceMs + nextMs,
        fadedAtMs: sinceMs + 600_007,
      },
    );
  }
});

test("withSizes names the next change of a size, and none while its tier is out", () => {
  const shrunk = { pods: 1, counted: 1, former: { pods: 6, sinceMs: NOW_MS } };
  assert.equal(sizeAfter("rrr", undefined, "rr")?.nextChangeMs, NOW_MS + 60_000);
  assert.equal(sizeAfter("r", shrunk)?.nextChangeMs, NOW_MS + 600_000);
  const { nextChangeMs, fadedAtMs } = sizeAfter("rrr", undefined, "")!;
  assert.deepEqual([nextChangeMs, fadedAtMs], [undefined, undefined]);
});

test("withSizes gives a forecast the size at the end of a return", () => {
  assert.equal(sizeAfter("", { phase: "out" }, "r")?.expected, 6);
  assert.equal(sizeAfter("", { phase: "out" }, "r", { isFinal: true }), undefined);
  assert.equal(sizeAfter("", { phase: "out" }, "rff", { isFinal: true })?.expected, 3);
});

test("withSizes takes a tier below minReady for out only if another tier reaches it", () => {
  const phaseBeside = (standby: string, policyTier: { index: number; title: string } | undefined) => {
    const candidates = [
      makeCandidate(makeCluster("rff")),
      makeCandidate(makeCluster(standby, { cluster: WEST }), { policyTier }),
    ];
    return withSizes(
      candidates,
      { ...DEFAULT_RULES, minReady: 2 },
      { last: [makeCluster("rrr")], ...TIME },
    )[0]!.imported.size?.phase;
  };
  const second = { index: 1, title: "second" };
  assert.deepEqual(
    [phaseBeside("rr", second), phaseBeside("r", second), phaseBeside("rr", undefined)],
    ["out", "short", "short"],
  );
});
