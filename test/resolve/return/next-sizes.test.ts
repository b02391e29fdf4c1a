import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES, type FailoverRules } from "../../../src/model/failover.ts";
import type { SizeState } from "../../../src/model/recovery.ts";
import { nextSizes } from "../../../src/resolve/return/next-sizes.ts";
import type { Observation } from "../../../src/resolve/return/observe-pods.ts";
import { defined, NOW_MS, makeObservation as seen } from "./builders.ts";

const OUT = { serves: false };
const PASSIVE = { mode: "activePassive" } as const;
const ago = (ms: number) => ({ sinceMs: NOW_MS - ms });
/** One pod is left of six, and the others have faded out. */
const SHRUNK = { pods: 1, counted: 1, former: { pods: 6, ...ago(1_000) } };

type Setting = Partial<FailoverRules> & { readonly serves?: boolean };

function nextOfTier(
  tier: readonly Observation[],
  { serves = true, ...rules }: Setting = {},
): readonly SizeState[] {
  return defined(nextSizes(tier, serves, { ...DEFAULT_RULES, ...rules }, NOW_MS));
}

const next = (cluster: Observation, setting?: Setting) => nextOfTier([cluster], setting)[0]!;
const text = ({ phase, pods, counted }: SizeState) => `${phase}, size ${pods}, ${counted} count`;

for (const [situation, cluster, setting, expected] of [
  ["half of the pods fail", seen({}, "6/6 3/6", { failed: 3 }), {}, "short, size 6, 6 count"],
  ["half of the pods are deleted", seen({}, "6/6 3/3", { deleted: 3 }), {}, "steady, size 6, 3 count"],
  [
    "a short tier loses another pod",
    seen({ phase: "short" }, "3/3 2/2", { deleted: 1 }),
    {},
    "short, size 6, 6 count",
  ],
  ["the last pods are deleted", seen({ counted: 3 }, "3/3 0/0", { deleted: 3 }), OUT, "out, size 6, 6 count"],
  ["there never was a pod", seen({ pods: 0, counted: 0 }, "0/0"), OUT, "steady, size 0, 0 count"],
  ["a first pod is back", seen({ phase: "out" }, "0/0 1/1"), {}, "returning, size 6, 6 count"],
  ["enough pods are back", seen({ phase: "returning" }, "1/1 5/5"), {}, "steady, size 6, 6 count"],
  [
    "the size is back, and more pods start",
    seen({ phase: "out", pods: 1 }, "0/6 1/6"),
    {},
    "short, size 1, 6 count",
  ],
  ["new pods fail", seen({ pods: 3, counted: 3 }, "6/6 4/6", { failed: 2 }), {}, "short, size 6, 6 count"],
  [
    "new pods may only have been replaced",
    seen({ pods: 3, counted: 3 }, "6/6 4/6", { failed: 2, isFailureCertain: false }),
    {},
    "steady, size 3, 3 count",
  ],
  ["an uncounted pod fails", seen({ counted: 2 }, "3/3 2/3", { failed: 1 }), {}, "short, size 6, 3 count"],
  ["replacements start for most of the size", seen({ counted: 3 }, "3/3 3/5"), {}, "short, size 6, 5 count"],
  ["too few replacements start", seen({ counted: 3 }, "3/3 3/4"), {}, "steady, size 6, 3 count"],
  [
    "six pods start, and one is ready",
    seen({ pods: 0, counted: 0 }, "0/0 1/6"),
    {},
    "short, size 1, 6 count",
  ],
  [
    "pods start as the last one fails",
    seen({ pods: 1, counted: 1 }, "1/1 0/6", { failed: 1 }),
    OUT,
    "out, size 1, 6 count",
  ],
  ["starting pods are deleted", seen({ pods: 1 }, "1/6 1/1"), {}, "steady, size 1, 1 count"],
  [
    "six pods start, and nothing fades",
    seen({ pods: 0, counted: 0 }, "0/0 1/6"),
    { returnMs: 0 },
    "short, size 6, 6 count",
  ],
  [
    "a pod is back, and nothing fades",
    seen({ phase: "out" }, "0/0 1/1"),
    { returnMs: 0 },
    "steady, size 6, 1 count",
  ],
  [
    "a failed pod recovers, and nothing fades",
    seen({ phase: "out" }, "0/6 1/6"),
    { returnMs: 0 },
    "short, size 6, 6 count",
  ],
  [
    "a cluster expires while its pods work, and nothing fades",
    seen({}, "6/6 0/0", { failed: 6 }),
    { returnMs: 0 },
    "steady, size 6, 0 count",
  ],
  ["a shrunk cluster is held", seen(SHRUNK, "1/1", { use: "held" }), OUT, "out, size 6, 6 count"],
  [
    "a shrunk cluster is held while more pods start than it had",
    seen({ ...SHRUNK, counted: 8 }, "1/8", { use: "held" }),
    OUT,
    "out, size 6, 8 count",
  ],
  ["a shrunk cluster is drained", seen(SHRUNK, "1/1", { use: "takenOut" }), OUT, "out, size 6, 6 count"],
  ["a shrunk cluster fails", seen(SHRUNK, "1/1 0/1", { failed: 1 }), OUT, "relapsed, size 1, 1 count"],
  [
    "a shrunk cluster is scaled to zero",
    seen(SHRUNK, "1/1 0/0", { deleted: 1 }),
    OUT,
    "out, size 1, 1 count",
  ],
  ["half of the former size fails", seen(SHRUNK, "3/3 0/3", { failed: 3 }), OUT, "out, size 3, 3 count"],
  [
    "a gradual return fails",
    seen({ phase: "returning" }, "1/1 0/1", { failed: 1 }),
    OUT,
    "out, size 6, 6 count",
  ],
  [
    "a return with all traffic fails",
    seen({ phase: "returning" }, "1/1 0/1", { failed: 1 }),
    { ...OUT, ...PASSIVE },
    "relapsed, size 6, 6 count",
  ],
  [
    "a short tier with all traffic fails",
    seen({ phase: "short" }, "1/1 0/1", { failed: 1 }),
    { ...OUT, ...PASSIVE },
    "out, size 6, 6 count",
  ],
] as const) {
  test(`nextSizes gives "${expected}" if ${situation}`, () =>
    assert.equal(text(next(cluster, setting)), expected));
}

