import type { PeerState } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { GossipLimits } from "../context/limits.ts";
import type { LateHeartbeats } from "./late-heartbeats.ts";

/** Timeouts that depend on the number of clusters, and on the health of this one. */
export interface DetectorTimeouts {
  /** Factor for the suspicion timeout: 1 when this cluster is healthy (Lifeguard). */
  readonly localHealthMultiplier: number;
  /** How long a relayed sign of life is valid. */
  readonly relayedMs: number;
  readonly unknownMs: number;
}

export interface PeerAssessment {
  readonly state: PeerState;
  /** One sentence: the evidence for the state. */
  readonly cause: string;
}

/**
 * How a relayed message proves that a peer is alive.
 * - `beacon`: a head that is newer than the last one received. A relay could have delayed
 *   it.
 * - `nonce`: the peer's signature over a random number that this cluster chose. A relay cannot replay it.
 */
export type LifeProof = "beacon" | "nonce";

type Phase =
  | { readonly kind: "unknown"; readonly cause: string; readonly sinceMs: number; readonly untilMs: number }
  | { readonly kind: "connected" }
  | { readonly kind: "relayed"; readonly untilMs: number }
  | { readonly kind: "restarting"; readonly untilMs: number }
  /** The peer is silent or disconnected. It keeps its previous `state` until the probes fail or `untilMs` is reached. */
  | {
      readonly kind: "probing";
      readonly state: "connected" | "relayed" | "restarting";
      /** Whether others have reported the loss of the peer. */
      readonly isReported?: true;
      readonly cause: string;
      readonly untilMs: number;
      /** When the suspicion timeout began. Undefined if it will begin once the probes have failed. */
      readonly suspectedAtMs: number | undefined;
      readonly suspectedBy: ReadonlySet<ClusterId>;
    }
  | {
      readonly kind: "suspect";
      readonly cause: string;
      readonly untilMs: number;
      /** Whether `HostChecks` or `RelayChecks` found the failure, before the usual timeout had expired. */
      readonly isEarly?: true;
      readonly suspectedAtMs: number;
      readonly suspectedBy: ReadonlySet<ClusterId>;
    }
  | { readonly kind: "unreachable"; readonly cause: string };

const CAUSES = {
  connected: "Connected directly",
  relayed: "No direct connection; other clusters relay its changes",
  restarting: "It announced a restart",
} as const;

/** Number of confirmations by other clusters at which the suspicion timeout is shortest (Lifeguard, arXiv:1707.00788). */
export const CONFIRMATIONS_MAX = 3;
/** A new connection needs three round trips, for TCP, TLS and the stream. The fourth is a margin. */
const DIAL_ROUND_TRIPS = 4;

/**
 * Decides whether one peer is alive, as SWIM does with the suspicion timeouts of Lifeguard. Only this cluster's own evidence
 * changes the state. Other clusters can only shorten a timeout, or relay what the peer signed. {@link Peer} overrides this state
 * if the peer is revoked or has left the clusterset.
 */
export class FailureDetector {
  readonly #limits: GossipLimits;
  readonly #timeouts: DetectorTimeouts;
  readonly #lateHeartbeats: LateHeartbeats;
  #phase: Phase;

  /** @param isRestored whether the peer was known before this daemon started */
  constructor(
    limits: GossipLimits,
    timeouts: DetectorTimeouts,
    lateHeartbeats: LateHeartbeats,
    nowMs: number,
    isRestored: boolean,
  ) {
    this.#limits = limits;
    this.#timeouts = timeouts;
    this.#lateHeartbeats = lateHeartbeats;
    const cause = isRestored ? "No contact since this daemon started" : "No contact yet";
    this.#phase = { kind: "unknown", cause, sinceMs: nowMs, untilMs: nowMs + timeouts.unknownMs };
  }

  get assessment(): PeerAssessment {
    const phase = this.#phase;
    if ("cause" in phase) {
      if (phase.kind !== "probing") return { state: phase.kind, cause: phase.cause };
      return { state: phase.state, cause: `${phase.cause}; waiting for an answer to pings` };
    }
    return { state: phase.kind, cause: CAUSES[phase.kind] };
  }

  /** When to call {@link expire}. */
  get deadlineMs(): number | undefined {
    return "untilMs" in this.#phase ? this.#phase.untilMs : undefined;
  }

