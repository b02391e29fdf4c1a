import assert from "node:assert/strict";
import { test } from "node:test";
import { compareTraces, findScriptChange } from "./differences.ts";
import type { IntendedDifference } from "./intended.ts";
import type { Sample, Trace } from "./recording.ts";
import type { Route } from "./routes.ts";

const HEALTHY: Route = { reached: ["a", "b"], preferred: ["a", "b"], usesStandby: false, lossRatio: 0 };
const LOSING: Route = { ...HEALTHY, preferred: ["a"], lossRatio: 0.5 };
const WITHOUT_B: Route = { ...HEALTHY, reached: ["a"], preferred: ["a"] };
const SPILLING: Route = { ...HEALTHY, reached: ["a", "b", "standby"], usesStandby: true };

type State = Partial<Omit<Sample, "atMs">>;

function onRoute(route: Route): State {
  return { routes: new Map([["cart", route]]) };
}

function withProblem(severity: "warning" | "critical"): State {
  return { problems: [{ severity, code: "EndpointsSilent", object: "cart" }] };
}

/** Each part is a number of seconds, and the state in that time. */
function traceOf(...parts: readonly (readonly [number, State])[]): Trace {
  const healthy = { situation: "", routes: new Map([["cart", HEALTHY]]), problems: [] };
  const states = parts.flatMap(([seconds, state]) => Array.from({ length: seconds }, () => state));
  return {
    samples: states.map((state, at) => ({ ...healthy, ...state, atMs: at * 1_000 })),
    writes: new Map(),
  };
}

function headlinesOf(
  today: Trace,
  release: Trace,
  list: readonly IntendedDifference[] = [],
): readonly string[] {
  return compareTraces(today, release, list).regressions.map((each) => each.split("\n")[0]!);
}

for (const [what, today, release, harm] of [
  ["failed pods in use", onRoute(LOSING), onRoute(WITHOUT_B), "loses connections"],
  ["a Service without endpoints", { routes: new Map() }, {}, "loses connections"],
  ["a working pod without traffic", onRoute(WITHOUT_B), {}, "moves healthy traffic"],
  ["a needless spill", onRoute(SPILLING), {}, "moves healthy traffic"],
  ["a new warning", withProblem("warning"), {}, "warns"],
  ["a warning that has become critical", withProblem("critical"), withProblem("warning"), "warns"],
] as const)
  test(`compareTraces reports ${what} after more than 10 s, and not the opposite`, () => {
    const [worse, better] = [traceOf([11, today]), traceOf([11, release])];
    assert.deepEqual(headlinesOf(worse, better), [`today's code ${harm} for 11 s longer`]);
    assert.deepEqual(headlinesOf(better, worse), []);
    assert.deepEqual(headlinesOf(traceOf([10, today], [1, release]), better), []);
  });

test("compareTraces does not let an improvement hide a regression at another time", () => {
  const today = traceOf([30, {}], [15, onRoute(LOSING)]);
  const release = traceOf([30, onRoute(LOSING)], [15, {}]);
  assert.deepEqual(headlinesOf(today, release), ["today's code loses connections for 15 s longer"]);
});

test("compareTraces excuses only the seconds that an intended difference covers", () => {
  const entry = { name: "hang", lastRelease: "", reason: "" };
  const list: IntendedDifference[] = [{ ...entry, covers: ({ situation }) => situation === "a pod hangs" }];
  const today = traceOf([20, { ...onRoute(LOSING), situation: "a pod hangs" }], [12, onRoute(LOSING)]);
  assert.deepEqual(headlinesOf(today, traceOf([32, {}]), list), [
    "today's code loses connections for 12 s longer",
  ]);
  assert.deepEqual(compareTraces(today, traceOf([32, {}]), list).intended, ["hang"]);
});

test("compareTraces reports a fifth more writes, if they are at least ten", () => {
  const withWrites = (count: number): Trace => ({ samples: [], writes: new Map([["services", count]]) });
  const compare = (today: number, release: number) => headlinesOf(withWrites(today), withWrites(release));
  assert.deepEqual(compare(120, 100), ["today's code makes 120 writes instead of 100"]);
  assert.deepEqual(compare(20, 10), ["today's code makes 20 writes instead of 10"]);
  assert.deepEqual([compare(119, 100), compare(19, 10)], [[], []]);
});

test("compareTraces lets an intended difference excuse the writes that save connections", () => {
  const entry = { name: "moves", lastRelease: "", reason: "" };
  const list: IntendedDifference[] = [{ ...entry, covers: ({ situation }) => situation === "a fault" }];
  const today = { ...traceOf([3, { situation: "a fault" }]), writes: new Map([["services", 20]]) };
  assert.deepEqual(headlinesOf(today, traceOf([3, onRoute(LOSING)]), list), []);
  assert.deepEqual(headlinesOf(today, traceOf([3, {}]), list), ["today's code makes 20 writes instead of 0"]);
});

test("findScriptChange finds a script that does something else, or ends at another time", () => {
  const trace = traceOf([3, { situation: "a rollout" }]);
  assert.equal(
    findScriptChange(trace, traceOf([3, { ...onRoute(LOSING), situation: "a rollout" }])),
    undefined,
  );
  assert.match(
    findScriptChange(trace, traceOf([3, { situation: "a drain" }]))!,
    /0 s, "a rollout".*"a drain"/,
  );
  assert.match(
    findScriptChange(trace, traceOf([2, { situation: "a rollout" }]))!,
    /with the release: the end$/,
  );
});
