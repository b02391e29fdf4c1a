import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RULES } from "../../../src/model/failover.ts";
import type { ImportedCluster, ImportedEndpoint } from "../../../src/model/imported-service.ts";
import { countForMinReady, observe } from "../../../src/resolve/return/observe-pods.ts";
import type { Candidate } from "../../../src/resolve/selection/plan.ts";
import { CART, NORTH } from "../builders.ts";
import { makeCandidate, makeCluster, parsePods } from "./builders.ts";

const UNREACHABLE = { eligibility: { kind: "unreachable", sinceMs: 0 } } as const;
const HELD = { eligibility: { kind: "recovering", untilMs: 1, flapCount: 1 } } as const;

/** Letters are pods, and `3/6` is a load balancer with three ready pods of six. */
function clusterOf(pods: string): ImportedCluster {
  if (!pods.includes("/")) return makeCluster(pods);
  const { working, present } = parsePods(pods);
  return makeCluster(working > 0 ? "r" : "f", { backingPods: { ready: working, total: present } });
}

function observeChange(
  before: string | undefined,
  now: string | ImportedCluster,
  more: Partial<Candidate> = {},
  serves = true,
) {
  const last = [makeCluster("r", { cluster: NORTH }), ...(before === undefined ? [] : [clusterOf(before)])];
  const candidate = makeCandidate(typeof now === "string" ? clusterOf(now) : now, more);
  return observe(candidate, serves, DEFAULT_RULES, { last, nowMs: 0, wallOffsetMs: 0 });
}

function withMarks(...marks: readonly Partial<ImportedEndpoint>[]): ImportedCluster {
  const cluster = makeCluster("r".repeat(marks.length));
  return { ...cluster, endpoints: cluster.endpoints.map((each, at) => ({ ...each, ...marks[at] })) };
}

for (const [before, now, failed, deleted] of [
  ["rrr", "rrf", 1, 0],
  ["rrr", "rrn", 1, 0],
  ["rrr", "rr", 0, 1],
  ["rrr", "rrt", 0, 1],
  ["rrr", "rrtf", 0, 1],
  ["rrf", "rfr", 1, 0],
  ["rrf", "r-r", 0, 1],
  ["rrr", "rrrr", 0, 0],
  ["rrr", "rr-r", 0, 0],
  ["3/4", "1/3", 1, 1],
  ["3/3", "3/5", 0, 0],
  ["3/5", "2/2", 0, 1],
  ["3/3", "0/3", 3, 0],
  [undefined, "rnn", 2, 0],
  [undefined, "rff", 0, 0],
] as const) {
  test(`observe finds ${failed} failed and ${deleted} deleted pods between ${before ?? "a start"} and ${now}`, () => {
    assert.partialDeepStrictEqual(observeChange(before, now), { failed, deleted });
  });
}

test("observe takes the pods of an unreachable cluster for failed, and those of an expired one for missing", () => {
  const expired = { eligibility: { kind: "expired", sinceMs: 0 } } as const;
  assert.partialDeepStrictEqual(observeChange("rr", "rr", UNREACHABLE), { failed: 2, now: parsePods("0/2") });
  assert.partialDeepStrictEqual(observeChange("2/2", "2/2", UNREACHABLE), {
    failed: 2,
    now: parsePods("0/2"),
  });
  assert.partialDeepStrictEqual(observeChange("rr", "rr", expired), {
    failed: 2,
    now: parsePods("0/0"),
    use: "normal",
  });
});

test("observe counts a failed pod as working if Freeze covers it", () => {
  const cluster = withMarks({}, { failure: "noRoute" }, { failure: "noRoute", isCovered: true });
  assert.deepEqual(observeChange("rrr", cluster).now, parsePods("2/3"));
});

test("observe is sure of a failure behind a load balancer only if no pod is left", () => {
  const isCertain = (before: string, now: string) => observeChange(before, now).isFailureCertain;
  assert.deepEqual(
    [isCertain("rr", "rf"), isCertain("2/2", "1/2"), isCertain("2/2", "0/2")],
    [true, false, true],
  );
});

test("observe has no history while too few pods have ever worked, unless these lose their traffic", () => {
  const historyOf = (...change: Parameters<typeof observeChange>) => {
    const { lacksHistory, size } = observeChange(...change);
    return [lacksHistory, size.pods];
  };
  assert.deepEqual(historyOf("rff", "rf"), [true, 2]);
  assert.deepEqual(historyOf("fff", "ff", {}, false), [true, 2]);
  assert.deepEqual(historyOf("rff", "ff"), [false, 3]);
  assert.deepEqual(historyOf("rff", "rf", {}, false), [false, 3]);
  assert.deepEqual(historyOf("rrr", "rr"), [false, 3]);
});

test("observe tells a held cluster from one that is drained or has weight 0", () => {
  const drained = { eligibility: { kind: "draining", reason: "", by: "us" } } as const;
  const uses = [{}, HELD, drained, { weight: 0 }].map((more) => observeChange("r", "r", more).use);
  assert.deepEqual(uses, ["normal", "held", "takenOut", "takenOut"]);
});

test("countForMinReady counts what only the health check has left out, while one pod is in use", () => {
  const count = (cluster: ImportedCluster, more?: Partial<Candidate>) =>
    countForMinReady(makeCandidate(cluster, more));
  const dead = { failure: "noRoute" } as const;
  for (const other of [{}, { failure: "silent" }, { failure: "probeFailed" }] as const)
    assert.equal(count(withMarks(dead, other)), 2);
  assert.equal(count(withMarks(dead, dead)), 0);
  assert.deepEqual([count(clusterOf("rrnf")), count(clusterOf("3/4"))], [2, 3]);
  for (const more of [UNREACHABLE, HELD, { weight: 0 }]) assert.equal(count(clusterOf("rr"), more), 0);
});

test("after a restart, observe does not count the pods that a cluster got during its outage as failed", () => {
  const candidate = makeCandidate(makeCluster("rrrrr"), UNREACHABLE);
  const { cluster } = candidate.imported;
  const size = { cluster, service: CART, view: "import", phase: "steady", pods: 2 } as const;
  const input = { last: [], nowMs: 0, wallOffsetMs: 0, stored: new Map([[cluster, size]]) };
  assert.equal(observe(candidate, false, DEFAULT_RULES, input).failed, 2);
});
