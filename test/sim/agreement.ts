import assert from "node:assert/strict";
import type { Store } from "../../src/store/store.ts";
import { exportsOf } from "./checkers.ts";
import type { Simulation } from "./simulation.ts";
import type { SimCluster } from "./world/cluster.ts";
import { exportState } from "./world/exports.ts";

/** Time for which {@link assertQuiet} counts frames. */
const QUIET_MS = 5_000;
/** Maximum number of non-periodic frames that a cluster may send per peer in that time, for example to compare logs. */
const QUIET_FRAMES_PER_PEER = 4;

/**
 * Asserts that these clusters are connected, directly or through relays, and have the current exports of each other. In a mesh
 * and in a star, each joined pair that can connect must have a session. Teams must have nothing of each other.
 * @param isBeaconRare whether beacons are rare. A restarted cluster may then still have the state `unknown` for clusters that
 *   are not its neighbours, because it has not received their beacons yet.
 */
export function assertAgreement(
  simulation: Simulation,
  clusters: readonly SimCluster[],
  isBeaconRare = false,
): void {
  const needsSessions = simulation.isMesh || simulation.isStar;
  for (const cluster of clusters) {
    const { core, store } = cluster;
    assert.ok(core && store, `${cluster.name} is not running`);
    const replicas = clusters.filter((other) => other !== cluster && other.isReplicaOf(cluster));
    assert.equal(
      core.replicas().length,
      replicas.length,
      `${cluster.name} is not connected to the other replica`,
    );
    const members = new Map(core.members().map((member) => [member.cluster, member]));
    for (const other of clusters) {
      const member = members.get(other.cluster);
      if (!cluster.isJoinedWith(other.cluster)) {
        assert.ok(!member && !store.logOf(other.cluster), `${cluster.name} has accepted ${other.name}`);
        continue;
      }
      assert.ok(member, `${cluster.name} has no member ${other.name}`);
      const { self, verdict, cause, refusals } = member;
      const message = `${cluster.name} has a wrong state for ${other.name}: ${cause}, refusals ${JSON.stringify([...refusals])}`;
      const canConnect = cluster.isReachable || other.isReachable;
      const isFar = verdict === "relayed" || (isBeaconRare && verdict === "unknown");
      if (!self && (needsSessions || !isFar))
        assert.equal(verdict, canConnect ? "connected" : "relayed", message);
      const exportsMessage = `${cluster.name} does not have the current exports of ${other.name}`;
      assert.equal(
        exportsOf(store, other.cluster),
        expectedExports(other, clusters.find((each) => each.isJoinedWith(other.cluster))!.store!),
        exportsMessage,
      );
    }
  }
}

/**
 * Asserts that each of the `observers` has detected the `failed` clusters. Their state must be `unreachable`, `restarting`
 * (after an announced restart) or `unknown` (if there was never any contact).
 */
export function assertFailuresDetected(
  observers: readonly SimCluster[],
  failed: readonly SimCluster[],
): void {
  for (const { name, core } of observers) {
    for (const { cluster, verdict, cause } of core!.members()) {
      if (!failed.some((other) => other.cluster === cluster)) continue;
      const isDetected = verdict === "unreachable" || verdict === "restarting" || verdict === "unknown";
      assert.ok(isDetected, `${name} has not detected the failure of ${cluster}: ${verdict}, ${cause}`);
    }
  }
}

/**
 * Asserts that no delta resulted in another root than the signed one. Only a malicious cluster or a bug can cause such a
 * mismatch. Gossip repairs it, so no other check would find the bug.
 */
export function assertNoRootMismatch(clusters: readonly SimCluster[]): void {
  for (const { name, core } of clusters) {
    const mismatches = core?.counters.events.get("rootMismatch") ?? 0;
    assert.equal(mismatches, 0, `${name} received deltas that do not match their signed root`);
  }
}

/** Asserts that the clusters send almost no frames except heartbeats and beacons. Call it after they have converged. */
export function assertQuiet(simulation: Simulation): void {
  const before = simulation.clusters.map(framesSent);
  simulation.advance(QUIET_MS);
  for (const [index, cluster] of simulation.clusters.entries()) {
    const sent = framesSent(cluster) - before[index]!;
    const limit = QUIET_FRAMES_PER_PEER * simulation.clusters.length;
    assert.ok(sent <= limit, `${cluster.name} sent ${sent} non-periodic frames while idle`);
  }
}

/** Number of frames that a cluster has sent, without the periodic ones. */
function framesSent({ core }: SimCluster): number {
  const sent = core?.counters.frames.filter(
    ({ direction, kind }) => direction === "sent" && kind !== "heartbeat" && kind !== "beacons",
  );
  return sent?.reduce((sum, { value }) => sum + value, 0) ?? 0;
}

/**
 * Returns the exports that other clusters should have received from this cluster.
 * @param agesIn store from which `exportedAtMs` is taken. The workloads do not determine this time, because an export counts as
 *   no older than the membership of its cluster.
 */
function expectedExports({ cluster, workloads }: SimCluster, agesIn: Store): string {
  const states = [...workloads]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, workload]) => {
      const { record, endpoints } = exportState(cluster, name, workload);
      const { exportedAtMs } = agesIn.stateOf(cluster, record.service)?.record ?? record;
      return { record: { ...record, exportedAtMs }, endpoints };
    });
  return JSON.stringify(states);
}
