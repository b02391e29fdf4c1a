import { regionOf } from "../../model/location.ts";
import type { HeadMark, MemberPolicy, MemberRecord, PeerState, RestoredMember } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Version } from "../../model/record.ts";
import { compareMarks } from "../../store/log-state.ts";
import type { Head } from "../../wire/heads.ts";
import type { Links } from "../connections/links.ts";
import type { Replicas } from "../connections/replicas.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { IndirectProbes } from "../relays/indirect-probes.ts";
import type { Session } from "../session/session.ts";
import { MISSED_BEATS } from "../session/silence-detector.ts";
import { AnnouncedMembership } from "./announced-membership.ts";
import { Ban } from "./ban.ts";
import { Dialer } from "./dialer.ts";
import {
  type DetectorTimeouts,
  FailureDetector,
  type LifeProof,
  type PeerAssessment,
} from "./failure-detector.ts";
import type { FailureReports } from "./failure-reports.ts";
import type { HostChecks } from "./host-checks.ts";
import { LateHeartbeats } from "./late-heartbeats.ts";
import type { Membership } from "./membership.ts";
import { latest, PeerSessions } from "./peer-sessions.ts";
import { Refusals } from "./refusals.ts";

export interface PeerParts {
  readonly policyOf: (cluster: ClusterId) => MemberPolicy;
  readonly timeouts: DetectorTimeouts;
  readonly probes: IndirectProbes;
  readonly failureReports: FailureReports;
  readonly hostChecks: HostChecks;
  readonly replicas: Replicas;
  readonly links: Links;
  readonly wantedSessions: WantedSessions;
}

/** Another cluster: its state, and the sessions with its replicas. */
export class Peer {
  readonly cluster: ClusterId;
  readonly refusals: Refusals;
  readonly ban: Ban;
  readonly restored: RestoredMember | undefined;
  readonly dialer: Dialer<Peer>;
  readonly sessions = new PeerSessions();
  readonly lateHeartbeats = new LateHeartbeats();
  /** The version of this cluster's log (its exported records) that the peer last acknowledged. */
  acked: Version | undefined;
  /** Certificates issued before this time are ignored (wall clock, ms). */
  trustedFromMs: number;
  /** When the newest session opened (wall clock). */
  sessionOpenedMs: number | undefined;
  readonly #context: Context;
  readonly #membership: Membership;
  readonly #parts: PeerParts;
  readonly #detector: FailureDetector;
  readonly #deadline: Timer;
  readonly #nextRetry: Timer;
  readonly #announced: AnnouncedMembership;
  #state: PeerState;
  #sinceMs: number;
  /** When the peer last proved that it is alive, directly or through others (monotonic). */
  #provedAliveMs: number | undefined;
  #hostAnsweredMs: number | undefined;
  #instanceUid: string | undefined;
  #relayedMark: HeadMark | undefined;

