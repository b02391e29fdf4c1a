import assert from "node:assert/strict";
import { test } from "node:test";
import { CONNECTION_LIMITS, ENDPOINTS_PER_PEER } from "../../src/checks/endpoint-choice.ts";
import { MAX_DUE_CHECKS } from "../../src/checks/path-check.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { EAST, silentFor, WEST } from "../resolve/builders.ts";
import { DAEMONS, exportOf, isDaemon, memberOf, PODS, World } from "./world.ts";

test("PathCheck connects once to a few endpoints, and never again while the path works", async () => {
  using world = new World();
  await world.run(600);
  assert.deepEqual(world.states, ["working"]);
  assert.deepEqual(world.acceptedByEndpoints, PODS.slice(0, ENDPOINTS_PER_PEER));
  assert.deepEqual(
    world.west.tried.map(({ address }) => address),
    ["10.2.0.1:7301", "10.2.0.2:7301", "10.2.1.1:8080", "10.2.1.2:8080", "10.2.1.3:8080"],
  );
});

test("PathCheck reports a path that stopped working within 10 s, and its repair", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  await world.run(10);
  assert.partialDeepStrictEqual(world.west, { state: "broken", servicesInUse: 1 });
  assert.match(
    world.west.message,
    /no longer reach the pods of west.*shop\/cart at 10.2.1.1:8080: connection timed out/,
  );
  world.isDropped = () => false;
  await world.run(15);
  assert.deepEqual([world.states[0], world.states[1], world.states.at(-1)], ["working", "broken", "working"]);
});

test("PathCheck reports a broken path to one node", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = (host) => host.endsWith(".2");
  await world.run(20);
  assert.match(world.west.message, /no longer reach some pods of west/);
});

test("PathCheck reports a path that never worked as not verified, and as broken if it worked before a restart", async () => {
  for (const hasWorked of [false, true]) {
    using world = new World({ stored: hasWorked ? "worked" : "unknown" });
    world.isDropped = () => true;
    await world.run(60);
    assert.equal(world.west.state, hasWorked ? "broken" : "notVerified");
    assert.ok(!world.states.includes("working"));
  }
});

test("PathCheck does not verify a path on which only the daemons respond, until an endpoint does", async () => {
  using world = new World();
  world.isDropped = (host) => !isDaemon(host);
  await world.run(30);
  assert.equal(world.west.state, "notVerified");
  world.isDropped = () => false;
  await world.run(15);
  assert.equal(world.west.state, "working");
});

test("PathCheck does not report a broken path while the endpoints respond, or for a short loss", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  await world.run(4);
  world.isDropped = () => false;
  await world.run(10);
  assert.deepEqual(world.states, ["working"]);
  world.attempts.length = 0;
  world.isDropped = isDaemon;
  await world.run(300);
  assert.deepEqual(world.states, ["working", "notVerified"]);
  assert.equal(world.acceptedByEndpoints.length, ENDPOINTS_PER_PEER);
});

test("PathCheck does not report a broken path while a peer without endpoints restarts at new addresses", async () => {
  using world = new World({ pods: [] });
  await world.run(10);
  world.isDropped = isDaemon;
  world.setWest("restarting");
  await world.run(50);
  world.setWest("connected");
  await world.run(6);
  world.setWest("connected", ["10.2.0.3"]);
  await world.run(5);
  assert.deepEqual(world.states, ["working", "notVerified", "working"]);
});

test("PathCheck notices pods that stop after their cluster has announced a restart", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = isDaemon;
  world.setWest("restarting");
  await world.run(25);
  world.isDropped = () => true;
  await world.run(15);
  assert.equal(world.west.state, "broken");
});

test("PathCheck ends a broken path when the daemons respond again, even if the endpoints never admitted it", async () => {
  using world = new World();
  world.setWest("connected", DAEMONS.slice(0, 1));
  for (const isDropped of [
    (host: string) => !isDaemon(host),
    () => true,
    (host: string) => !isDaemon(host),
  ]) {
    world.isDropped = isDropped;
    await world.run(40);
  }
  assert.deepEqual(world.states, ["notVerified", "broken", "notVerified"]);
});

