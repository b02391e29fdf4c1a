import type { GossipLimits } from "../../src/gossip/context/limits.ts";
import { randomSample } from "../../src/gossip/overlay/random-sample.ts";
import type { Random } from "../../src/runtime/random.ts";
import { assertAgreement, assertFailuresDetected, assertNoRootMismatch, assertQuiet } from "./agreement.ts";
import {
  assertChangesSpread,
  type BrokenHubs,
  planHubs,
  scheduleLeave,
  uninstallFormerHub,
} from "./broken-hubs.ts";
import { checkDetection } from "./detection-rules.ts";
import { FAULT_KINDS, type Fault, type FaultKind, scheduleFaults } from "./faults/faults.ts";
import { clusterNames, Simulation, SMALL_OVERLAY, secondOf } from "./simulation.ts";
import type { SimCluster } from "./world/cluster.ts";
import type { Program } from "./world/program.ts";
import { between, seededRandom } from "./world/random.ts";

/** Beacon interval of a set with more than 256 clusters. Frequent beacons correct errors, and so would hide bugs. */
const RARE_BEACONS = { beaconMs: 60_000 } satisfies Partial<GossipLimits>;

/** Everything that a run depends on. */
export interface Scenario {
  readonly seed: number;
  readonly clusterCount: number;
  /** Clusters with two replicas. */
  readonly replicated: readonly string[];
  /** Empty unless the set is a star. */
  readonly centres: readonly string[];
  readonly hubs?: BrokenHubs;
  readonly hasRareBeacons: boolean;
  readonly faults: readonly Fault[];
}

export interface ScenarioOptions {
  /** Default: depends on the seed. */
  readonly clusterCount?: number;
  /** The number of centres, or 0 for a set that is no star. Default: depends on the seed. */
  readonly centreCount?: number;
  /** Whether the set has hubs that are mistyped or leave. It is then no star. */
  readonly hasBrokenHubs?: boolean;
  readonly kinds?: readonly FaultKind[];
  /** The other versions that some clusters run. */
  readonly beside?: readonly string[];
}

export interface Outcome {
  readonly failure: Error | undefined;
  readonly traceHash: string;
  /** Number of pairs of clusters, multiplied by the simulated days. */
  readonly linkDays: number;
}

const FAULT_PHASE_MS = 30_000;
/** Clusters without faults must agree within this time, even if others still have faults. */
const SETTLE_MS = 30_000;
/** Interval of the checks. Most runs agree early, and then end. */
const SETTLE_STEP_MS = 6_000;
/** A star has at least two teams. */
const TEAMS_MIN = 2;
const DAY_MS = 86_400_000;
/** With these limits, even small logs use several chunks, tree syncs, flow control and bulk streams. */
const SMALL = {
  chunkBytes: 500,
  bulkBytes: 300,
  creditBytes: 1_000,
  stagingBytes: 2_000,
} satisfies Partial<GossipLimits>;
/** Shortens the time limits that are minutes by default, so that they expire during a run. */
const SHORT_TIMEOUTS = {
  ownerHeardMs: 5_000,
  idConflictWindowMs: 20_000,
  pauseMs: 5_000,
  beaconMs: 5_000,
  tombstoneMs: 3_000,
} satisfies Partial<GossipLimits>;
/** How long a relayed sign of life is valid. */
const RELAYED_MS = 3 * SHORT_TIMEOUTS.beaconMs;

export function scenarioOf(seed: number, options: ScenarioOptions): Scenario {
  const { clusterCount, hasBrokenHubs, kinds = FAULT_KINDS } = options;
  const centreCount = hasBrokenHubs ? 0 : (options.centreCount ?? usualCentreCount(seed));
  const count = clusterCount ?? Math.max(usualClusterCount(seed), centreCount + TEAMS_MIN);
  const names = clusterNames(count);
  // A single centre is one of the first two clusters, which differ in their version, their replicas and their faults.
  const first = centreCount === 1 ? Math.floor(seed / 11) % 2 : 0;
  const centres = count < centreCount + TEAMS_MIN ? [] : names.slice(first, first + centreCount);
  const replicated = seed % 5 === 2 ? names.slice(0, seed % 2 === 0 ? 1 : 2) : [];
  const hosts = [...names.slice(0, 2), ...replicated.map(secondOf), ...names.slice(2)];
  // Agreement needs two honest clusters.
  const possible = kinds.filter(
    (kind) => (kind !== "usurp" || replicated.length > 0) && (kind !== "lie" || count > 2),
  );
  const faults = scheduleFaults(seededRandom(`${seed} faults`), hosts, possible, FAULT_PHASE_MS);
  const hasRareBeacons = seed % 7 === 3;
  return {
    seed,
    clusterCount: count,
    replicated,
    centres,
    hasRareBeacons,
    faults,
    ...(hasBrokenHubs && { hubs: planHubs(seed, FAULT_PHASE_MS) }),
  };
}

/** Two of eleven seeds are stars: one with one centre, and one with two. */
function usualCentreCount(seed: number): number {
  return Math.max((seed % 11) - 8, 0);
}

function usualClusterCount(seed: number): number {
  if (seed % 20 === 0) return 8;
  return seed % 20 === 11 ? 2 : 3 + (seed % 3);
}

/**
 * Runs a scenario: injects its faults, and then repairs some clusters, which must converge within {@link SETTLE_MS}. Every fourth
 * seed also checks the times of failure detection, in a second set.
 */