  constructor(
    context: Context,
    membership: Membership,
    parts: PeerParts,
    cluster: ClusterId,
    restored: RestoredMember | undefined,
  ) {
    const { limits, timers, nowMs, wallMs } = context;
    this.cluster = cluster;
    this.restored = restored;
    this.refusals = new Refusals(limits.refusalKinds);
    this.trustedFromMs = restored?.trustedFromMs ?? 0;
    this.#context = context;
    this.#membership = membership;
    this.#parts = parts;
    this.ban = new Ban(context);
    this.#detector = new FailureDetector(
      limits,
      parts.timeouts,
      this.lateHeartbeats,
      nowMs,
      restored !== undefined,
    );
    this.#deadline = timers.create(() => this.#expire());
    this.#nextRetry = timers.create(() => this.#retry());
    this.#announced = new AnnouncedMembership(restored);
    this.#state = this.#assess().state;
    this.#sinceMs = restored?.sinceMs ?? wallMs;
    this.dialer = new Dialer<Peer>(context, parts.links.peerDialRules, this);
    this.#setTimers();
  }

  get state(): PeerState {
    return this.#state;
  }

  /** Whether the cluster is a member: it has not left and is not revoked. */
  get isActive(): boolean {
    return isActive(this.#state);
  }

  /** When the state last changed (wall clock). */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  get cause(): string {
    return this.#assess().cause;
  }

  /** The peer's description of itself. It comes first from the peer's hello message, and later from its signed log. */
  get record(): MemberRecord | undefined {
    return this.#announced.record;
  }

  get region(): string {
    return regionOf(this.record ?? this.restored);
  }

  get instanceUid(): string | undefined {
    return this.#instanceUid ?? this.restored?.instanceUid;
  }

  /** When the last byte or relayed sign of life arrived (monotonic). */
  get lastHeardMs(): number | undefined {
    return latest(this.#provedAliveMs, this.sessions.lastHeardMs);
  }

  /** When the peer's host last responded: with data on a session, or to a check for host failure (monotonic). */
  get hostAnsweredMs(): number | undefined {
    return this.#hostAnsweredMs;
  }

  get isDirectlyConnected(): boolean {
    return this.#detector.isConnected;
  }

  get isRelayed(): boolean {
    return this.#detector.isRelayed;
  }

  get isRestarting(): boolean {
    return this.#detector.isRestarting;
  }

  /** Whether the peer is being probed or suspect, while its timeouts are lengthened because its path loses packets. */
  get isAwaited(): boolean {
    return this.#detector.isProbedOrSuspect && this.lateHeartbeats.lossMultiplier(this.#context.nowMs) > 1;
  }

  get isMissing(): boolean {
    return this.dialer.addresses.length > 0 && this.sessions.open.length === 0;
  }

  /** Whether another cluster uses this cluster id: the known peer has a different `instanceUid`, and was alive recently. */
  isOwnedByOther(instanceUid: string): boolean {
    const { lastHeardMs } = this;
    if (this.#instanceUid === undefined || this.#instanceUid === instanceUid || lastHeardMs === undefined)
      return false;
    return this.#context.nowMs - lastHeardMs < this.#context.limits.ownerHeardMs;
  }

  setRecord(record: MemberRecord): void {
    this.#announced.setRecord(record, this.#context.nowMs);
    this.#update();
    this.updateAddresses();
  }

  /** Sets the addresses to dial: first those that the peer announced, then configured ones, then those from before a restart. */
  updateAddresses(): void {
    const { links } = this.#parts;
    const current = [...(this.record?.addresses ?? []), ...links.seeds.addressesOf(this.cluster)];
    const all = new Set([...current, ...(this.restored?.addresses ?? [])]);
    this.dialer.setAddresses([...all].filter((address) => links.mayDialAddress(this.cluster, address)));
  }

  policyChanged(): void {
    this.#update();
    this.dialer.update();
  }

  recordAlive(instanceUid: string): void {
    // A new uid means that the cluster was rebuilt. Earlier refusals of this uid as a duplicate no longer apply.
    if (this.#instanceUid !== instanceUid) this.refusals.clear(new Set(["DuplicateClusterId"]));
    this.#instanceUid = instanceUid;
    this.#provedAliveMs = this.#context.nowMs;
  }

  /** Handles a head that another cluster relayed. The first head may be old. Each newer one proves that the peer is alive. */
  receiveRelayedHead({ mark, instanceUid }: Head): void {
    const previous = this.#relayedMark;
    if (previous !== undefined && compareMarks(mark, previous) <= 0) return;
    this.#relayedMark = mark;
    // In a full mesh, dials and the periodic search find the peer. A probe here would double the traffic after a partition.
    if (previous === undefined && this.#parts.wantedSessions.isMesh) return;
    if (this.#detector.needsNonce) this.#parts.probes.schedule(this.cluster);
    else if (previous !== undefined) this.onIndirectSignOfLife("beacon", instanceUid);
  }

  /** Forgets the newest relayed head. If the peer's key was compromised, an attacker may have signed it. */
  forgetRelayedHead(): void {
    this.#relayedMark = undefined;
  }

  onIndirectSignOfLife(proof: LifeProof, instanceUid = this.#instanceUid): void {
    if (instanceUid !== undefined) this.recordAlive(instanceUid);
    this.#update(() => this.#detector.onIndirectSignOfLife(proof, this.#context.nowMs));
  }

  replicaConnectionChanged(isConnected: boolean): void {
    const { nowMs, limits } = this.#context;
    if (isConnected) this.sessions.heardByReplica(nowMs - MISSED_BEATS * limits.heartbeatMs);
    // The connection of another replica is a sign of life, unless this replica suspects the peer's host: the other replica may
    // not have detected the failure yet.
    if (!isConnected) this.reportedLost("another replica of this cluster lost its connection");
    else if (!this.#detector.isSuspectedEarly) this.onIndirectSignOfLife("nonce");
    this.#update();
  }

  /** Call it when other clusters reported the peer as lost. Probes the peer if this cluster has no session with it. */
  reportedLost(report = "other clusters report that theirs failed"): void {
    if (!this.#detector.reportedLost(`No direct connection, and ${report}`, this.#context.nowMs)) return;
    this.#parts.probes.probe(this.cluster);
    this.#update();
  }

  confirmSuspicion(from: ClusterId): void {
    this.#update(() => this.#detector.confirmSuspicion(from, this.#context.nowMs));
  }

  /** Call it when `HostChecks` has found that the peer's host has failed. */
  hostFailed(cause: string, confirmedBy: ReadonlySet<ClusterId>, rttMs: number): void {
    this.#dialAll();
    this.#update(() => this.#detector.hostFailed(cause, confirmedBy, rttMs, this.#context.nowMs));
  }

  /** Call it when `RelayChecks` has found that no relay has a session with the peer. */
  lostByRelays(cause: string, timeoutMs: number): void {
    this.#update(() => this.#detector.lostByRelays(cause, timeoutMs, this.#context.nowMs));
  }

  /** Call it when the peer has signed the probe of a host check, or a head that refutes the reports about it. */
  hostCheckAnswered(): void {
    this.#hostAnswered();
    if (this.#detector.isSuspectedEarly) this.onIndirectSignOfLife("nonce");
  }

  sessionStarted(session: Session): void {
    this.#hostAnswered();
    this.sessions.add(session);
    this.dialer.reset();
  }

  sessionOpened({ hello }: Session): void {
    this.recordAlive(hello!.instanceUid);
    this.sessionOpenedMs = this.#context.wallMs;
    this.#hostAnsweredMs = this.#context.nowMs;
    this.dialer.stop();
    this.dialer.reset();
    this.#update(() => this.#detector.connected());
  }

  sessionEnded(session: Session, wasOpen: boolean, cause: string): void {
    const { nowMs } = this.#context;
    const wasExpected = this.sessions.remove(session, wasOpen);
    if (!wasOpen) this.dialer.recordFailure();
    if (this.sessions.open.length === 0 && wasExpected) {
      this.#update(() => this.#detector.closedOnPurpose(nowMs));
    } else if (this.sessions.open.length === 0) {
      if (this.#detector.isConnected) this.#probe();
      this.#update(() => this.#detector.disconnected(cause, nowMs));
    }
    this.probeEnded();
  }

  /** Handles a session on which nothing has arrived for too long. Probes the peer if it has no other working session. */
  sessionSilent(session: Session): void {
    const { nowMs } = this.#context;
    const hasOther = this.sessions.open.some((other) => other !== session && other.silentAtMs > nowMs);
    if (!hasOther && this.#detector.isConnected) {
      this.#probe();
      const since = this.#context.timeText(session.lastFrameMs);
      this.#update(() => this.#detector.silent(`No message since ${since}`, nowMs));
    } else if (hasOther || !this.#detector.isProbedOrSuspect) {
      // The peer is alive, so only this session is broken. End it, because no new session is dialed while it exists.
      session.end("other", "No message for too long");
    }
  }

  /** Handles a session that the peer has ended while it keeps running. It gets as much time as a silent peer. */
  sessionEndedByPeer(session: Session, cause: string): void {
    if (!this.#detector.isConnected || this.sessions.open.some((other) => other !== session)) return;
    this.#probe();
    this.#update(() => this.#detector.silent(cause, this.#context.nowMs));
  }

  messageReceived(): void {
    this.#hostAnsweredMs = this.#context.nowMs;
    if (this.#detector.isProbedOrSuspect) this.#update(() => this.#detector.messageReceived());
  }

  /** Handles the restart of one replica of the peer. Has no effect while another replica of the peer is connected. */
  restartAnnounced(session: Session, withinMs: number): void {
    if (this.sessions.open.some((other) => other !== session)) return;
    const boundMs = Math.min(withinMs, this.#context.limits.restartMaxMs);
    this.#update(() => this.#detector.restartAnnounced(boundMs, this.#context.nowMs));
  }

  /** Handles a restart that the peer announced to another replica of this cluster. Ignored if this replica has its own session. */
  restartAnnouncedToReplica(): void {
    const { limits, nowMs } = this.#context;
    if (this.sessions.open.length === 0)
      this.#update(() => this.#detector.restartAnnounced(limits.restartMaxMs, nowMs));
  }

  /** Call it when a dial or an indirect probe has ended. If no other one is pending, a probed peer becomes `suspect`. */
  probeEnded(): void {
    const isPending =
      this.dialer.isDialing ||
      this.dialer.addresses.length === 0 ||
      this.#parts.probes.isProbing(this.cluster) ||
      this.sessions.isOpening;
    if (!isPending) this.#update(() => this.#detector.probesFailed(this.#context.nowMs));
  }

  /** Restarts all timeouts: while this process was paused, it could not receive anything. */
  resetAfterPause(pausedMs: number): void {
    for (const session of this.sessions.all) session.resetAfterPause();
    this.#update(() => this.#detector.resetAfterPause(pausedMs, this.#context.nowMs));
    this.dialer.reset();
  }

  stop(): void {
    this.#deadline.clear();
    this.#nextRetry.clear();
    this.dialer.stop();
  }

  /** A session that ends during its handshake postpones the verdict until this time, so that the peer can try again. */
  get #lastAttemptEndsMs(): number {
    return this.sessions.lastAttemptMs + this.#context.limits.suspicionTimeoutMinMs;
  }

  /** A probe reply or a new connection shows that the peer's host works, so the open sessions are kept. */
  #hostAnswered(): void {
    this.#hostAnsweredMs = this.#context.nowMs;
    if (this.#detector.isSuspectedEarly && this.sessions.open.length > 0) this.messageReceived();
  }

  #expire(): void {
    const { nowMs, limits } = this.#context;
    // Wait for a session that is about to open. `sessionEnded` sets the deadline again.
    if ((this.#detector.isProbedOrSuspect || this.#state === "unknown") && this.sessions.isOpening) return;
    // If another replica is still connected, give it time to detect the failure too. Its connection would undo the verdict.
    const awaitsReplica = this.#detector.isSuspectedEarly && this.#parts.replicas.isConnectedTo(this.cluster);
    const notBeforeMs = awaitsReplica
      ? (this.#detector.deadlineMs ?? nowMs) + limits.probeMs
      : this.#lastAttemptEndsMs;
    if (this.#detector.isProbedOrSuspect && nowMs < notBeforeMs) {
      this.#deadline.set(notBeforeMs);
      return;
    }
    const wasProbing = this.#detector.isProbing;
    this.#update(() => this.#detector.expire(nowMs));
    if (this.#detector.isProbing && !wasProbing) this.#parts.probes.probe(this.cluster);
    this.probeEnded();
  }

  /** Dials all addresses of the peer, and requests other clusters to probe it. */
  #probe(): void {
    this.#dialAll();
    this.#parts.probes.probe(this.cluster);
  }

  #retry(): void {
    const { nowMs, limits } = this.#context;
    this.#nextRetry.set(nowMs + limits.suspectRetryMs);
    // Each failed handshake postpones the verdict. Dialing again before that time would keep the peer suspect forever.
    if (this.sessions.isOpening || nowMs < this.#lastAttemptEndsMs) return;
    // A peer without an address cannot be dialed, and may not know that its frames are lost. End its sessions, so that it dials.
    if (this.dialer.addresses.length === 0)
      for (const session of this.sessions.open) session.end("other", "No message for too long");
    // If the host seems to be down, dial again while earlier dials are pending: a new one succeeds soonest after a short outage.
    if (!this.#detector.isSuspectedEarly) this.#probe();
    else if (this.#parts.links.mayDial(this)) this.dialer.dialAgain();
  }

  #dialAll(): void {
    if (this.#parts.links.mayDial(this)) this.dialer.dialAll();
  }

  /** Determines the peer's state: first from its ClusterSetMember, then from its announcement, then from the failure detector. */
  #assess(): PeerAssessment {
    if (this.#parts.policyOf(this.cluster).revoked)
      return { state: "revoked", cause: "Revoked by spec.revoked of its ClusterSetMember" };
    const detected = this.#detector.assessment;
    if (this.#announced.hasLeft(detected.state, this.#context.nowMs))
      return { state: "left", cause: "It announced that it leaves the clusterset" };
    return detected.state !== "connected" && this.#parts.replicas.isConnectedTo(this.cluster)
      ? { state: "connected", cause: "Connected to another replica of this cluster" }
      : detected;
  }

  /** Applies a change and determines the state again. If the state is new, starts probes if necessary and reports the state. */
  #update(change?: () => void): void {
    const wasDirectlyConnected = this.isDirectlyConnected;
    change?.();
    if (this.isDirectlyConnected !== wasDirectlyConnected) this.#parts.replicas.reportConnections();
    this.#setTimers();
    const from = this.#state;
    const { state } = this.#assess();
    if (state === from) return;
    this.#state = state;
    if (state === "suspect") {
      this.#parts.probes.probe(this.cluster, true);
      // If the peer was connected, the failure of its session has already started the dials.
      if (from !== "connected") this.#dialAll();
    }
    // A cluster that had left may not be dialed for minutes. If it is a hub, all other sessions are about to be closed.
    if (from === "left") this.dialer.reset();
    // Keep the restored time if the peer has the same state as before this daemon restarted.
    const isUnchangedByRestart = from === "unknown" && state === this.restored?.verdict;
    if (!isUnchangedByRestart) this.#sinceMs = this.#context.wallMs;
    this.#membership.stateChanged(this, from);
  }

  #setTimers(): void {
    const { deadlineMs } = this.#detector;
    if (deadlineMs === undefined) this.#deadline.clear();
    else this.#deadline.set(deadlineMs);
    const { nowMs, limits } = this.#context;
    if (!this.#detector.needsRetries(nowMs)) this.#nextRetry.clear();
    else if (!this.#nextRetry.isSet) this.#nextRetry.set(nowMs + limits.suspectRetryMs);
  }
}

export function isActive(state: PeerState): boolean {
  return state !== "left" && state !== "revoked";
}
