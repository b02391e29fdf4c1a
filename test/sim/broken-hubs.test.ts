import assert from "node:assert/strict";
import { test } from "node:test";
import { findHubWarnings } from "../../src/daemon/facts/hub-warnings.ts";
import { assertChangesSpread } from "./broken-hubs.ts";
import { startIdleSet } from "./detection.ts";
import type { Simulation } from "./simulation.ts";

const [HUB, SPOKE] = ["c0000", "c0001"];

function startSet(clusterCount: number, hubs: readonly string[]): Simulation {
  return startIdleSet(clusterCount, { hubs, isSettled: false }, 15_000);
}

function warningsIn(set: Simulation, name: string, hubs: readonly string[]): readonly string[] {
  return findHubWarnings({ topology: "hubs", hubs }, set.cluster(name).core!.members()).map(
    ({ reason }) => reason,
  );
}

test("clusters whose only hub is mistyped exchange changes at once, and warn", () => {
  const hubs = [`kind-${HUB}`];
  const set = startSet(3, hubs);
  assertChangesSpread(set, set.clusters);
  assert.deepEqual(warningsIn(set, SPOKE, hubs), ["NoHub"]);
});

test("a cluster does not warn of a missing hub before its first join", () => {
  assert.deepEqual(warningsIn(startSet(1, [SPOKE]), HUB, [SPOKE]), []);
});

test("clusters use the one hub that is a member, whatever others are named", () => {
  const hubs = ["a", "b", "c", "d", "e", HUB];
  const set = startSet(4, hubs);
  assertChangesSpread(set, set.clusters);
  assert.deepEqual(set.cluster(SPOKE).core!.connectedPeers, [HUB]);
  assert.deepEqual(warningsIn(set, SPOKE, hubs), ["HubMissing"]);
});

test("clusters connect to each other while their hub has left, and to the hub when it returns", () => {
  const set = startSet(3, [HUB]);
  const hub = set.cluster(HUB);
  hub.api.hasLeft = true;
  set.advance(3_000);
  hub.crash(false);
  set.advance(5_000);
  assertChangesSpread(set, set.clusters.slice(1));
  assert.deepEqual(warningsIn(set, SPOKE, [HUB]), ["NoHub"]);
  hub.api.hasLeft = false;
  hub.start();
  set.advance(15_000);
  assertChangesSpread(set, set.clusters);
  assert.deepEqual([set.cluster(SPOKE).core!.connectedPeers, warningsIn(set, SPOKE, [HUB])], [[HUB], []]);
});

test("a cluster dials its hub as soon as a neighbour relays that the hub has returned", () => {
  const seedsOf = (name: string) => (name === HUB ? ["c0002"] : [HUB]);
  const set = startIdleSet(3, { hubs: [HUB], seedsOf, isSettled: false }, 15_000);
  set.cluster(HUB).api.hasLeft = true;
  set.advance(3_000);
  set.cluster(HUB).crash(false);
  set.advance(10_000);
  set.cluster(HUB).api.hasLeft = false;
  set.cluster(HUB).start();
  set.advance(6_000);
  assert.deepEqual(set.cluster(SPOKE).core!.connectedPeers, [HUB]);
});