export function play(scenario: Scenario, programOf?: (name: string) => Program): Outcome {
  const { seed, clusterCount, replicated, centres, hubs, faults } = scenario;
  const simulation = new Simulation({
    seed: String(seed),
    clusterCount,
    replicated,
    faults,
    faultPhaseMs: FAULT_PHASE_MS,
    limits: limitsOf(scenario),
    ...(seed % 10 === 7 && { slowClaims: 0.7 }),
    ...(centres.length > 0 && { centres }),
    ...(hubs && { hubs: hubs.named }),
    outboundOnly: outboundOnlyOf(scenario),
    regionOf: (name) => `region-${Number(name.slice(1)) % 3}`,
    ...(programOf && { programOf }),
  });
  const failure = failureOf(() => {
    simulation.begin();
    if (hubs) scheduleLeave(simulation, hubs);
    simulation.advance(FAULT_PHASE_MS);
    if (hubs) uninstallFormerHub(simulation);
    settle(simulation, scenario);
    if (seed % 4 === 1 && !hubs) checkDetection(seed, programOf, centres.length);
  });
  const links = (clusterCount * (clusterCount - 1)) / 2;
  return {
    failure,
    traceHash: simulation.traceHash(),
    linkDays: (links * simulation.timeline.nowMs) / DAY_MS,
  };
}

/** Two such clusters cannot dial each other, so they need relays, unless they are teams. A hub must be reachable. */
function outboundOnlyOf({ seed, clusterCount, centres, hubs }: Scenario): readonly string[] {
  if (seed % 5 !== 4 || clusterCount <= 3) return [];
  return centres.length > 0 || hubs ? clusterNames(clusterCount).slice(-TEAMS_MIN) : ["c0001", "c0002"];
}

function limitsOf(scenario: Scenario): Partial<GossipLimits> {
  const { seed, clusterCount } = scenario;
  return {
    ...SHORT_TIMEOUTS,
    ...(seed % 2 === 1 && SMALL),
    ...(clusterCount > SMALL_OVERLAY.meshMax && SMALL_OVERLAY),
    ...(scenario.hasRareBeacons && RARE_BEACONS),
  };
}

function settle(simulation: Simulation, scenario: Scenario): void {
  const random = seededRandom(`${scenario.seed} core`);
  const repaired = chooseRepaired(simulation, random);
  // Sometimes, one of two replicas fails permanently. The cluster must work with the other one.
  const spare = repaired.find(({ name, cluster }) => name !== cluster && random() < 0.3);
  spare?.failPermanently();
  const running = repaired.filter((cluster) => cluster !== spare);
  const rest = simulation.clusters.filter((cluster) => !repaired.includes(cluster));
  const failed = rest.filter(
    ({ attacker, cluster, name }) => attacker === undefined && name === cluster && random() < 0.7,
  );
  for (const cluster of rest)
    if (failed.some((other) => other.isReplicaOf(cluster))) cluster.failPermanently();
  simulation.endFaults(running);
  for (const cluster of running) simulation.change(cluster, "last/change");
  const checkDetected = (): void => {
    // With rare beacons, a relayed sign of life is valid for minutes, so a failure is detected too late for this check.
    if (simulation.isMesh && !scenario.hasRareBeacons) assertFailuresDetected(running, failed);
  };
  const check = (): void => {
    assertAgreement(simulation, running, scenario.hasRareBeacons);
    checkDetected();
  };
  const endMs = simulation.timeline.nowMs + SETTLE_MS;
  do simulation.advance(SETTLE_STEP_MS);
  while (
    simulation.timeline.nowMs < endMs &&
    (failureOf(check) !== undefined || running.some(isStillDialing))
  );
  // Clusters that reconnect compare their logs, so they can receive the last beacon of a failed cluster late.
  while (simulation.timeline.nowMs < endMs + RELAYED_MS && failureOf(checkDetected) !== undefined)
    simulation.advance(SETTLE_STEP_MS);
  check();
  if (!simulation.checkers.hasMaliciousOrDuplicate) assertNoRootMismatch(running);
  if (scenario.hubs) assertChangesSpread(simulation, running);
  if (rest.length > 0) return;
  // Frames on slow paths can arrive after the clusters agree, and are answered.
  simulation.advance(Math.max(lastArrivalMs(scenario) - simulation.timeline.nowMs, 0));
  assertQuiet(simulation);
}

/** Whether a replica reaches a peer only through the other replica. It is not idle until it has its own session. */
function isStillDialing({ core }: SimCluster): boolean {
  return core!.members().some(({ cause }) => cause === "Connected to another replica of this cluster");
}

/** Returns the time at which the last frame on a slow path has arrived. */
function lastArrivalMs({ faults }: Scenario): number {
  return Math.max(
    0,
    ...faults.map((fault) => (fault.kind === "slow" ? fault.atMs + fault.forMs + fault.latencyMs : 0)),
  );
}

/**
 * Chooses the clusters that are repaired and must converge: a random subset of the honest clusters, or all of them if some may
 * need a relay.
 */
function chooseRepaired({ clusters, isMesh }: Simulation, random: Random): readonly SimCluster[] {
  const honest = clusters.filter(({ attacker, api }) => attacker === undefined && !api.hasLeft);
  const canAllConnect = isMesh && clusters.every(({ isReachable }) => isReachable);
  if (!canAllConnect || random() < 0.5) return honest;
  // Choose both replicas of a cluster or none, because its leader must be included.
  const ids = [...new Set(honest.map(({ cluster }) => cluster))];
  const chosen = randomSample(random, ids, between(random, 2, ids.length));
  return chosen.flatMap((id) => honest.filter(({ cluster }) => cluster === id));
}

function failureOf(act: () => void): Error | undefined {
  try {
    act();
  } catch (cause) {
    return cause instanceof Error ? cause : new Error(String(cause));
  }
  return undefined;
}
