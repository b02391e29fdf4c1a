import { isReachable } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Delivery } from "../context/transport.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import type { IndirectProbes } from "../relays/indirect-probes.ts";
import type { Session } from "../session/session.ts";
import { CONFIRMATIONS_MAX } from "./failure-detector.ts";
import type { FailureReports } from "./failure-reports.ts";
import type { Membership } from "./membership.ts";
import type { Peer } from "./peer.ts";

interface HostChecksParts {
  readonly membership: Membership;
  readonly wantedSessions: WantedSessions;
  readonly failureReports: FailureReports;
  readonly probes: IndirectProbes;
}

interface Check {
  readonly peer: Peer;
  readonly startedAtMs: number;
  /** The peer's last sign of life when the check began. The check ends when a newer one arrives. */
  readonly answeredMs: number | undefined;
  /** Sessions on which the kernel has not reported a retransmission yet. */
  readonly pending: Set<Session>;
  readonly confirmedBy: Set<ClusterId>;
  readonly nextPoll: Timer;
}

const POLL_MS = 100;
/** A check ends without a result after this time. */
const CHECK_MAX_MS = 3_000;

/**
 * Detects a failed host in a full mesh before the peer has missed three heartbeats. A check begins at the first late heartbeat,
 * or when another cluster reports the peer. The peer becomes `suspect` if all of this is true:
 *
 * 1. It answers neither a direct probe nor an indirect one.
 * 2. The local kernel has to retransmit on all its sessions. This excludes a paused process, whose host still acknowledges data.
 * 3. Three other clusters report the same failure. If fewer other clusters are reachable, all of them must report it. In a
 *    set of two, no report is needed.
 *
 * Any other result changes nothing, so the usual timeouts apply. In particular, an acknowledgement is no sign of life: it may
 * come from a proxy. A stall of this process does not end a check, because the kernel keeps sending.
 */
export class HostChecks {
  readonly #context: Context;
  readonly #parts: HostChecksParts;
  readonly #checks = new Map<ClusterId, Check>();

  constructor(context: Context, parts: HostChecksParts) {
    this.#context = context;
    this.#parts = parts;
  }

  heartbeatLate(cluster: ClusterId): void {
    const peer = this.#parts.membership.get(cluster);
    if (!peer?.isDirectlyConnected || this.#running(cluster) !== undefined) return;
    peer.lateHeartbeats.record(this.#context.nowMs);
    this.#start(peer);
  }

  /** Handles a peer's report that the host of another cluster has failed. */
  receiveReport(from: Session, cluster: ClusterId): void {
    const peer = this.#parts.membership.get(cluster);
    if (peer === undefined || from.isWithReplica || from.cluster === cluster) return;
    const { nowMs, limits } = this.#context;
    const isOutdated = nowMs - (peer.hostAnsweredMs ?? nowMs) < limits.earlyProbeMs;
    if (isOutdated || !from.quota.failureReports.take(nowMs)) return;
    const check = this.#running(cluster) ?? this.#start(peer);
    if (check === undefined) return;
    check.confirmedBy.add(from.cluster);
    this.#suspectIfConfirmed(check);
  }

  receiveDelivery(session: Session, delivery: Delivery): void {
    const check = this.#running(session.cluster);
    if (check === undefined || delivery === "pending") return;
    if (delivery !== "retransmitting") {
      this.#end(check);
    } else if (check.pending.delete(session) && check.pending.size === 0) {
      this.#parts.failureReports.reportFailedHost(session.cluster);
      this.#suspectIfConfirmed(check);
    }
  }

  #start(peer: Peer): Check | undefined {
    if (!this.#isEligible(peer)) return undefined;
    const { nowMs, limits, timers } = this.#context;
    const check: Check = {
      peer,
      startedAtMs: nowMs,
      answeredMs: peer.hostAnsweredMs,
      pending: new Set(peer.sessions.open),
      confirmedBy: new Set(),
      nextPoll: timers.create(() => this.#poll(peer.cluster)),
    };
    this.#checks.set(peer.cluster, check);
    check.nextPoll.set(nowMs + limits.earlyProbeMs);
    this.#parts.probes.probeEarly(peer);
    return check;
  }

  /**
   * Whether a check may start. The peer must have an address to dial: on an existing connection, a NAT that lost its state looks
   * the same as a failed host.
   */
  #isEligible(peer: Peer): boolean {
    const { nowMs, limits } = this.#context;
    return (
      limits.hasFastDetection &&
      this.#parts.wantedSessions.isMesh &&
      peer.isDirectlyConnected &&
      peer.dialer.addresses.length > 0 &&
      !peer.lateHeartbeats.areFrequent(nowMs)
    );
  }

  get #confirmationsNeeded(): number {
    const reachable = [...this.#parts.membership.all].filter(({ state }) => isReachable(state));
    return Math.min(reachable.length - 1, CONFIRMATIONS_MAX);
  }

  /** Returns the running check of a cluster. A check ends if the cluster has answered or was removed, or after a timeout. */
  #running(cluster: ClusterId): Check | undefined {
    const check = this.#checks.get(cluster);
    if (check === undefined) return undefined;
    const { peer, answeredMs, startedAtMs } = check;
    const isSilent = this.#parts.membership.get(cluster) === peer && peer.hostAnsweredMs === answeredMs;
    if (isSilent && this.#context.nowMs - startedAtMs < CHECK_MAX_MS) return check;
    this.#end(check);
    return undefined;
  }

  #poll(cluster: ClusterId): void {
    const check = this.#running(cluster);
    if (check === undefined) return;
    const { nowMs, outbox } = this.#context;
    for (const { link } of check.pending) outbox.add({ kind: "readDelivery", link });
    check.nextPoll.set(nowMs + POLL_MS);
  }

  #suspectIfConfirmed(check: Check): void {
    if (check.pending.size > 0 || check.confirmedBy.size < this.#confirmationsNeeded) return;
    this.#end(check);
    check.peer.hostFailed(check.confirmedBy);
  }

  #end({ peer, nextPoll }: Check): void {
    nextPoll.clear();
    this.#checks.delete(peer.cluster);
  }
}
