import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ProbedEndpoint,
  ProbeSchedule,
  type ScheduleRules,
} from "../../../src/health/probes/probe-schedule.ts";
import * as fc from "../../support/fast-check.ts";

const RULES: ScheduleRules = {
  probe: { sampleCount: 3, failures: 3, successes: 1 },
  recoveryDelay: { initialMs: 5_000, maxMs: 300_000 },
};
const ROUND_MS = 5_000;

/** Node `a-2` is in zone `a`. */
function endpoint(host: number, node = "a-1"): ProbedEndpoint {
  return { key: `10.2.0.${host}`, address: `10.2.0.${host}`, port: 80, node, zone: node.slice(0, 1) };
}

/** A probe schedule and its endpoints. Probes of the endpoints in `dead` fail. */
class Bench {
  readonly schedule = new ProbeSchedule(0);
  readonly dead = new Set<string>();
  nowMs = 0;
  probeCount = 0;

  constructor(endpoints: readonly ProbedEndpoint[]) {
    this.schedule.update(endpoints, 0);
  }

  round(): readonly ProbedEndpoint[] {
    this.nowMs += ROUND_MS;
    const probed = this.schedule.next(RULES.probe.sampleCount, () => false);
    this.probeCount += probed.length;
    const results = new Map(probed.map(({ address }) => [address, !this.dead.has(address)]));
    this.schedule.recordRound(results, RULES, this.nowMs);
    return probed;
  }

  /** Number of rounds until exactly the dead endpoints are unresponsive. */
  roundsUntilFound(): number {
    for (let rounds = 1; rounds <= 1_000; rounds += 1) {
      this.round();
      if (
        this.schedule.unresponsive.size === this.dead.size &&
        this.dead.isSubsetOf(this.schedule.unresponsive)
      )
        return rounds;
    }
    assert.fail(`unresponsive: ${[...this.schedule.unresponsive].join(", ")}`);
  }
}

test("ProbeSchedule.unresponsive has an endpoint after three failures while others succeed", () => {
  const bench = new Bench([endpoint(1), endpoint(2)]);
  bench.dead.add("10.2.0.2");
  bench.round();
  bench.round();
  assert.deepEqual([...bench.schedule.unresponsive], []);
  bench.round();
  assert.deepEqual([...bench.schedule.unresponsive], ["10.2.0.2"]);
});

test("ProbeSchedule.unresponsive is empty if all endpoints fail, and only the sample is probed", () => {
  const endpoints = Array.from({ length: 30 }, (_, host) => endpoint(host));
  const bench = new Bench(endpoints);
  for (let round = 0; round < 5; round += 1) bench.round();
  for (const { address } of endpoints) bench.dead.add(address);
  bench.round();
  bench.probeCount = 0;
  for (let round = 0; round < 10; round += 1) bench.round();
  assert.ok(bench.probeCount <= 10 * (3 + 1), String(bench.probeCount));
  bench.dead.clear();
  bench.round();
  assert.equal(bench.schedule.unresponsive.size, 0, "rounds without a success count for no endpoint");
});

test("ProbeSchedule.next alternates zones and nodes, and reaches every endpoint", () => {
  const nodes = ["a-1", "a-1", "a-1", "a-1", "b-1", "b-2", "c-1"];
  const bench = new Bench(nodes.map((node, host) => endpoint(host, node)));
  const first = bench.round();
  assert.deepEqual(new Set(first.map(({ zone }) => zone)), new Set(["a", "b", "c"]));
  const probed = new Set([...first, ...bench.round(), ...bench.round()]);
  assert.equal(probed.size, nodes.length);
});

test("ProbeSchedule.unresponsive drops an endpoint after a recovery delay that grows with each failure", () => {
  const bench = new Bench([endpoint(1), endpoint(2)]);
  const roundsAway = () => {
    bench.dead.add("10.2.0.2");
    while (bench.schedule.unresponsive.size === 0) bench.round();
    bench.dead.clear();
    let rounds = 0;
    for (; bench.schedule.unresponsive.size > 0; rounds += 1) bench.round();
    return rounds;
  };
  assert.deepEqual([roundsAway(), roundsAway(), roundsAway()], [2, 3, 5]);
});

test("ProbeSchedule.update forgets the failures of a removed endpoint", () => {
  const bench = new Bench([endpoint(1), endpoint(2)]);
  bench.dead.add("10.2.0.2");
  bench.roundsUntilFound();
  bench.schedule.update([endpoint(1)], bench.nowMs);
  assert.equal(bench.schedule.unresponsive.size, 0);
  bench.schedule.update([endpoint(1), endpoint(2)], bench.nowMs);
  assert.equal(bench.schedule.unresponsive.size, 0);
});

test("ProbeSchedule.recordRound ignores probes that could not be sent", () => {
  const schedule = new ProbeSchedule(0);
  schedule.update([endpoint(1), endpoint(2)], 0);
  for (let round = 0; round < 10; round += 1) {
    const results = new Map([
      ["10.2.0.1", true],
      ["10.2.0.2", undefined],
    ]);
    assert.equal(schedule.recordRound(results, RULES, round * ROUND_MS), false);
  }
  assert.equal(schedule.unresponsive.size, 0);
});

test("ProbeSchedule.unresponsive becomes exactly the dead endpoints, with a bounded number of probes", () => {
  const endpoints = fc.uniqueArray(
    fc.record(
      { host: fc.nat(200), node: fc.constantFrom("a-1", "a-2", "b-1", "c-1"), isDead: fc.boolean() },
      { noNullPrototype: true },
    ),
    { minLength: 2, maxLength: 60, selector: ({ host }) => host },
  );
  fc.assert(
    fc.property(endpoints, (all) => {
      const [alive, ...others] = all;
      const bench = new Bench(all.map(({ host, node }) => endpoint(host, node)));
      for (const { host, isDead } of others) if (isDead) bench.dead.add(`10.2.0.${host}`);
      assert.ok(!bench.dead.has(`10.2.0.${alive!.host}`));
      // Rounds without a success do not count, so it can take long until a live endpoint is probed.
      const rounds = bench.roundsUntilFound();
      assert.ok(bench.probeCount <= rounds * (3 + 1 + 16));
      bench.dead.clear();
      bench.roundsUntilFound();
    }),
  );
});