test("PathCheck does not report a broken path in a restart, after endpoints that admit it were replaced by others", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = (host) => !isDaemon(host);
  world.import([exportOf(WEST, ["10.2.2.1"])]);
  await world.run(10);
  world.isDropped = () => true;
  world.setWest("restarting");
  await world.run(50);
  assert.deepEqual(world.states, ["working", "notVerified"]);
});

test("PathCheck checks a peer that returns from an outage before it reports a broken path", async () => {
  for (const isRepaired of [true, false]) {
    using world = new World();
    await world.run(10);
    world.isDropped = () => true;
    world.setWest("unreachable");
    await world.run(60);
    assert.equal(world.west.state, "broken");
    world.isDropped = () => !isRepaired;
    world.setWest("connected");
    for (let second = 0; second < 2; second += 1) {
      assert.notEqual(world.west.state, "broken");
      await world.run(1);
    }
    await world.run(10);
    assert.equal(world.west.state, isRepaired ? "working" : "broken");
  }
});

test("PathCheck checks a new peer while another one keeps changing its addresses", async () => {
  using world = new World();
  for (let round = 0; round < 5; round += 1) {
    const checkAddresses = Array.from({ length: MAX_DUE_CHECKS }, (_, at) => `10.2.${round + 2}.${at}:7301`);
    world.check.membersChanged([
      memberOf(WEST, "connected", { checkAddresses }),
      memberOf(EAST, "connected", { checkAddresses: ["10.1.0.1:7301"] }),
    ]);
    await world.run(1);
  }
  assert.equal(world.check.viewOf(EAST).state, "working");
});

test("PathCheck replaces an endpoint that is gone, and counts no traffic to a cluster after a failover", async () => {
  using world = new World();
  await world.run(5);
  world.import([exportOf(WEST, PODS.slice(1))]);
  await world.run(5);
  assert.deepEqual(world.acceptedByEndpoints, PODS);
  world.import([exportOf(WEST, PODS), exportOf(EAST, ["10.1.1.1"])], { facts: [silentFor(WEST, 1_000)] });
  await world.run(2);
  assert.equal(world.west.servicesInUse, 0);
});

test("PathCheck limits the connections to an endpoint, however often the state changes", async () => {
  using world = new World({ pods: PODS.slice(0, 1) });
  for (let round = 0; round < CONNECTION_LIMITS.total; round += 1) {
    world.isDropped = isDaemon;
    await world.run(8);
    world.isDropped = () => false;
    await world.run(4);
  }
  assert.equal(world.acceptedByEndpoints.length, CONNECTION_LIMITS.total);
  assert.equal(world.west.state, "working");
});

test("PathCheck bounds the rate among 200 peers, and checks the peer that receives traffic most often", async () => {
  using world = new World();
  const others = Array.from({ length: 200 }, (_, at) =>
    memberOf(parseClusterId(`c${at}`), "connected", { checkAddresses: [`10.3.0.${at}:7301`] }),
  );
  world.check.membersChanged([...others, memberOf(WEST, "connected", { checkAddresses: ["10.2.0.1:7301"] })]);
  await world.run(0.6);
  assert.equal(world.west.state, "working");
  assert.ok(world.attempts.length <= MAX_DUE_CHECKS + 1 + ENDPOINTS_PER_PEER);
  await world.run(60);
  world.attempts.length = 0;
  await world.run(400);
  assert.equal(world.attempts.filter(({ kind }) => kind === "proof").length, 400);
  assert.ok(world.attempts.length <= 600);
  const countOf = (host: string) => world.attempts.filter((each) => each.host === host).length;
  assert.ok(countOf("10.3.0.7") > 0 && countOf("10.2.0.1") > 5 * countOf("10.3.0.7"));
});

for (const [verdict, record, reason] of [
  ["connected", {}, /its version is older/],
  ["connected", { checkAddresses: ["10.2.0.1:7301"], network: "other" }, /another network/],
  ["connected", { checkAddresses: ["[fd00::1]:7301"] }, /no IP family in common/],
  ["revoked", { checkAddresses: ["10.2.0.1:7301"] }, /no longer a member/],
] as const) {
  test(`PathCheck sends nothing to a peer that it reports as not checked: ${reason.source}`, async () => {
    using world = new World();
    world.check.membersChanged([memberOf(WEST, verdict, record)]);
    await world.run(10);
    assert.equal(world.west.state, "notChecked");
    assert.match(world.west.message, reason);
    assert.deepEqual(world.attempts, []);
  });
}
