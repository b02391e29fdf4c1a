import assert from "node:assert/strict";
import { test } from "node:test";
import { readOptions } from "./options.ts";
import { FAULT_KINDS, type Fault, formatPlan, parsePlan, planSeed, traitsOf } from "./plan.ts";

const SEEDS = Array.from({ length: 48 }, (_, at) => at + 1);
const plans = SEEDS.map((seed) => planSeed(seed));
const upgrades = SEEDS.map((seed) => planSeed(seed, true));
const endOf = ({ atSeconds, seconds }: Fault): number => atSeconds + seconds;

test("planSeed returns the same faults only for the same seed", () => {
  assert.deepEqual(planSeed(1), plans[0]);
  assert.equal(new Set(plans.map(({ faults }) => JSON.stringify(faults))).size, SEEDS.length);
});

test("planSeed plans overlapping faults, one of which lasts over two minutes", () => {
  for (const { faults } of [...plans, ...upgrades]) {
    assert.equal(faults.filter(({ seconds }) => seconds > 120).length, 1);
    assert.ok(faults.slice(1).some((fault, at) => fault.atSeconds < endOf(faults[at]!)));
  }
});

test("planSeed uses every kind of fault, and upgrades only on request", () => {
  const used = new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
  assert.deepEqual(
    FAULT_KINDS.filter((kind) => !used.has(kind)),
    ["upgrade"],
  );
});

test("planSeed leaves each long fault alone past the deadline in one round, and disturbs it in the next", () => {
  const isAlone = plans.slice(0, 24).map(({ faults }) => faults[1]!.atSeconds > 150);
  assert.deepEqual(isAlone, [...Array<boolean>(12).fill(true), ...Array<boolean>(12).fill(false)]);
});

test("planSeed gives a cluster at most one exclusive fault", () => {
  for (const { faults } of [...plans, ...upgrades]) {
    const clusters = faults.filter(({ kind }) => traitsOf(kind).isExclusive).map(({ cluster }) => cluster);
    assert.deepEqual(clusters, [...new Set(clusters)]);
  }
});

test("planSeed upgrades the replicas of a cluster one after the other, and before any half failure", () => {
  for (const { clusters, faults } of upgrades) {
    for (const id of clusters) {
      const own = faults.filter(({ cluster }) => cluster === id);
      const [first, second] = own.filter(({ kind }) => kind === "upgrade");
      assert.ok(endOf(first!) <= second!.atSeconds);
      assert.deepEqual(
        own.filter(({ kind, atSeconds }) => traitsOf(kind).isHalfFailure && atSeconds < endOf(second!)),
        [],
      );
    }
  }
});

test("parsePlan reads what formatPlan prints", () => {
  for (const plan of [...plans, ...upgrades]) assert.deepEqual(parsePlan(`${formatPlan(plan)}\n`), plan);
});

test("parsePlan names what is wrong", () => {
  const parse = (line: string) => () => parsePlan(`seed 1 clusters 2\n${line}`);
  assert.throws(() => parsePlan(""), /first line/);
  assert.throws(parse("kill east"), /A fault must be like .*: got "kill east"/);
  assert.throws(parse("at 0 for 5 melt east leader"), /kind must be one of kill, .*: got "melt"/);
  assert.throws(parse("at 0 for 5 kill north leader"), /cluster must be one of east, west: got "north"/);
});

test("readOptions refuses a run without seeds, and an upgrade without a release", () => {
  assert.throws(() => readOptions(["--seeds", "0"]), /--seeds must be an integer/);
  assert.throws(() => readOptions(["--upgrade"]), /needs --release/);
});
