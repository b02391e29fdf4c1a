import type { ClusterId, ServiceName } from "../../model/names.ts";
import { compareVersions } from "../../model/record.ts";
import type { Store } from "../../store/store.ts";
import type { Heard, Held, Hello } from "../../wire/frames.ts";
import type { VerifiedHead } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import { Dialer, type DialRules } from "../membership/dialer.ts";
import type { Membership } from "../membership/membership.ts";
import type { Self } from "../membership/own-member.ts";
import type { Session } from "../session/session.ts";
import type { Sessions } from "../session/sessions.ts";
import type { Links } from "./links.ts";

/** How long a deleted ClusterSetMember cannot be added again. The other replicas need this time to see the deletion. */
const FORGET_MS = 10_000;

export class ReplicaAddress {
  readonly address: string;
  readonly dialer: Dialer<ReplicaAddress>;
  /** The replica that answered at this address; it may be this one. */
  replica?: string;

  constructor(context: Context, rules: DialRules<ReplicaAddress>, address: string) {
    this.address = address;
    this.dialer = new Dialer<ReplicaAddress>(context, rules, this);
  }
}

/** Another replica of this cluster, as `/status` shows it. */
export interface ReplicaPeerView {
  /** Random id of its process. */
  readonly replica: string;
  readonly softwareVersion: string;
  readonly rttMs?: number;
}

/**
 * The other replicas of this cluster. Each replica has a session with every other one, and reports which clusters it is connected
 * to. A cluster that is connected to one replica counts as connected to all. A new replica copies all logs from another replica
 * before it connects to other clusters, so that the other clusters need not send the logs.
 */
export class Replicas {
  /** When the newest session with another replica opened (wall clock). */
  sessionOpenedMs: number | undefined;
  readonly #context: Context;
  readonly #self: Self;
  readonly #store: Store;
  readonly #membership: Membership;
  readonly #allSessions: Sessions;
  /** The clusters that each other replica is connected to, as it last reported. */
  readonly #connectedTo = new Map<Session, ReadonlySet<ClusterId>>();
  readonly #heldBy = new Map<Session, readonly Held[]>();
  /** The last report of each other replica. */
  readonly #received = new Map<Session, Heard>();
  #missedHere: readonly ServiceName[] = [];
  /** For each session: what this replica last reported on it. */
  readonly #reported = new Map<Session, string>();
  /** For each deleted member: the time until which reports of other replicas do not add it again. */
  readonly #forgottenUntilMs = new Map<ClusterId, number>();
  readonly #catchUpEnds: Timer;
  #links: Links | undefined;
  #addresses: readonly ReplicaAddress[] = [];

  constructor(context: Context, self: Self, store: Store, membership: Membership, sessions: Sessions) {
    this.#context = context;
    this.#self = self;
    this.#store = store;
    this.#membership = membership;
    this.#allSessions = sessions;
    this.#catchUpEnds = context.timers.create(() => this.#links?.dialOtherClusters());
  }

  /** Dials the other replicas. Other clusters are dialed after {@link checkCatchUp} succeeds, or after a timeout. */
  start(links: Links, addresses: readonly string[]): void {
    const { nowMs, limits } = this.#context;
    this.#links = links;
    if (addresses.length > 0) this.#catchUpEnds.set(nowMs + limits.replicaConnectMs);
    this.setAddresses(addresses);
  }

