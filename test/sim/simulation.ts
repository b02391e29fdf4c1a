import assert from "node:assert/strict";
import { createHash, type Hash } from "node:crypto";
import type { GossipEvent, Note } from "../../src/gossip/context/effects.ts";
import { GOSSIP_LIMITS, type GossipLimits } from "../../src/gossip/context/limits.ts";
import type { TopologyPreset } from "../../src/gossip/overlay/topology.ts";
import { parseClusterId } from "../../src/model/names.ts";
import type { Random } from "../../src/runtime/random.ts";
import { assertAgreement } from "./agreement.ts";
import { Checkers } from "./checkers.ts";
import type { Fault } from "./faults/faults.ts";
import { endFaults, inject, type World } from "./faults/inject.ts";
import { type ClusterOptions, SimCluster, SYNC_MS } from "./world/cluster.ts";
import type { Workload } from "./world/exports.ts";
import { Network, type Path } from "./world/network.ts";
import { type Program, THIS_PROGRAM } from "./world/program.ts";
import { between, pick, seededRandom } from "./world/random.ts";
import { settledLog } from "./world/settled.ts";
import { SimSignatures } from "./world/signatures.ts";
import { Timeline } from "./world/timeline.ts";

export interface SimulationOptions {
  readonly seed: string;
  readonly clusterCount: number;
  readonly faults: readonly Fault[];
  /** Duration of the phase in which faults happen and exports change. */
  readonly faultPhaseMs: number;
  readonly changesPerSecond?: number;
  /** Names of services. Each cluster exports a random subset of them. */
  readonly services?: readonly string[];
  readonly limits?: Partial<GossipLimits>;
  /** Configured hubs. Default: none, so the number of clusters determines the topology. */
  readonly hubs?: readonly string[];
  /** Makes the set a star: all other clusters are teams, which are joined only with these centres. */
  readonly centres?: readonly string[];
  readonly path?: Partial<Path>;
  /** One-way latency, ms. Default: `path.latencyMs`. */
  readonly latencyOf?: (from: string, to: string) => number;
  /** Names of the hosts that a cluster is configured to dial. Default: all that it is joined with. */
  readonly seedsOf?: (name: string) => readonly string[];
  /** Whether each cluster starts with the logs of all others, as if the clusterset had run for a long time. */
  readonly isSettled?: boolean;
  readonly regionOf?: (name: string) => string;
  /** Ratio of epoch claims that the API server answers slowly. Default: 0.1. */
  readonly slowClaims?: number;
  /** Clusters that others cannot dial. */
  readonly outboundOnly?: readonly string[];
  /** Clusters with two replicas. {@link secondOf} returns the host name of the second replica. */
  readonly replicated?: readonly string[];
  /** The code that a cluster runs. Default: this version. */
  readonly programOf?: (name: string) => Program;
}

/** With these limits, an overlay starts at 7 clusters instead of 65. */
export const SMALL_OVERLAY = {
  meshMax: 6,
  meshAgain: 4,
  nearLinks: 2,
  farLinks: 2,
  linksMax: 8,
  busyMs: 10_000,
  beaconBatchMs: 1_000,
} satisfies Partial<GossipLimits>;

const SERVICES = ["shop/cart", "shop/orders", "shop/db", "pay/api", "pay/jobs"];
const STATUS_EVERY_MS = 10_000;
const DEFAULT_PATH = { latencyMs: 40, jitterMs: 10, lossRatio: 0, bytesPerMs: 10_000 };

/** Simulates a clusterset in one process and in virtual time. Runs with the same seed and faults are identical. */
export class Simulation implements World {
  readonly seed: string;
  readonly timeline = new Timeline();
  readonly network: Network;
  /** One entry for each replica of each cluster. */
  readonly clusters: readonly SimCluster[];
  readonly checkers: Checkers;
  /** Notes of all cores, in order. */
  readonly notes: { readonly atMs: number; readonly by: string; readonly note: Note }[] = [];
  readonly #options: SimulationOptions;
  readonly #random: Random;
  readonly #trace: Hash = createHash("sha256");
  readonly #signatures = new SimSignatures();
  readonly #byName: ReadonlyMap<string, SimCluster>;
  readonly #duplicates: SimCluster[] = [];
  /** Each entry is a team and another team that it trusts. */
  readonly #joinedTeams = new Set<string>();
  /** Workloads before their last change, by cluster and service. */
  readonly #before = new Map<string, Workload>();