  get isConnected(): boolean {
    return this.#phase.kind === "connected";
  }

  /** Whether the peer counts as alive without a session. It may be being probed. */
  get isRelayed(): boolean {
    return this.assessment.state === "relayed";
  }

  get isProbing(): boolean {
    return this.#phase.kind === "probing";
  }

  get isRestarting(): boolean {
    return this.#phase.kind === "restarting";
  }

  get isSuspectedEarly(): boolean {
    return this.#phase.kind === "suspect" && this.#phase.isEarly === true;
  }

  get isProbedOrSuspect(): boolean {
    return this.#phase.kind === "probing" || this.#phase.kind === "suspect";
  }

  /** Whether a suspect peer needs repeated dials and probes, because a single attempt may be lost. */
  needsRetries(nowMs: number): boolean {
    return (
      this.isSuspectedEarly ||
      (this.#phase.kind === "suspect" && this.#lateHeartbeats.lossMultiplier(nowMs) > 1)
    );
  }

  /** Whether only a signed nonce proves that the peer is alive: a relay may replay heads from before the failure. */
  get needsNonce(): boolean {
    const { kind } = this.#phase;
    if (this.#phase.kind === "probing") return this.#phase.isReported === true;
    return kind === "suspect" || kind === "unreachable" || kind === "restarting";
  }

  connected(): void {
    this.#phase = { kind: "connected" };
  }

  /** Call it when the last session failed. The suspicion timeout begins now. */
  disconnected(cause: string, nowMs: number): void {
    if (this.#phase.kind === "connected") this.#phase = this.#probing("connected", cause, nowMs, nowMs);
  }

  /** Call it when the last session was closed because one side no longer wanted it. The peer still counts as alive. */
  closedOnPurpose(nowMs: number): void {
    if (this.#phase.kind === "connected" || this.isProbedOrSuspect) this.#setRelayed(nowMs);
  }

  /**
   * Call it when other clusters or replicas report that their connection to the peer failed.
   * @returns whether to probe the peer: true if it is reached only through relays
   */
  reportedLost(cause: string, nowMs: number): boolean {
    if (this.#phase.kind !== "relayed") return false;
    this.#phase = { ...this.#probing("relayed", cause, nowMs), isReported: true };
    return true;
  }

  /** Call it when the heartbeat timeout has expired. The suspicion timeout begins later, when the probes fail. */
  silent(cause: string, nowMs: number): void {
    if (this.#phase.kind === "connected") this.#phase = this.#probing("connected", cause, nowMs);
  }

  /**
   * Suspects a peer whose host seems to be down (see `HostChecks`). The suspicion timeout leaves time for a new connection. The
   * local health does not lengthen it, because the evidence comes from the kernel and not from this process.
   */
  hostFailed(cause: string, suspectedBy: ReadonlySet<ClusterId>, rttMs: number, nowMs: number): void {
    if (!this.isConnected && !this.isProbing && !this.isRelayed) return;
    const timeoutMs = this.#suspicionTimeoutMs(suspectedBy, this.#lateHeartbeats.lossMultiplier(nowMs));
    this.#suspectEarly(cause, Math.max(timeoutMs, DIAL_ROUND_TRIPS * rttMs), nowMs);
  }

  /** Suspects a relayed peer with which no relay has a session any more (see `RelayChecks`). */
  lostByRelays(cause: string, timeoutMs: number, nowMs: number): void {
    if (this.isRelayed) this.#suspectEarly(cause, timeoutMs, nowMs);
  }

  messageReceived(): void {
    if (this.isProbedOrSuspect) this.#phase = { kind: "connected" };
  }

  onIndirectSignOfLife(proof: LifeProof, nowMs: number): void {
    if (this.#phase.kind === "connected" || (this.needsNonce && proof !== "nonce")) return;
    this.#setRelayed(nowMs);
  }

  restartAnnounced(withinMs: number, nowMs: number): void {
    this.#phase = { kind: "restarting", untilMs: nowMs + withinMs };
  }

  /** Call it when no probe is pending any more. If the peer was being probed, it becomes `suspect`. */
  probesFailed(nowMs: number): void {
    if (this.#phase.kind !== "probing") return;
    const { cause, suspectedBy, suspectedAtMs = nowMs } = this.#phase;
    this.#suspect(cause, suspectedBy, suspectedAtMs, nowMs);
  }

  confirmSuspicion(from: ClusterId, nowMs: number): void {
    const phase = this.#phase;
    if ((phase.kind !== "probing" && phase.kind !== "suspect") || this.isSuspectedEarly) return;
    const suspectedBy = new Set([...phase.suspectedBy, from]);
    if (phase.kind === "probing") this.#phase = { ...phase, suspectedBy };
    else this.#suspect(phase.cause, suspectedBy, phase.suspectedAtMs, nowMs);
  }

  /**
   * Restarts the timeouts: while this process was paused, it could not receive anything. The timeout of an early suspicion is
   * only extended by the pause.
   */
  resetAfterPause(pausedMs: number, nowMs: number): void {
    const phase = this.#phase;
    if (phase.kind === "probing") this.#phase = { ...phase, untilMs: nowMs + this.#limits.probeMs };
    if (phase.kind === "suspect" && phase.isEarly)
      this.#phase = { ...phase, untilMs: phase.untilMs + pausedMs };
    else if (phase.kind === "suspect") this.#suspect(phase.cause, phase.suspectedBy, nowMs, nowMs);
    if (phase.kind === "relayed") this.#setRelayed(nowMs);
  }

  /** Changes to the next state if the deadline has passed. */
  expire(nowMs: number): void {
    const phase = this.#phase;
    if (!("untilMs" in phase) || nowMs < phase.untilMs) return;
    switch (phase.kind) {
      case "probing":
        this.probesFailed(nowMs);
        break;
      case "restarting":
        this.#phase = this.#probing("restarting", "It did not return in the time that it announced", nowMs);
        break;
      case "relayed":
        this.#phase = this.#probing("relayed", "Other clusters relay no new heads of it", nowMs);
        break;
      case "suspect":
        this.#phase = { kind: "unreachable", cause: phase.cause };
        break;
      case "unknown": {
        // Compute the deadline again: `unknownMs` grows with the number of clusters, and more clusters may be known now.
        const untilMs = phase.sinceMs + this.#timeouts.unknownMs;
        const cause = "No contact since this daemon started";
        this.#phase = nowMs < untilMs ? { ...phase, untilMs } : { kind: "unreachable", cause };
      }
    }
  }

  #setRelayed(nowMs: number): void {
    this.#phase = { kind: "relayed", untilMs: nowMs + this.#timeouts.relayedMs };
  }

  #probing(
    state: "connected" | "relayed" | "restarting",
    cause: string,
    nowMs: number,
    suspectedAtMs?: number,
  ): Extract<Phase, { kind: "probing" }> {
    const untilMs = nowMs + this.#limits.probeMs;
    return { kind: "probing", state, cause, untilMs, suspectedAtMs, suspectedBy: new Set() };
  }

  #suspect(cause: string, suspectedBy: ReadonlySet<ClusterId>, suspectedAtMs: number, nowMs: number): void {
    const multiplier = Math.max(
      this.#timeouts.localHealthMultiplier,
      this.#lateHeartbeats.lossMultiplier(nowMs),
    );
    const untilMs = Math.max(suspectedAtMs + this.#suspicionTimeoutMs(suspectedBy, multiplier), nowMs);
    this.#phase = { kind: "suspect", cause, untilMs, suspectedAtMs, suspectedBy };
  }

  #suspectEarly(cause: string, timeoutMs: number, nowMs: number): void {
    const untilMs = nowMs + timeoutMs;
    this.#phase = {
      kind: "suspect",
      isEarly: true,
      cause,
      untilMs,
      suspectedAtMs: nowMs,
      suspectedBy: new Set(),
    };
  }

  /** The suspicion timeout shrinks with the logarithm of the confirmations (Lifeguard). */
  #suspicionTimeoutMs(suspectedBy: ReadonlySet<ClusterId>, multiplier: number): number {
    const { suspicionTimeoutMs, suspicionTimeoutMinMs } = this.#limits;
    const maxMs = suspicionTimeoutMs * multiplier;
    const confirmations = Math.min(suspectedBy.size, CONFIRMATIONS_MAX);
    const share = Math.log(confirmations + 1) / Math.log(CONFIRMATIONS_MAX + 1);
    return maxMs - (maxMs - suspicionTimeoutMinMs) * share;
  }
}
