import assert from "node:assert/strict";
import type { GossipEvent, Note } from "../../../src/gossip/context/effects.ts";
import type { GossipLimits } from "../../../src/gossip/context/limits.ts";
import type { Channel, LinkPeer } from "../../../src/gossip/context/transport.ts";
import type { Core } from "../../../src/gossip/core.ts";
import type { Self } from "../../../src/gossip/membership/own-member.ts";
import type { TopologyPreset } from "../../../src/gossip/overlay/topology.ts";
import type { HeadMark, RestoredMember } from "../../../src/model/member.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { LogState } from "../../../src/store/log-state.ts";
import type { OwnIdentity, Verifier } from "../../../src/trust/identity.ts";
import { testIdentity, testVerifier } from "../../support/test-identities.ts";
import type { MaliciousMember } from "../faults/malicious-member.ts";
import { Daemon } from "./daemon.ts";
import type { Workload } from "./exports.ts";
import type { Lease } from "./lease.ts";
import { LocalClock, WALL_START_MS } from "./local-clock.ts";
import type { Host, Network, SimLink } from "./network.ts";
import type { Program, WatchedStore } from "./program.ts";
import { seededRandom } from "./random.ts";
import type { SimSignatures } from "./signatures.ts";
import type { Timeline } from "./timeline.ts";

/** State of the cluster's API server, which remains when a daemon ends. */
export interface Api {
  epoch: bigint;
  /** Nonce of the first epoch, which is then claimed without a delay. Set only with the option `isSettled`. */
  firstNonce?: string;
  /** Status of the ClusterSetMembers that describe other clusters. */
  members: readonly RestoredMember[];
  isAvailable: boolean;
  /** Whether the cluster's own ClusterSetMember has `spec.leave`. */
  hasLeft?: boolean;
  readonly lease: Lease;
}

export interface ClusterOptions {
  readonly cluster: ClusterId;
  /** Name of the host. Default: the cluster's id. A second replica and a second cluster with the same id need another name. */
  readonly name?: string;
  /** The first replica of the same cluster. Both have the same API server and workloads. */
  readonly firstReplica?: SimCluster;
  /** Hosts of all replicas, including this one. */
  readonly replicas: readonly string[];
  readonly seeds: readonly string[];
  /** Whether other clusters can dial this one. */
  readonly isReachable: boolean;
  readonly region: string;
  /** Ratio of epoch claims that the API server answers slowly. */
  readonly slowClaims: number;
  readonly limits: GossipLimits;
  readonly topology: TopologyPreset;
  /** Whether this cluster trusts the CA of another one. Default: it trusts all. */
  readonly isJoinedWith?: (cluster: ClusterId) => boolean;
  readonly program: Program;
  readonly timeline: Timeline;
  readonly network: Network;
  readonly signatures: SimSignatures;
  readonly seed: string;
  /** Called after each step of the core. */
  readonly onStep: (cluster: SimCluster, event: GossipEvent) => void;
  readonly onNote: (cluster: SimCluster, note: Note) => void;
}

export const SYNC_MS = 300;
const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;

/**
 * Simulates a cluster: an API server, workloads, and a daemon that can crash, stop and start again. A cluster with two replicas
 * is simulated by two of these objects, which share the API server and the workloads.
 */
export class SimCluster implements Host {
  readonly cluster: ClusterId;
  readonly name: string;
  readonly instanceUid: string;
  readonly api: Api;
  /** What the Kubernetes client of this replica reports to gossip. */
  readonly apiHealth: { downSinceMs: number | undefined } = { downSinceMs: undefined };
  /** Addresses of all replicas. */
  readonly addresses: readonly string[];
  readonly clock = new LocalClock();
  /** What the cluster exports, by service. */
  readonly workloads: Map<string, Workload>;
  /** Logs with which the current process started. */
  inherited: readonly LogState[] = [];
  /** Heads that the API server had stored when the current process started. Older heads must not be accepted. */
  floors: ReadonlyMap<string, HeadMark> = new Map();
  /** When the last frame of each cluster arrived, even if the core refused it. */
  readonly lastFrameAtMs = new Map<ClusterId, number>();
  readonly isReachable: boolean;
  /** Changes the frames of the daemon if an attacker controls the cluster. */
  attacker: MaliciousMember | undefined;
  readonly #options: ClusterOptions;
  readonly #random: () => number;
  #identity: OwnIdentity;
  #serial = 1;
  #daemon: Daemon | undefined;
  #incarnation = 0;
  #isStopped = false;
  #hasFailedPermanently = false;
  #backlog: (() => void)[] = [];

