import type { ClusterId } from "../../model/names.ts";
import { TokenBucket } from "../../runtime/token-bucket.ts";
import { signProbe } from "../../trust/signatures.ts";
import { toHex } from "../../wire/binary.ts";
import type { ProbeReply, ProbeRequest } from "../../wire/frames.ts";
import { NONCE_BYTES } from "../../wire/heads.ts";
import type { Handshake } from "../connections/handshake.ts";
import type { Replicas } from "../connections/replicas.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { ReplicatedLogs } from "../logs/replicated-logs.ts";
import type { LocalHealth } from "../membership/local-health.ts";
import type { Membership } from "../membership/membership.ts";
import type { Peer } from "../membership/peer.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { Session } from "../session/session.ts";
import type { Sessions } from "../session/sessions.ts";
import type { IndirectLiveness } from "./indirect-liveness.ts";
import { RelayChecks } from "./relay-checks.ts";
import type { Relays } from "./relays.ts";

export interface IndirectProbesParts {
  readonly self: { readonly cluster: ClusterId };
  readonly membership: Membership;
  readonly wantedSessions: WantedSessions;
  readonly handshake: Handshake;
  readonly logs: ReplicatedLogs;
  readonly health: LocalHealth;
  readonly replicas: Replicas;
  readonly sessions: Sessions;
}

interface Probe {
  readonly target: ClusterId;
  /** Relays that have not answered. */
  readonly pending: Set<Session>;
  /** The check that the probe belongs to, if any. If such a probe fails, that alone does not change the peer's state. */
  readonly check: "host" | "relay" | undefined;
  readonly sentAtMs: number;
  readonly timeout: Timer;
}

interface RelayedProbe {
  readonly from: Session;
  /** Undefined if the request is not passed on, and only its answer is delayed. */
  readonly to: Session | undefined;
  readonly request: ProbeRequest;
  readonly timeout: Timer;
}

/** Maximum number of probes that are relayed at the same time. Further requests are answered without contacting the target. */
const RELAYED_MAX_COUNT = 512;
/**
 * Forwarded probes may use this share of a session's frame rate limit. Probes are forwarded in both directions, so the same share must
 * remain free for this cluster's answers.
 */
const FORWARDED_FRAMES_SHARE = 0.25;
/**
 * Maximum number of further relays. Even 1,000 clusters are only 3 or 4 hops apart. In a full mesh, the probe of a missed peer
 * allows none. `RelayChecks` recognises it by that.
 */
const HOPS_MAX = 8;
/** Scheduled probes start in groups of this size, with a pause in between: a new daemon may discover hundreds of clusters. */
const SCHEDULED_AT_ONCE = 2;
const SCHEDULED_EVERY_MS = 100;
const UNSIGNED = { signature: new Uint8Array(0), leafSha256: new Uint8Array(0) };

/**
 * Indirect probes, as in SWIM: other peers (relays) probe a target that this cluster cannot reach. The target signs a nonce, so a
 * relay cannot forge the target's answer.
 */
export class IndirectProbes {
  readonly #context: Context;
  readonly #parts: IndirectProbesParts;
  readonly #relays: Relays;
  readonly #liveness: IndirectLiveness;
  readonly #relayChecks: RelayChecks;
  readonly #probes = new Map<string, Probe>();
  readonly #relayed = new Map<string, RelayedProbe>();
  readonly #forwardRates = new WeakMap<Session, TokenBucket>();
  readonly #scheduled = new Set<ClusterId>();
  readonly #nextScheduled: Timer;

  constructor(context: Context, parts: IndirectProbesParts, relays: Relays, liveness: IndirectLiveness) {
    this.#context = context;
    this.#parts = parts;
    this.#relays = relays;
    this.#liveness = liveness;
    this.#relayChecks = new RelayChecks(context, parts.membership, relays, this);
    this.#nextScheduled = context.timers.create(() => this.#probeScheduled());
  }