  /** @param addresses addresses of all replicas of this cluster; that of this replica may be among them */
  setAddresses(addresses: readonly string[]): void {
    const links = this.#links;
    if (links === undefined) return;
    const known = new Map(this.#addresses.map((each) => [each.address, each]));
    const wanted = [...new Set(addresses)].slice(0, this.#context.limits.replicas);
    for (const { address, dialer } of this.#addresses) if (!wanted.includes(address)) dialer.stop();
    this.#addresses = wanted.map(
      (address) => known.get(address) ?? new ReplicaAddress(this.#context, links.replicaDialRules, address),
    );
    for (const { address, dialer } of this.#addresses) dialer.setAddresses([address]);
  }

  get sessions(): readonly Session[] {
    return this.#allSessions.with(this.#self.cluster);
  }

  views(): readonly ReplicaPeerView[] {
    return this.sessions.flatMap(({ phase, hello, rttMs }) => {
      if (phase !== "open" || hello === undefined) return [];
      const { replica, member } = hello;
      return [{ replica, softwareVersion: member.softwareVersion, ...(rttMs !== undefined && { rttMs }) }];
    });
  }

  /** Whether this replica still waits for the logs of other replicas. Until then, it does not dial other clusters. */
  get isCatchingUp(): boolean {
    return this.#catchUpEnds.isSet;
  }

  /** Whether there is a session with the replica at this address, or the address is that of this replica. */
  isConnectedAt({ replica }: ReplicaAddress): boolean {
    if (replica === undefined) return false;
    return replica === this.#self.replica || this.sessions.some(({ hello }) => hello?.replica === replica);
  }

  get isAnyMissing(): boolean {
    return this.#addresses.some((each) => !this.isConnectedAt(each));
  }

  isConnectedTo(cluster: ClusterId): boolean {
    return this.sessionTowards(cluster) !== undefined;
  }

  /** Returns the session with another replica that is connected to the cluster. */
  sessionTowards(cluster: ClusterId): Session | undefined {
    if (this.#forgottenUntilMs.has(cluster)) return undefined;
    for (const [session, clusters] of this.#connectedTo) if (clusters.has(cluster)) return session;
    return undefined;
  }

  receiveHello(session: Session, { replica, held }: Hello): void {
    this.#heldBy.set(session, held);
    const dialed = this.#addresses.find((each) => each.address === session.address);
    if (dialed !== undefined) dialed.replica = replica;
    this.checkCatchUp();
  }

  /** Adds as a member each cluster whose log the other replica has. Sends that replica the list of connected clusters. */
  sessionOpened(session: Session): void {
    this.sessionOpenedMs = this.#context.wallMs;
    for (const { log } of this.#heldBy.get(session) ?? []) {
      if (log.origin !== this.#self.cluster && this.#membership.hasRoomFor(log.origin))
        this.#membership.getOrAdd(log.origin);
    }
    this.#report(session, this.#membership.directlyConnected);
    if (this.isCatchingUp) this.#catchUpEnds.set(this.#context.nowMs + this.#context.limits.replicaSyncMs);
    this.checkCatchUp();
  }

  sessionEnded(session: Session, wasOpen: boolean): void {
    this.#setConnections(session, new Set());
    this.#connectedTo.delete(session);
    this.#heldBy.delete(session);
    this.#received.delete(session);
    this.#reported.delete(session);
    for (const { address, dialer } of this.#addresses) {
      if (address === session.address && !wasOpen) dialer.recordFailure();
      else dialer.update();
    }
    this.checkCatchUp();
  }

  /** Called every second. Records a sign of life for each cluster that is connected to another replica. */
  tick(): void {
    for (const clusters of this.#connectedTo.values())
      for (const cluster of clusters) this.#setConnected(cluster, true);
    this.reportConnections(); // The heartbeats of a peer may have changed `apiDown`.
  }

  /** Call it after a cluster was removed from the members. */
  forget(cluster: ClusterId): void {
    this.#forgottenUntilMs.set(cluster, this.#context.nowMs + FORGET_MS);
    this.reportConnections();
  }

  /** Returns the clusters that were deleted at least {@link FORGET_MS} ago, each only once. Reports about them count again from now on. */
  takeForgotten(): readonly ClusterId[] {
    const { nowMs } = this.#context;
    const ended = [...this.#forgottenUntilMs].flatMap(([id, untilMs]) => (untilMs <= nowMs ? id : []));
    for (const cluster of ended) this.#forgottenUntilMs.delete(cluster);
    return ended;
  }

  receiveReport(session: Session, report: Heard): void {
    const { clusters, restarting = [] } = report;
    if (!this.sessions.includes(session)) return;
    for (const cluster of restarting)
      if (this.#connectedTo.get(session)?.has(cluster))
        this.#membership.get(cluster)?.restartAnnouncedToReplica();
    this.#setConnections(session, new Set(clusters));
    this.#received.set(session, report);
  }

  /** Services that are no longer imported, and whose names clients look up at another replica. */
  get missedElsewhere(): readonly ServiceName[] {
    return [...this.#received.values()].flatMap(({ missedServices = [] }) => missedServices);
  }

  /** Whether a cluster reports an outage of its API server to another replica. */
  isApiDownIn(cluster: ClusterId): boolean {
    return this.#received.values().some(({ apiDown }) => apiDown?.includes(cluster));
  }

  setMissedHere(services: readonly ServiceName[]): void {
    this.#missedHere = services;
    this.reportConnections();
  }

  /** Reports to the other replicas which clusters this one is connected to, if that changed. */
  reportConnections(): void {
    if (this.sessions.length === 0) return;
    const clusters = this.#membership.directlyConnected;
    for (const session of this.sessions) if (session.phase === "open") this.#report(session, clusters);
  }

  /**
   * Forwards a head of this cluster's own log to the other replicas, if it has a later epoch than the stored
   * log. The leader must learn of that epoch, but the peer that sent the head may be connected to this replica only.
   */
  forwardOwnHead(verified: VerifiedHead): void {
    const { cluster, mark } = verified.head;
    const ours = this.#store.markOf(cluster);
    if (ours !== undefined && mark.epoch <= ours.epoch) return;
    for (const session of this.sessions) session.withLogs((logs) => logs.heads.return(verified));
  }

  /** Starts to dial other clusters once this replica has all logs of another one, or once no other replica answers. */
  checkCatchUp(): void {
    if (!this.isCatchingUp) return;
    const isAlone =
      this.sessions.length === 0 &&
      this.#addresses.every((each) => this.isConnectedAt(each) || each.dialer.hasFailed);
    const hasCaughtUp = this.sessions.some(
      (session) => session.phase === "open" && this.#holdsAllOf(session),
    );
    if (!isAlone && !hasCaughtUp) return;
    this.#catchUpEnds.clear();
    this.#links?.dialOtherClusters();
  }

  stop(): void {
    for (const { dialer } of this.#addresses) dialer.stop();
  }

  #report(session: Session, clusters: readonly ClusterId[]): void {
    const missedServices = this.#missedHere;
    const apiDown = clusters.filter((cluster) => this.#membership.get(cluster)?.sessions.isApiDown);
    const text = [clusters, missedServices, apiDown].join(";");
    if (text === this.#reported.get(session)) return;
    this.#reported.set(session, text);
    const restarting = [...this.#membership.all].flatMap((peer) => (peer.isRestarting ? [peer.cluster] : []));
    session.send({
      kind: "heard",
      clusters,
      ...(missedServices.length > 0 && { missedServices }),
      ...(restarting.length > 0 && { restarting }),
      ...(apiDown.length > 0 && { apiDown }),
    });
  }

  #setConnections(session: Session, clusters: ReadonlySet<ClusterId>): void {
    const before = this.#connectedTo.get(session) ?? new Set<ClusterId>();
    this.#connectedTo.set(session, clusters);
    for (const cluster of before) if (!this.isConnectedTo(cluster)) this.#setConnected(cluster, false);
    for (const cluster of clusters) if (!before.has(cluster)) this.#setConnected(cluster, true);
  }

  /** Records whether another replica is connected to a cluster. An unknown cluster becomes a member. */
  #setConnected(cluster: ClusterId, isConnected: boolean): void {
    if (this.#forgottenUntilMs.has(cluster)) return;
    if (isConnected && this.#membership.hasRoomFor(cluster)) this.#membership.getOrAdd(cluster);
    this.#membership.get(cluster)?.replicaConnectionChanged(isConnected);
  }

  #holdsAllOf(session: Session): boolean {
    return (this.#heldBy.get(session) ?? []).every(({ log, mark }) => {
      const ours = this.#store.markOf(log.origin);
      return ours !== undefined && compareVersions(ours, mark) >= 0;
    });
  }
}
