import assert from "node:assert/strict";
import { test } from "node:test";
import { CONNECTION_LIMITS } from "../../src/checks/endpoint-choice.ts";
import { MAX_WATCH_MS } from "../../src/checks/path-check.ts";
import { parseClusterId } from "../../src/model/names.ts";
import { WEST } from "../resolve/builders.ts";
import { exportOf, isDaemon, memberOf, PODS, World } from "./world.ts";

// The limits are one second below those that clients see, which leaves time for the writes and for kube-proxy.
const BROKEN_PATH_SECONDS = 9;
const STOPPED_PODS_SECONDS = 5;
/** Failures start at these times, so that they meet each phase of the schedule. */
const OFFSETS = [10, 10.1, 10.6, 11.1, 11.6, 12.1, 12.6, 13.1];

async function withoutDaemon(world: World, state: "restarting" | "suspect" | "unreachable"): Promise<void> {
  await world.run(5);
  world.isDropped = isDaemon;
  world.setWest(state);
  await world.run(0);
}

test("PathCheck demotes a connected cluster whose path breaks, until the repair", async () => {
  for (const offset of OFFSETS) {
    using world = new World();
    await world.run(offset);
    world.isDropped = () => true;
    await world.run(BROKEN_PATH_SECONDS);
    assert.deepEqual(world.evidence, ["unresponsive"]);
    await world.run(60);
    world.isDropped = () => false;
    await world.run(4);
    assert.deepEqual(world.evidence, ["unresponsive", undefined]);
  }
});

test("PathCheck no longer reports a broken path when the traffic returns", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  await world.run(20);
  world.isDropped = isDaemon;
  for (let tick = 0; tick < 30 && world.west.evidence !== undefined; tick += 1) await world.run(0.5);
  assert.deepEqual([world.west.evidence, world.west.state], [undefined, "checking"]);
});

test("PathCheck demotes as fast among 90 peers in use, whether one path breaks or all", async () => {
  const peers = Array.from({ length: 90 }, (_, at) => parseClusterId(`c${at}`));
  for (const isBroken of [(at: number) => at === 77, () => true]) {
    using world = new World();
    const addressesOf = (at: number) => [`10.3.${at}.1:7301`, `10.3.${at}.2:7301`];
    world.check.membersChanged(
      peers.map((id, at) => memberOf(id, "connected", { checkAddresses: addressesOf(at) })),
    );
    world.import(
      peers.map((id, at) =>
        exportOf(
          id,
          [3, 4, 5].map((pod) => `10.3.${at}.${pod}`),
        ),
      ),
    );
    await world.run(10.1);
    world.isDropped = (host) => isBroken(Number(host.split(".")[2]));
    await world.run(BROKEN_PATH_SECONDS);
    const demoted = peers.filter((id) => world.check.evidenceOf(id) === "unresponsive");
    assert.deepEqual(
      demoted,
      peers.filter((_, at) => isBroken(at)),
    );
  }
});

test("PathCheck demotes a restarting cluster when its pods stop", async () => {
  for (const offset of [0.1, 1, ...OFFSETS]) {
    using world = new World();
    await withoutDaemon(world, "restarting");
    await world.run(offset);
    world.isDropped = () => true;
    await world.run(STOPPED_PODS_SECONDS);
    assert.equal(world.check.evidenceOf(WEST), "unresponsive");
  }
});

test("PathCheck demotes nothing for a loss of 3 s, or while the path to some pods works", async () => {
  for (const offset of OFFSETS) {
    using world = new World();
    await world.run(offset);
    world.isDropped = () => true;
    await world.run(3);
    world.isDropped = () => false;
    await world.run(10);
    world.isDropped = (host) => host !== PODS[1];
    await world.run(30);
    assert.deepEqual(world.evidence, []);
  }
});

test("PathCheck takes no evidence from endpoints that have never responded", async () => {
  using world = new World({ stored: "worked" });
  world.isDropped = (host) => !isDaemon(host);
  await world.run(20);
  world.isDropped = () => true;
  for (const state of ["connected", "restarting", "unreachable"] as const) {
    world.setWest(state);
    await world.run(30);
  }
  assert.deepEqual(world.evidence, []);
});

test("PathCheck ends a demotion with the peer's restart, if a newer NetworkPolicy has only blocked the witnesses", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = (host) => !isDaemon(host);
  await world.run(60);
  assert.deepEqual(world.evidence, []);
  world.isDropped = () => true;
  world.setWest("restarting");
  await world.run(10);
  world.isDropped = (host) => !isDaemon(host);
  world.setWest("connected");
  await world.run(3);
  assert.deepEqual(world.evidence, ["unresponsive", undefined]);
});

test("PathCheck drops witnesses that fail while the daemons respond, until they respond again", async () => {
  using world = new World();
  const restartDaemons = async () => {
    const { isDropped } = world;
    world.isDropped = () => true;
    world.setWest("restarting");
    await world.run(10);
    world.isDropped = isDropped;
    world.setWest("connected");
    await world.run(40);
  };
  await world.run(10);
  world.isDropped = (host) => !isDaemon(host);
  await restartDaemons();
  await restartDaemons();
  assert.deepEqual(world.evidence, ["unresponsive", undefined]);
  world.isDropped = () => false;
  await world.run(15);
  world.isDropped = () => true;
  await world.run(BROKEN_PATH_SECONDS);
  assert.equal(world.check.evidenceOf(WEST), "unresponsive");
});