  isProbing(target: ClusterId): boolean {
    return [...this.#probes.values()].some((probe) => probe.target === target && probe.check === undefined);
  }

  /**
   * Probes a peer that this cluster misses.
   * @param isRetry whether to use other relays than the first time, if there are any
   */
  probe(target: ClusterId, isRetry = false): void {
    const relays = this.#relays.forProbe(target, isRetry);
    const request = this.probeThrough(target, relays);
    if (request === undefined || !this.#parts.wantedSessions.isMesh) return;
    // Clusters that receive the peer's log through this one need the request to start a relay check. Their answers are ignored.
    for (const session of this.#parts.sessions.open)
      if (session.isFollowed({ origin: target, scope: "" }) && !relays.includes(session))
        session.send(request);
  }

  /** Probes the target soon. Scheduled probes start in small groups. */
  schedule(target: ClusterId): void {
    this.#scheduled.add(target);
    if (!this.#nextScheduled.isSet) this.#probeScheduled();
  }

  /** @returns undefined if no request was sent, because there is no relay or the target is being probed already */
  probeThrough(
    target: ClusterId,
    relays: readonly Session[],
    hops = this.#usualHops,
  ): ProbeRequest | undefined {
    if (relays.length === 0 || this.isProbing(target)) return undefined;
    return this.#send(target, relays, hops, undefined);
  }

  /** Sends the probe of a host check, on the sessions with the peer and through relays. */
  probeEarly({ cluster, sessions }: Peer): void {
    this.#send(
      cluster,
      [...sessions.open, ...this.#relays.forProbe(cluster, false)],
      this.#usualHops,
      "host",
    );
  }

  /** Sends the probes of a relay check. Each has its own nonce, because a relay drops a probe that it is relaying already. */
  probeRelayed(target: ClusterId, relays: readonly Session[]): void {
    for (const relay of relays) this.#send(target, [relay], HOPS_MAX, "relay");
  }

  get #usualHops(): number {
    return this.#parts.wantedSessions.isMesh ? 0 : HOPS_MAX;
  }

  #send(target: ClusterId, relays: readonly Session[], hops: number, check: Probe["check"]): ProbeRequest {
    const { nowMs, random, limits, timers } = this.#context;
    const nonce = Uint8Array.from({ length: NONCE_BYTES }, () => Math.floor(random() * 256));
    const key = toHex(nonce);
    const timeout = timers.create(() => this.#timedOut(key));
    this.#probes.set(key, { target, pending: new Set(relays), check, sentAtMs: nowMs, timeout });
    timeout.set(nowMs + limits.indirectProbeMs);
    const request: ProbeRequest = {
      kind: "probeRequest",
      nonce,
      target,
      asker: this.#parts.self.cluster,
      hops,
    };
    for (const relay of relays) relay.send(request);
    return request;
  }

  receive(session: Session, frame: ProbeRequest | ProbeReply): void {
    if (frame.kind === "probeReply") this.#receiveReply(session, frame);
    else if (frame.target === this.#parts.self.cluster) this.#sign(session, frame);
    else this.#relay(session, frame);
  }

  sessionEnded(session: Session): void {
    for (const [key, probe] of this.#probes)
      if (probe.pending.delete(session) && probe.pending.size === 0) this.#fail(key, probe);
    for (const [key, { from, timeout }] of this.#relayed) {
      if (from !== session) continue;
      timeout.clear();
      this.#relayed.delete(key);
    }
  }

  #probeScheduled(): void {
    for (const target of [...this.#scheduled].slice(0, SCHEDULED_AT_ONCE)) {
      this.#scheduled.delete(target);
      // A running probe may have been sent before the target returned, so the next one waits for its end.
      if (this.isProbing(target)) this.#scheduled.add(target);
      else this.probeThrough(target, this.#relays.forProbe(target, false), HOPS_MAX);
    }
    if (this.#scheduled.size > 0) this.#nextScheduled.set(this.#context.nowMs + SCHEDULED_EVERY_MS);
  }

  #sign(session: Session, { nonce, target, asker }: ProbeRequest): void {
    const signed = signProbe(this.#parts.handshake.identity, { asker, nonce });
    session.send({ kind: "probeReply", nonce, target, ...signed });
    this.#liveness.discover(asker, session);
  }

  #relay(session: Session, request: ProbeRequest): void {
    const { target, hops } = request;
    const peer = this.#parts.membership.get(target);
    const direct = peer?.sessions.open.at(-1);
    const replica = session.isWithReplica ? undefined : this.#parts.replicas.sessionTowards(target);
    const next = this.#relays.relayFor(target);
    if (this.#relayed.size >= RELAYED_MAX_COUNT) this.#answer(session, request);
    else if (direct !== undefined) this.#forward(session, direct, { ...request, hops: 0 });
    else if (replica !== undefined) this.#forwardToRelay(session, replica, request);
    // A prompt answer would tell the asker that this cluster has given up the target.
    else if (peer?.isAwaited) this.#forward(session, undefined, request);
    else if (hops > 0 && next !== undefined && next !== session)
      this.#forwardToRelay(session, next, { ...request, hops: hops - 1 });
    else this.#answer(session, request);
    this.#relayChecks.receiveRequest(session, request);
  }

  /**
   * Forwards a probe to another relay, at a limited rate. When a region fails, a hub receives thousands of probes per second, and the next
   * hub would close a session that carried them all.
   * A probe above the limit gets an unsigned answer, which means "target not reached".
   */
  #forwardToRelay(from: Session, relay: Session, request: ProbeRequest): void {
    if (this.#relayed.has(toHex(request.nonce))) return;
    if (this.#forwardRateOf(relay).take(this.#context.nowMs)) this.#forward(from, relay, request);
    else this.#answer(from, request);
  }

  #forwardRateOf(relay: Session): TokenBucket {
    const { limits, nowMs } = this.#context;
    const perSecond = limits.controlFramesPerSecond * FORWARDED_FRAMES_SHARE;
    const burst = limits.controlFramesBurst * FORWARDED_FRAMES_SHARE;
    return this.#forwardRates.getOrInsertComputed(relay, () => new TokenBucket(perSecond, burst, nowMs));
  }

  #forward(from: Session, to: Session | undefined, request: ProbeRequest): void {
    const key = toHex(request.nonce);
    if (this.#relayed.has(key)) return;
    const timeout = this.#context.timers.create(() => this.#endRelayed(key));
    timeout.set(this.#context.nowMs + this.#context.limits.relayTimeoutMs);
    this.#relayed.set(key, { from, to, request, timeout });
    to?.send(request);
  }

  #endRelayed(key: string, reply?: ProbeReply): void {
    const relayed = this.#relayed.get(key);
    if (relayed === undefined) return;
    relayed.timeout.clear();
    this.#relayed.delete(key);
    this.#answer(relayed.from, relayed.request, reply);
  }

  /** Answers a probe request with the target's signature, if there is one, and with the age of the target's last message. */
  #answer(
    to: Session,
    { nonce, target }: ProbeRequest,
    { signature, leafSha256 }: Pick<ProbeReply, "signature" | "leafSha256"> = UNSIGNED,
  ): void {
    const peer = this.#parts.membership.get(target);
    // Silence during an announced restart must not confirm a suspicion.
    const heardMs = peer?.isRestarting ? undefined : peer?.sessions.heardByAnyReplicaMs;
    const heard = heardMs !== undefined && { heardMsAgo: Math.max(this.#context.nowMs - heardMs, 0) };
    to.send({ kind: "probeReply", nonce, target, ...heard, signature, leafSha256 });
  }

  #receiveReply(session: Session, reply: ProbeReply): void {
    const key = toHex(reply.nonce);
    if (this.#relayed.get(key)?.to === session) {
      this.#endRelayed(key, reply);
      return;
    }
    const probe = this.#probes.get(key);
    if (probe === undefined || probe.target !== reply.target || !probe.pending.delete(session)) return;
    const { target, pending, check, sentAtMs } = probe;
    const { self, logs } = this.#parts;
    const question = { asker: self.cluster, nonce: reply.nonce };
    if (
      reply.signature.length > 0 &&
      logs.heads.isProbeSigned(target, question, reply, this.#context.wallMs)
    ) {
      probe.timeout.clear();
      this.#probes.delete(key);
      if (check === "host") this.#parts.membership.get(target)?.hostCheckAnswered();
      else if (check === "relay") this.#relayChecks.probeSucceeded(target);
      else this.#liveness.probeSucceeded(target);
      return;
    }
    // The relay confirms the suspicion only if it has received nothing from the target since the probe began.
    const hasLostTarget = (reply.heardMsAgo ?? 0) > this.#context.nowMs - sentAtMs;
    if (check === "relay") this.#relayChecks.probeFailed(session, reply, sentAtMs);
    if (hasLostTarget && check === undefined)
      this.#parts.membership.get(target)?.confirmSuspicion(session.cluster);
    if (pending.size === 0) this.#fail(key, probe);
  }

  #timedOut(key: string): void {
    const probe = this.#probes.get(key);
    if (probe === undefined) return;
    if (probe.check === undefined)
      for (const _ of probe.pending) this.#parts.health.recordProblem(this.#context.nowMs);
    this.#fail(key, probe);
  }

  #fail(key: string, { target, check, timeout }: Probe): void {
    timeout.clear();
    this.#probes.delete(key);
    if (check === undefined) this.#parts.membership.get(target)?.probeEnded();
  }
}
