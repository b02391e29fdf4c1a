import assert from "node:assert/strict";
import { test } from "node:test";
import pino from "pino";
import { ClusterDnsCheck } from "../../src/dns/cluster-dns-check.ts";
import type { Forwarding } from "../../src/dns/pod-resolver.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const FORWARDED: Forwarding = { kind: "forwarded" };
const WRONG: Forwarding = { kind: "wrong", reason: "another server" };
const LOST: Forwarding = { kind: "lost", reason: "no reply" };
const HOUR_MS = 3_600_000;

interface World {
  /** The queries get these results in turn. */
  results: readonly Forwarding[];
  isReachable: boolean;
  isServing: boolean;
  importAgeMs?: number;
}

function startCheck(given: Partial<World>) {
  const clock = new VirtualClock();
  const world: World = { results: [FORWARDED], isReachable: true, isServing: true, ...given };
  const messages: string[] = [];
  const startedAtMs = clock.wall();
  let queries = 0;
  const check = new ClusterDnsCheck({
    zone: "clusterset.local",
    clock,
    log: pino({ base: null }, { write: (line: string) => messages.push(JSON.parse(line).msg) }),
    isServing: () => world.isServing,
    firstImportAtMs: () => (world.importAgeMs === undefined ? undefined : startedAtMs - world.importAgeMs),
    resolver: {
      servers: [{ host: "127.0.0.1", port: 53 }],
      isReachable: async () => world.isReachable,
      async checkForwarding() {
        const result = world.results[queries++ % world.results.length]!;
        if (result.kind === "lost") await clock.sleep(2_000);
        return result;
      },
    },
  });
  /** Returns the successive states during that time. */
  const statesDuring = async (seconds: number): Promise<string> => {
    const states = [check.result.state];
    for (let second = 0; second < seconds; second += 1) {
      await clock.advance(1_000);
      if (check.result.state !== states.at(-1)) states.push(check.result.state);
    }
    return states.join(" ");
  };
  return { world, messages, statesDuring, [Symbol.dispose]: () => check[Symbol.dispose]() };
}

for (const [what, results] of [
  ["another server answers", [WRONG]],
  ["queries get no reply", [LOST]],
  ["one of two DNS pods has lost the block", [FORWARDED, WRONG]],
] as const)
  test(`ClusterDnsCheck reports within 15 s that ${what}, logs it once, and reports the repair`, async () => {
    using check = startCheck({});
    assert.equal(await check.statesDuring(30), "pending verified");
    check.world.results = results;
    assert.equal(await check.statesDuring(15), "verified broken");
    assert.equal(await check.statesDuring(300), "broken");
    check.world.results = [FORWARDED];
    assert.equal(await check.statesDuring(9), "broken verified");
    assert.equal(check.messages.length, 2);
    assert.match(check.messages[0]!, /^cluster DNS does not forward the zone/);
    assert.equal(check.messages[1], "cluster DNS forwards the zone again");
  });

test("ClusterDnsCheck ignores lost packets, a short gap, and the daemon's own shutdown", async () => {
  using check = startCheck({ results: [LOST, FORWARDED, LOST], importAgeMs: HOUR_MS });
  assert.equal(await check.statesDuring(300), "pending verified");
  check.world.results = [WRONG];
  assert.equal(await check.statesDuring(8), "verified");
  check.world.results = [FORWARDED];
  assert.equal(await check.statesDuring(30), "verified");
  Object.assign(check.world, { results: [WRONG], isServing: false });
  assert.equal(await check.statesDuring(60), "verified");
});

test("ClusterDnsCheck calls forwarding that never worked broken only once imports exist", async () => {
  using check = startCheck({ results: [WRONG] });
  assert.equal(await check.statesDuring(600), "pending unverified");
  check.world.importAgeMs = -600_000;
  assert.equal(await check.statesDuring(3), "unverified broken");
});

test("ClusterDnsCheck waits for CoreDNS to reload after an installation, also while its pods differ", async () => {
  using check = startCheck({ results: [WRONG], importAgeMs: 0 });
  assert.equal(await check.statesDuring(90), "pending unverified");
  check.world.results = [FORWARDED, FORWARDED, FORWARDED, FORWARDED, FORWARDED, WRONG];
  assert.equal(await check.statesDuring(60), "unverified");
  check.world.results = [FORWARDED];
  assert.equal(await check.statesDuring(60), "unverified verified");
});

test("ClusterDnsCheck waits for a slow start and for the Service's endpoints, but not longer", async () => {
  using check = startCheck({ results: [LOST], importAgeMs: HOUR_MS, isServing: false });
  assert.equal(await check.statesDuring(600), "pending");
  check.world.isServing = true;
  assert.equal(await check.statesDuring(40), "pending unverified");
  assert.equal(await check.statesDuring(15), "unverified broken");
});

test("ClusterDnsCheck does not call forwarding broken if the daemon has never reached the cluster's DNS", async () => {
  using check = startCheck({ results: [LOST], importAgeMs: HOUR_MS, isReachable: false });
  assert.equal(await check.statesDuring(600), "pending unverified");
});
