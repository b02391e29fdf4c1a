import assert from "node:assert/strict";
import { test } from "node:test";
import type { Fault } from "./faults/faults.ts";
import { clusterNames, Simulation, SMALL_OVERLAY } from "./simulation.ts";

const LIMITS = { ...SMALL_OVERLAY, beaconMs: 5_000 };
const COUNT = 14;
const DEAD = "c0005";

function regionOf(name: string): string {
  return `region-${Number(name.slice(1)) % 3}`;
}

function overlay(seed: string, faults: readonly Fault[], faultPhaseMs: number): Simulation {
  return new Simulation({
    seed,
    clusterCount: COUNT,
    faults,
    faultPhaseMs,
    limits: LIMITS,
    regionOf,
    changesPerSecond: 1,
  });
}

/** Runs an overlay for 20 s without faults, and then for `ms` with this fault. */
function runWithFault(fault: Fault | undefined, ms: number): Simulation {
  const simulation = overlay("calm", fault === undefined ? [] : [fault], 20_000 + ms);
  simulation.begin();
  simulation.advance(20_000 + ms);
  return simulation;
}

/** Returns the times in ms from the fault until each other cluster first reported this state of `cluster`. */
function seenAfterMs(simulation: Simulation, cluster: string, verdict: string): readonly number[] {
  const first = new Map<string, number>();
  for (const { atMs, by, note } of simulation.notes) {
    const isMatch = note.kind === "peerState" && note.cluster === cluster && note.to === verdict;
    if (isMatch && atMs > 20_000 && !first.has(by)) first.set(by, atMs - 20_000);
  }
  return [...first.values()];
}

function linksOf(simulation: Simulation): number[] {
  return simulation.clusters.map(
    ({ core }) => core!.members().filter(({ self, verdict }) => !self && verdict === "connected").length,
  );
}

test("in an overlay, clusters converge through a few neighbours each, and none is suspected", () => {
  const simulation = runWithFault(undefined, 20_000);
  simulation.assertAgreement();
  const links = linksOf(simulation);
  // `linksMax` limits only the sessions that other clusters request. A cluster also opens sessions of its own.
  const limit = LIMITS.linksMax + LIMITS.nearLinks + LIMITS.farLinks;
  assert.ok(Math.min(...links) >= 2 && Math.max(...links) <= limit, links.join());
  const suspicions = simulation.notes.filter(
    ({ note }) => note.kind === "peerState" && (note.to === "suspect" || note.to === "unreachable"),
  );
  assert.deepEqual(suspicions, []);
});

test("a change reaches all clusters of an overlay with at most 5 copies per cluster", () => {
  const simulation = runWithFault(undefined, 0);
  const [origin] = simulation.clusters;
  const deltas = (): number =>
    simulation.clusters.reduce((sum, { core }) => {
      const got = core!.counters.frames.find(
        ({ direction, kind }) => direction === "received" && kind === "delta",
      );
      return sum + (got?.value ?? 0);
    }, 0);
  const before = deltas();
  simulation.change(origin!, "new/service");
  simulation.advance(500);
  const { root } = origin!.store!.logOf(origin!.cluster)!.head.head;
  const holding = simulation.clusters.filter(
    ({ store }) => store!.logOf(origin!.cluster)?.head.head.root === root,
  );
  assert.equal(holding.length, COUNT);
  assert.ok(deltas() - before <= 5 * COUNT, `${deltas() - before} copies`);
});

test("a cut link in an overlay makes no cluster unreachable", () => {
  const simulation = runWithFault(undefined, 0);
  const dead = simulation.cluster(DEAD);
  const [neighbour] = dead.core!.members().filter(({ self, verdict }) => !self && verdict === "connected");
  simulation.network.path(DEAD, neighbour!.cluster).isCut = true;
  simulation.network.path(neighbour!.cluster, DEAD).isCut = true;
  simulation.advance(30_000);
  assert.deepEqual(seenAfterMs(simulation, DEAD, "unreachable"), []);
  assert.deepEqual(seenAfterMs(simulation, neighbour!.cluster, "unreachable"), []);
});

test("the two halves of a partitioned overlay converge after the partition ends", () => {
  const simulation = runWithFault(undefined, 0);
  const names = clusterNames(COUNT);
  const cut = (isCut: boolean): void => {
    for (const a of names.slice(0, COUNT / 2)) {
      for (const b of names.slice(COUNT / 2)) {
        for (const [from, to] of [
          [a, b],
          [b, a],
        ] as const) {
          if (isCut) simulation.network.path(from, to).isCut = true;
          else simulation.network.heal(from, to);
        }
      }
    }
  };
  cut(true);
  simulation.advance(60_000);
  assert.ok(simulation.clusters.every(({ core }) => core!.isIsolated));
  for (const cluster of simulation.clusters) simulation.change(cluster, "new/service");
  simulation.advance(5_000);
  cut(false);
  simulation.advance(60_000);
  simulation.assertAgreement();
});
