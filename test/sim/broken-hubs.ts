/** Sets with the topology `hubs`, whose list names clusters that are no members. */
import assert from "node:assert/strict";
import { exportsOf } from "./checkers.ts";
import type { Simulation } from "./simulation.ts";
import type { SimCluster } from "./world/cluster.ts";
import { between, pick, seededRandom } from "./world/random.ts";

/** The hub that may leave. */
const HUB = "c0000";
const MISTYPED = ["kind-c0000", "kind-c0001", "kind-c0002"];
/** Time in which all clusters learn that the hub has left, and in which they connect to their new neighbours. */
const ADAPT_MS = 30_000;
/** Much shorter than the time that a change takes through sessions that are closed again and again. */
const SPREAD_MS = 2_000;

export interface BrokenHubs {
  readonly named: readonly string[];
  readonly leavesAtMs?: number;
  readonly returnsAtMs?: number;
}

export function planHubs(seed: number, endMs: number): BrokenHubs {
  const random = seededRandom(`${seed} hubs`);
  const leavesAtMs = between(random, 2_000, endMs);
  return pick<BrokenHubs>(random, [
    { named: MISTYPED.slice(0, 1) },
    { named: [...MISTYPED, HUB] },
    { named: [HUB], leavesAtMs },
    { named: [HUB], leavesAtMs, returnsAtMs: between(random, leavesAtMs, endMs) },
    { named: [HUB, "c0001", ...MISTYPED], leavesAtMs },
  ]);
}

export function scheduleLeave(simulation: Simulation, { leavesAtMs, returnsAtMs }: BrokenHubs): void {
  const setAt = (atMs: number, hasLeft: boolean): void =>
    simulation.timeline.at(atMs, () => {
      simulation.cluster(HUB).api.hasLeft = hasLeft;
    });
  if (leavesAtMs !== undefined) setAt(leavesAtMs, true);
  if (returnsAtMs !== undefined) setAt(returnsAtMs, false);
}

/** Ends all faults, and uninstalls a hub that has left, once the others had time to learn of that. */
export function uninstallFormerHub(simulation: Simulation): void {
  simulation.endFaults(simulation.clusters.filter(({ attacker }) => attacker === undefined));
  simulation.advance(ADAPT_MS);
  for (const cluster of simulation.clusters) if (cluster.api.hasLeft) cluster.failPermanently();
}

/** Asserts that a change of each of these clusters reaches the others at once. */
export function assertChangesSpread(simulation: Simulation, clusters: readonly SimCluster[]): void {
  for (const origin of clusters) {
    simulation.change(origin, "quick/change");
    simulation.advance(SPREAD_MS);
    const copies = new Set(clusters.map(({ store }) => exportsOf(store!, origin.cluster)));
    assert.equal(
      copies.size,
      1,
      `a change of ${origin.name} has not reached all clusters in ${SPREAD_MS} ms`,
    );
  }
}