const STEADY = seen({}, "6/6");
const HALF_MISSING = seen({}, "3/3");

for (const [situation, tier, expected] of [
  [
    "enough pods work in both",
    [STEADY, HALF_MISSING],
    ["steady, size 6, 6 count", "steady, size 6, 6 count"],
  ],
  [
    "the one that lacks pods is heavier",
    [STEADY, { ...HALF_MISSING, weight: 2 }],
    ["steady, size 6, 6 count", "short, size 6, 6 count"],
  ],
  [
    "one is scaled down",
    [seen({}, "6/6 5/5", { deleted: 1 }), HALF_MISSING],
    ["steady, size 6, 5 count", "steady, size 6, 3 count"],
  ],
  [
    "one is scaled down while the other is short",
    [seen({}, "6/6 5/5", { deleted: 1 }), seen({ phase: "short" }, "1/1")],
    ["steady, size 6, 5 count", "short, size 6, 6 count"],
  ],
  [
    "one has grown",
    [seen({ pods: 5, counted: 5 }, "6/6"), HALF_MISSING],
    ["steady, size 5, 5 count", "steady, size 6, 3 count"],
  ],
  [
    "one has grown too little",
    [seen({ pods: 1, counted: 1 }, "2/2"), seen({}, "1/1")],
    ["steady, size 1, 1 count", "short, size 6, 6 count"],
  ],
  [
    "one is drained",
    [STEADY, seen({ phase: "out" }, "1/1", { use: "takenOut" })],
    ["steady, size 6, 6 count", "steady, size 6, 1 count"],
  ],
  [
    "a drained one has grown",
    [seen({}, "5/5"), seen({}, "9/9", { use: "takenOut" })],
    ["steady, size 6, 6 count", "steady, size 6, 6 count"],
  ],
  [
    "one is held",
    [STEADY, { ...STEADY, use: "held" }],
    ["steady, size 6, 6 count", "short, size 6, 6 count"],
  ],
  [
    "one is held, and the other had shrunk",
    [seen(SHRUNK, "1/1"), { ...STEADY, use: "held" }],
    ["short, size 6, 6 count", "short, size 6, 6 count"],
  ],
  [
    "one returns",
    [seen({ phase: "returning" }, "1/1"), seen({ phase: "short" }, "1/1")],
    ["returning, size 6, 6 count", "returning, size 6, 6 count"],
  ],
  [
    "pods start beside working ones",
    [STEADY, seen({ pods: 0, counted: 0 }, "0/0 0/6")],
    ["steady, size 6, 6 count", "steady, size 0, 0 count"],
  ],
] as const) {
  test(`nextSizes decides for two clusters of a tier together if ${situation}`, () =>
    assert.deepEqual(nextOfTier(tier).map(text), expected));
}

