import assert from "node:assert/strict";
import { test } from "node:test";
import { memberProblems } from "../../src/problems/peer-problems.ts";
import { startIdleSet } from "./detection.ts";
import type { Simulation } from "./simulation.ts";

const [CENTRE, WEST, NORTH] = ["c0000", "c0001", "c0002"];

function problemsIn(star: Simulation, name: string): readonly string[] {
  const members = star.cluster(name).core!.members();
  return members
    .flatMap((member) => (member.self ? [] : memberProblems(member, { members, nowMs: 0 })))
    .map(({ severity, code }) => `${severity} ${code}`);
}

test("a team requests the head of another team once, and reports it only as information", () => {
  const star = startIdleSet(3, { centres: [CENTRE], isSettled: false }, 40_000);
  const requests = () =>
    star
      .cluster(WEST)
      .core!.counters.frames.find((each) => each.direction === "sent" && each.kind === "want");
  const before = requests()?.value;
  star.change(star.cluster(NORTH), "shop/cart");
  star.advance(60_000);
  assert.equal(requests()?.value, before);
  assert.deepEqual(problemsIn(star, WEST), ["info OtherTeams"]);
  assert.deepEqual(problemsIn(star, CENTRE), []);
  star.assertAgreement();
});

test("two teams that cannot dial each other share their exports within seconds of a join", () => {
  const star = startIdleSet(3, { centres: [CENTRE], outboundOnly: [WEST, NORTH], isSettled: false }, 40_000);
  star.change(star.cluster(NORTH), "shop/cart");
  star.joinTeams(WEST, NORTH);
  star.advance(3_000);
  star.assertAgreement();
  assert.deepEqual([star.cluster(WEST).core!.isTeam, problemsIn(star, WEST)], [false, []]);
});

test("a team that connects before its centre has a log receives that log without waiting for a beacon", () => {
  const star = startIdleSet(3, { centres: [CENTRE], slowClaims: 0, isSettled: false }, 2_000);
  star.change(star.cluster(CENTRE), "shop/cart");
  for (const [a, syncMs] of [
    [CENTRE, 3_000],
    [WEST, 100],
  ] as const)
    star.inject({ atMs: 0, kind: "crash", a, isSilent: false, forMs: 100, syncMs });
  star.advance(5_000);
  star.assertAgreement();
});

test("a centre with two replicas keeps the session that it has dialed to check a team", () => {
  const star = startIdleSet(3, { centres: [CENTRE], replicated: [CENTRE] }, 10_000);
  star.inject({ atMs: 0, kind: "expire", a: NORTH, forMs: 6_000 });
  star.advance(20_000);
  const settled = star.notes.length;
  star.advance(20_000);
  assert.deepEqual(star.notes.slice(settled), []);
  star.assertAgreement();
});