  constructor(options: ClusterOptions) {
    const { cluster, name = cluster, firstReplica, replicas, isReachable, seed } = options;
    this.cluster = cluster;
    this.name = name;
    this.instanceUid = firstReplica?.instanceUid ?? `uid-of-${name}`;
    this.api = firstReplica?.api ?? {
      epoch: 0n,
      members: [],
      isAvailable: true,
      lease: { holder: "", version: 0 },
    };
    this.workloads = firstReplica?.workloads ?? new Map<string, Workload>();
    this.addresses = replicas.map((replica) => `${replica}:7300`);
    this.isReachable = isReachable;
    this.#options = options;
    this.#random = seededRandom(`${seed} ${name}`);
    this.#identity = this.#issue(WALL_START_MS + DAY_MS);
  }

  get core(): Core | undefined {
    return this.#daemon?.core;
  }

  get store(): WatchedStore | undefined {
    return this.#daemon?.store;
  }

  get isListening(): boolean {
    return this.#daemon !== undefined;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the other object is a replica of the same cluster. Also true for the object itself. */
  isReplicaOf({ api }: SimCluster): boolean {
    return api === this.api;
  }

  get ownIdentity(): OwnIdentity {
    return this.#identity;
  }

  identity(): Pick<LinkPeer, "cluster" | "leaf" | "notAfterMs"> {
    const { cluster, leaf, notAfterMs } = this.#identity;
    return { cluster, leaf, notAfterMs };
  }

  /** Whether it has the settings of a team of a star. */
  get isTeam(): boolean {
    const { topology } = this.#options;
    return topology.kind === "auto" && topology.hubs !== undefined;
  }

  isJoinedWith(cluster: ClusterId): boolean {
    return this.#options.isJoinedWith?.(cluster) ?? true;
  }

  readonly verifier: Verifier = {
    identify: (leaf, intermediates, nowMs, options) => {
      const found = testVerifier.identify(leaf, intermediates, nowMs, options);
      if (found.kind !== "identity" || this.isJoinedWith(found.identity.cluster)) return found;
      return { kind: "refused", reason: "UntrustedAuthority", message: "The clusters are not joined" };
    },
  };

  trusts({ leaf }: Pick<LinkPeer, "leaf">): boolean {
    const { wallMs } = this.clock.at(this.#options.timeline.nowMs);
    return this.verifier.identify(leaf, [], wallMs).kind === "identity";
  }

  /** @param notAfterMs time of expiry. The cluster's own clock can differ from the simulated time. */
  renewCertificate(notAfterMs = WALL_START_MS + DAY_MS): void {
    this.#serial += 1;
    this.#identity = this.#issue(notAfterMs);
  }

  /** The member data that peers receive, without the id of the replica. */
  get self(): Omit<Self, "replica"> {
    return {
      cluster: this.cluster,
      clusterset: "sim",
      instanceUid: this.instanceUid,
      addresses: this.isReachable ? this.addresses : [],
      region: this.#options.region,
      zone: "",
      network: "",
      softwareVersion: "sim",
    };
  }

  /** The member as the API servers of other clusters store it. */
  asRestoredMember(): RestoredMember {
    const { cluster, instanceUid, addresses, region, zone, network } = this.self;
    return { cluster, instanceUid, verdict: "connected", sinceMs: 0, addresses, region, zone, network };
  }

  /**
   * Starts a daemon with the state that the API server has.
   * @param syncMs time until its informers have synced
   */
  start(syncMs = SYNC_MS): void {
    if (this.#hasFailedPermanently) return;
    assert.equal(this.#daemon, undefined);
    this.floors = new Map(
      this.api.members.flatMap(({ cluster, head }) => (head ? [[cluster, head] as const] : [])),
    );
    this.#incarnation += 1;
    this.#daemon = new Daemon(this, this.#options, this.#incarnation, this.#random);
    this.#daemon.start(syncMs);
  }

  /** Ends the process. @param isSilent whether its host fails too, so that peers receive no error */
  crash(isSilent: boolean): void {
    this.inherited = [];
    this.#daemon = undefined;
    this.#isStopped = false;
    this.#backlog = [];
    this.#options.network.crashed(this.name, isSilent);
  }

  /** The whole cluster fails permanently. */
  failPermanently(): void {
    this.#hasFailedPermanently = true;
    this.crash(true);
  }

  /** The daemon announces a restart to its peers. */
  restart(): void {
    this.handle({ kind: "restarting", withinMs: 60_000 });
  }

  /** Pauses the process, as SIGSTOP does. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Continues a paused process, as SIGCONT does. Tasks that became due during the pause run now. */
  resume(): void {
    this.#isStopped = false;
    const backlog = this.#backlog;
    this.#backlog = [];
    for (const task of backlog) this.run(task);
  }

  /**
   * Causes a split brain: the Lease loses its holder, but the previous holder still acts as the leader for `ms`. Leader
   * election cannot prevent this (see the documentation of client-go's package leaderelection).
   */
  actAsLeader(ms: number): void {
    if (this.#daemon?.isLeader) this.#daemon.actAsLeader(ms);
    this.api.lease.holder = "";
  }

  /** Ends the effect of {@link actAsLeader}. */
  stopActingAsLeader(): void {
    this.#daemon?.actAsLeader(0);
  }

  run(task: () => void): void {
    if (this.#daemon === undefined) return;
    if (this.#isStopped) this.#backlog.push(task);
    else task();
  }

  accept(from: LinkPeer, channel: Channel, link: SimLink): ReturnType<Host["accept"]> {
    if (this.#daemon === undefined) return { kind: "refused", reason: "NotAdmitted", message: "" };
    return this.#daemon.accept(from, channel, link);
  }

  /** Passes an event to the daemon's core. */
  handle(event: GossipEvent): void {
    this.run(() => this.#daemon?.handle(event));
  }

  /** Makes the daemon publish the current workload of a service. */
  publish(service: string): void {
    this.run(() => this.#daemon?.publish(service));
  }

  /** Stores heads and peer states in the API server, as the leader does regularly, so that they survive a crash. */
  saveMembers(): void {
    const core = this.#daemon?.isLeader ? this.#daemon.core : undefined;
    if (core === undefined || this.#isStopped || !this.api.isAvailable) return;
    this.api.members = core
      .members()
      .filter(({ self }) => !self)
      .map(({ cluster, verdict, sinceMs, addresses, head, proof, record }) => ({
        cluster,
        instanceUid: record?.instanceUid ?? "",
        verdict,
        sinceMs,
        addresses,
        region: record?.region ?? "",
        zone: record?.zone ?? "",
        network: record?.network ?? "",
        ...(head && { head }),
        ...(proof && { proof }),
      }));
  }

  #issue(notAfterMs: number): OwnIdentity {
    // A second cluster with the same id has another UID, and gets another key.
    const serial = this.instanceUid === `uid-of-${this.cluster}` ? this.#serial : 1_000 + this.#serial;
    const validity = { notBeforeMs: WALL_START_MS - HOUR_MS, notAfterMs };
    return this.#options.signatures.watch(testIdentity(this.cluster, serial, validity));
  }
}