test("nextSizes finds a relapse although only one cluster of the tier had shrunk, and had a pod", () => {
  const tier = [seen(SHRUNK, "1/1 0/1", { failed: 1 }), seen({}, "0/0")];
  assert.deepEqual(
    nextOfTier(tier, OUT).map(({ phase }) => phase),
    ["relapsed", "relapsed"],
  );
});

test("nextSizes runs the clock of missing pods only while their tier may get traffic, and a hold resets it", () => {
  const running = { phase: "returning", fade: ago(100) } as const;
  assert.equal(next(seen({}, "3/6")).fade, undefined);
  assert.deepEqual(next(seen({ phase: "short" }, "3/6 3/3")).fade, ago(0));
  assert.deepEqual(next(seen(running, "1/1")).fade, ago(100));
  assert.deepEqual(next(seen(running, "1/1 0/0"), OUT).fade, { pausedAfterMs: 100 });
  assert.deepEqual(next(seen({ phase: "out", fade: { pausedAfterMs: 100 } }, "0/0 1/1")).fade, ago(100));
  assert.deepEqual(next(seen(running, "1/1", { use: "held" }), OUT).fade, { pausedAfterMs: 0 });
});

test("nextSizes starts the clock again for more missing pods, unless the tier was out", () => {
  const fadeIn = (phase: SizeState["phase"], pods: string) =>
    next(seen({ phase, fade: ago(100) }, pods)).fade;
  assert.deepEqual(
    [fadeIn("short", "2/3 2/2"), fadeIn("short", "2/2"), fadeIn("returning", "2/3 2/2")],
    [ago(0), ago(100), ago(100)],
  );
});

test("nextSizes lowers the size after returnSeconds, and remembers it if the few pods have got more traffic", () => {
  const after = (ms: number, size: Partial<SizeState>, setting?: Setting) =>
    next(seen({ ...size, fade: ago(ms) }, "1/1"), setting);
  const one = { phase: "steady", pods: 1, counted: 1 };
  const withFormer = { ...one, former: { pods: 6, ...ago(0) } };
  assert.equal(after(599_999, { phase: "returning" }).pods, 6);
  assert.deepEqual(after(600_000, { phase: "returning" }, PASSIVE), withFormer);
  assert.deepEqual(after(600_000, { phase: "short" }), withFormer);
  assert.deepEqual(after(600_000, { phase: "short" }, PASSIVE), one);
  assert.deepEqual(after(600_000, { phase: "short", pods: 1 }), one);
});

test("nextSizes forgets a former size after returnSeconds, or once the cluster has enough pods for it", () => {
  const formerAfter = (ms: number, pods: string, size: Partial<SizeState> = {}) =>
    next(seen({ ...SHRUNK, former: { pods: 6, ...ago(ms) }, ...size }, pods)).former?.pods;
  assert.deepEqual([formerAfter(599_999, "4/4"), formerAfter(600_000, "4/4")], [6, undefined]);
  assert.deepEqual([formerAfter(0, "5/5"), formerAfter(0, "1/6", { pods: 6 })], [undefined, undefined]);
});

test("nextSizes keeps a relapse for returnSeconds from its start", () => {
  assert.deepEqual(next(seen(SHRUNK, "1/1 0/1", { failed: 1 }), OUT).former, { pods: 6, ...ago(0) });
  const after = (ms: number) =>
    next(seen({ phase: "relapsed", former: { pods: 6, ...ago(ms) } }, "0/6"), OUT);
  assert.deepEqual(after(599_999), {
    phase: "relapsed",
    pods: 6,
    counted: 6,
    former: { pods: 6, ...ago(599_999) },
  });
  assert.deepEqual(after(600_000), { phase: "out", pods: 6, counted: 6 });
});