  constructor(options: SimulationOptions) {
    const { seed, clusterCount, path, replicated = [] } = options;
    this.seed = seed;
    this.#options = options;
    this.checkers = new Checkers(clusterCount);
    this.#random = seededRandom(`${seed} exports`);
    this.network = new Network(
      this.timeline,
      seededRandom(`${seed} network`),
      { ...DEFAULT_PATH, ...path },
      options.latencyOf,
    );
    const first = clusterNames(clusterCount).map((name) => this.#add(name));
    const second = first.filter(({ name }) => replicated.includes(name)).map((each) => this.#addSecond(each));
    this.clusters = [...first, ...second];
    this.#byName = new Map(this.clusters.map((cluster) => [cluster.name, cluster]));
  }

  cluster(name: string): SimCluster {
    const cluster = this.#byName.get(name);
    assert.ok(cluster, `there is no cluster ${name}`);
    return cluster;
  }

  duplicateOf({ name }: SimCluster): SimCluster {
    const duplicate = this.#add(name, { name: `${name}-double-${this.#duplicates.length}` });
    duplicate.workloads.set("shop/cart", { port: 99, endpoints: [{ number: 99, ready: true }] });
    this.#duplicates.push(duplicate);
    this.checkers.markDuplicated(name);
    return duplicate;
  }

  /** Lets two teams of a star trust each other. They get no addresses, so only the centre can introduce them. */
  joinTeams(a: string, b: string): void {
    this.#joinedTeams.add(`${a} ${b}`).add(`${b} ${a}`);
    for (const name of [a, b]) this.cluster(name).handle({ kind: "trustChanged" });
  }

  /** Starts all clusters, and schedules faults and changes. */
  begin(): void {
    const { faults, faultPhaseMs, changesPerSecond = 2, services = SERVICES, isSettled } = this.#options;
    for (const cluster of this.clusters) {
      const isFirst = cluster.name === cluster.cluster;
      for (const service of services) if (isFirst && this.#random() < 0.5) this.change(cluster, service);
      this.timeline.at(between(this.#random, 0, 500), () => cluster.start(isSettled ? 0 : SYNC_MS));
    }
    if (isSettled) this.#settle();
    for (const fault of faults) this.timeline.at(fault.atMs, () => this.inject(fault));
    const changes = Math.round((faultPhaseMs / 1_000) * changesPerSecond);
    for (let change = 0; change < changes; change += 1) {
      this.timeline.at(this.#random() * faultPhaseMs, () => {
        const [cluster, service] = [pick(this.#random, this.clusters), pick(this.#random, services)];
        this.change(cluster, service);
        // Undo some changes soon. Some peers then receive both changes, and others neither, because the final state is the
        // same.
        if (this.#random() < 0.3)
          this.timeline.after(between(this.#random, 20, 400), () => this.#changeBack(cluster, service));
      });
    }
    for (let atMs = STATUS_EVERY_MS; atMs < faultPhaseMs; atMs += STATUS_EVERY_MS) {
      for (const cluster of this.clusters) this.timeline.at(atMs, () => cluster.saveMembers());
    }
  }

  advance(ms: number): void {
    this.timeline.runUntil(this.timeline.nowMs + ms, () => {});
  }

  /** Changes or ends an export of a cluster at random. */
  change(cluster: SimCluster, service: string): void {
    const workload = cluster.workloads.get(service);
    const isEnd = workload !== undefined && this.#random() < 0.2;
    this.checkers.changed(cluster.cluster, service, workload !== undefined, !isEnd, this.timeline.nowMs);
    const key = `${cluster.cluster} ${service}`;
    const before = this.#before.get(key);
    if (workload !== undefined) this.#before.set(key, workload);
    // An earlier workload may return, so that the log has an earlier root hash again.
    const isBack = before !== undefined && this.#random() < 0.3;
    if (isEnd) cluster.workloads.delete(service);
    else cluster.workloads.set(service, isBack ? before : this.#changed(workload));
    this.#publish(cluster, service);
  }

  #changeBack(cluster: SimCluster, service: string): void {
    const before = this.#before.get(`${cluster.cluster} ${service}`);
    const isExported = cluster.workloads.has(service);
    if (before === undefined) return;
    this.checkers.changed(cluster.cluster, service, isExported, true, this.timeline.nowMs);
    cluster.workloads.set(service, before);
    this.#publish(cluster, service);
  }

  #publish(cluster: SimCluster, service: string): void {
    for (const replica of this.clusters) if (replica.isReplicaOf(cluster)) replica.publish(service);
  }

  inject(fault: Fault): void {
    if (fault.kind === "lie") this.checkers.markMalicious(fault.a);
    inject(this, fault);
  }

  /** Ends all faults of these clusters, and of the paths between them. */
  endFaults(clusters = this.clusters): void {
    for (const duplicate of this.#duplicates) duplicate.crash(false);
    endFaults(this, clusters);
  }

  /** Whether the set is a mesh: all pairs of clusters that can connect keep a session. */
  get isMesh(): boolean {
    const { clusterCount, limits, hubs } = this.#options;
    return hubs === undefined && !this.isStar && clusterCount <= (limits?.meshMax ?? GOSSIP_LIMITS.meshMax);
  }

  get isStar(): boolean {
    return this.#options.centres !== undefined;
  }

  /** Asserts that all clusters are in contact, and have the current exports of each other. */
  assertAgreement(): void {
    assertAgreement(this, this.clusters);
  }

  /** Two runs with the same seed have the same hash. */
  traceHash(): string {
    return this.#trace.copy().digest("hex");
  }

  #settle(): void {
    const members = this.clusters.map((cluster) => cluster.asRestoredMember());
    const logs = this.clusters.map(settledLog);
    for (const cluster of this.clusters) {
      cluster.api.members = members.filter(
        (member) => member.cluster !== cluster.cluster && cluster.isJoinedWith(member.cluster),
      );
      cluster.inherited = this.isStar
        ? logs.filter(({ head }) => cluster.isJoinedWith(head.head.cluster))
        : logs;
    }
  }

  #onStep(cluster: SimCluster, event: GossipEvent): void {
    const size = event.kind === "frame" ? event.bytes.length : "";
    this.#trace.update(`${this.timeline.nowMs} ${cluster.name} ${event.kind} ${size}\n`);
    this.checkers.step(cluster, this.timeline.nowMs);
  }

  #onNote(cluster: SimCluster, note: Note): void {
    this.notes.push({ atMs: this.timeline.nowMs, by: cluster.name, note });
    if (note.kind === "refused") this.checkers.refused(cluster, note);
    if (note.kind === "peerState") this.checkers.peerStateChanged(cluster, note, this.timeline.nowMs);
  }

  #changed(workload: Workload | undefined): Workload {
    const before = workload ?? { port: 80, endpoints: [] };
    if (this.#random() < 0.1) return { ...before, port: between(this.#random, 80, 90) };
    const number = between(this.#random, 1, 120);
    const others = before.endpoints.filter((endpoint) => endpoint.number !== number);
    const ready = this.#random() < 0.7;
    return { ...before, endpoints: [...others, { number, ready }].sort((a, b) => a.number - b.number) };
  }

  /** Adds the second replica of a cluster. */
  #addSecond(firstReplica: SimCluster): SimCluster {
    return this.#add(firstReplica.name, { name: secondOf(firstReplica.name), firstReplica });
  }

  #hostsOf(cluster: string): readonly string[] {
    return this.#options.replicated?.includes(cluster) ? [cluster, secondOf(cluster)] : [cluster];
  }

  #topologyOf(id: string): TopologyPreset {
    const { centres, hubs = centres } = this.#options;
    if (hubs === undefined) return { kind: "auto" };
    const isTeam = centres?.includes(id) === false;
    return { kind: isTeam ? "auto" : "hubs", hubs: hubs.map((hub) => parseClusterId(hub)) };
  }

  /** @param host required for a second replica, or for a second cluster with the same id */
  #add(id: string, host: Pick<ClusterOptions, "name" | "firstReplica"> = {}): SimCluster {
    const { clusterCount, limits, outboundOnly = [], regionOf = () => "", seed } = this.#options;
    const { slowClaims = 0.1, centres } = this.#options;
    const isJoinedWith = (other: string): boolean =>
      centres === undefined ||
      other === id ||
      [id, other].some((each) => centres.includes(each)) ||
      this.#joinedTeams.has(`${id} ${other}`);
    const { name = id, firstReplica } = host;
    const others = clusterNames(clusterCount).filter(
      (other) => other !== (firstReplica?.name ?? name) && isJoinedWith(other),
    );
    const seeds = this.#options.seedsOf?.(name) ?? others.flatMap((other) => this.#hostsOf(other));
    const cluster = new SimCluster({
      ...host,
      cluster: parseClusterId(id),
      replicas: name === id || firstReplica !== undefined ? this.#hostsOf(id) : [name],
      seeds: seeds.map((other) => `${other}:7300`),
      isReachable: !outboundOnly.includes(name),
      region: regionOf(id),
      slowClaims,
      limits: { ...GOSSIP_LIMITS, ...limits },
      topology: this.#topologyOf(id),
      isJoinedWith,
      program: this.#options.programOf?.(name) ?? THIS_PROGRAM,
      timeline: this.timeline,
      network: this.network,
      signatures: this.#signatures,
      seed,
      onStep: (stepped, event) => this.#onStep(stepped, event),
      onNote: (stepped, note) => this.#onNote(stepped, note),
    });
    this.network.add(cluster);
    return cluster;
  }
}

/** Returns `c0000`, `c0001` and so on. The leading zeros make the ids sort by number. */
export function clusterNames(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `c${String(index).padStart(4, "0")}`);
}

/** Host of the second replica of a cluster. */
export function secondOf(cluster: string): string {
  return `${cluster}-b`;
}