test("PathCheck keeps its witnesses if a repaired path breaks again before they respond", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  await world.run(20);
  world.isDropped = (host) => !isDaemon(host);
  while (world.west.evidence !== undefined) await world.run(0.5);
  await world.run(0.5);
  world.isDropped = () => true;
  await world.run(BROKEN_PATH_SECONDS);
  assert.deepEqual(world.evidence, ["unresponsive", undefined, "unresponsive"]);
});

test("PathCheck demotes no connected cluster whose daemons have never responded to it", async () => {
  using world = new World();
  world.isDropped = isDaemon;
  await world.run(10);
  world.isDropped = () => true; // A new NetworkPolicy refuses the daemon.
  world.setWest("connected", ["10.2.0.3"]);
  await world.run(30);
  assert.deepEqual(world.evidence, []);
  world.setWest("restarting");
  await world.run(10);
  world.setWest("connected");
  await world.run(10);
  assert.deepEqual(world.evidence, ["unresponsive", undefined]);
});

test("PathCheck vouches for a silent cluster at once, and only while all endpoints that admit it respond", async () => {
  using world = new World();
  world.isDropped = (host) => host === PODS[0];
  await world.run(10);
  world.isDropped = (host) => host === PODS[0] || isDaemon(host);
  world.setWest("suspect");
  await world.run(0);
  assert.deepEqual(world.evidence, ["responsive"]);
  world.setWest("unreachable");
  await world.run(30);
  assert.deepEqual([world.evidence, world.states], [["responsive"], ["working"]]);
  world.isDropped = (host) => host !== PODS[2];
  await world.run(STOPPED_PODS_SECONDS + 1.5);
  assert.deepEqual(world.evidence, ["responsive", undefined]);
});

test("PathCheck does not vouch for a cluster by responses from before its silence", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  world.setWest("suspect");
  await world.run(9);
  assert.deepEqual(world.evidence, []);
});

test("PathCheck stops vouching when the only endpoint has accepted its share of connections", async () => {
  using world = new World({ pods: PODS.slice(0, 1) });
  await withoutDaemon(world, "unreachable");
  await world.run(300);
  assert.deepEqual(world.evidence, ["responsive"]);
  await world.run(300);
  assert.deepEqual(world.evidence, ["responsive", undefined]);
  assert.equal(world.acceptedByEndpoints.length, CONNECTION_LIMITS.watched);
});

test("PathCheck spreads its connections over the endpoints of a silent cluster, for a limited time", async () => {
  using world = new World({ pods: Array.from({ length: 20 }, (_, at) => `10.2.1.${at + 1}`) });
  await withoutDaemon(world, "unreachable");
  await world.run(MAX_WATCH_MS / 1_000 - 1);
  assert.deepEqual(world.evidence, ["responsive"]);
  const counts = Map.groupBy(world.acceptedByEndpoints, (host) => host).values();
  assert.ok(counts.every(({ length }) => length <= CONNECTION_LIMITS.frequent));
  await world.run(2);
  assert.deepEqual(world.evidence, ["responsive", undefined]);
});

test("PathCheck keeps a demotion while the pods behind the broken path are replaced", async () => {
  using world = new World();
  await world.run(10);
  world.isDropped = () => true;
  await world.run(10);
  world.import([exportOf(WEST, ["10.2.2.1"])]);
  await world.run(60);
  assert.deepEqual(world.evidence, ["unresponsive"]);
});

test("PathCheck starts with the stored demotion, and ends it when an endpoint or a daemon responds", async () => {
  for (const isDropped of [isDaemon, (host: string) => !isDaemon(host)]) {
    using world = new World({ stored: "unresponsive" });
    world.isDropped = () => true;
    assert.equal(world.check.evidenceOf(WEST), "unresponsive");
    await world.run(60);
    assert.deepEqual(world.evidence, ["unresponsive"]);
    world.isDropped = isDropped;
    await world.run(11);
    assert.deepEqual(world.evidence, ["unresponsive", undefined]);
  }
});

test("PathCheck adopts the leader's demotion only if nothing responds to this replica either", async () => {
  for (const isBroken of [true, false]) {
    using world = new World({ stored: "worked" });
    world.isDropped = () => isBroken;
    await world.run(10);
    assert.deepEqual(world.evidence, []);
    world.stored = "unresponsive";
    await world.run(1);
    assert.deepEqual(world.evidence, isBroken ? ["unresponsive"] : []);
  }
});

test("PathCheck vouches for restored endpoints of a cluster that has been silent since this daemon started", async () => {
  using world = new World({ stored: "worked" });
  const { record: _, ...member } = memberOf(WEST, "unknown", {});
  world.check.membersChanged([member]);
  await world.run(1);
  assert.equal(world.check.evidenceOf(WEST), "responsive");
});

test("PathCheck only reports if its results may not move traffic", async () => {
  using world = new World({ movesTraffic: false, stored: "unresponsive" });
  await withoutDaemon(world, "unreachable");
  await world.run(120);
  assert.equal(world.acceptedByEndpoints.length, 6);
  world.isDropped = () => true;
  world.setWest("connected");
  await world.run(20);
  assert.deepEqual(
    [world.west.state, world.check.evidenceOf(WEST), world.evidence],
    ["broken", undefined, []],
  );
});
