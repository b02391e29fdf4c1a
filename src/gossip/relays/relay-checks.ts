import type { ClusterId } from "../../model/names.ts";
import type { ProbeReply, ProbeRequest } from "../../wire/frames.ts";
import type { Context } from "../context/context.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Membership } from "../membership/membership.ts";
import type { Peer } from "../membership/peer.ts";
import type { Session } from "../session/session.ts";
import type { IndirectProbes } from "./indirect-probes.ts";
import type { Relays } from "./relays.ts";

interface Check {
  readonly peer: Peer;
  /** The session with the cluster that misses the peer. */
  readonly reporter: Session;
  readonly startedAtMs: number;
  readonly nextRound: Timer;
  roundStartedAtMs: number;
  /** Relays that have not shown in this round that they have no session with the peer. */
  pending: Set<Session>;
}

/** Time for the peer to connect to a relay again. */
const CHECK_MIN_MS = 3_000;
/** A check ends without a result after this time. */
const CHECK_MAX_MS = 30_000;
const ROUND_MIN_MS = 500;
/** In a large set, rounds are longer: all clusters may probe the peer through one session, which has a rate limit. */
const ROUND_PER_MEMBER_MS = 25;
/** An answer within this share of `relayTimeoutMs` shows that the relay did not wait for the peer. The rest is for clock errors. */
const PROMPT_RATIO = 0.9;
/** Maximum time that a sign of life needs from the reporter to this cluster. */
const RELAY_DELAY_MAX_MS = 5_000;

/**
 * Detects the failure of a peer that is reached only through relays, in a full mesh. Every version of the daemon probes a peer
 * through other clusters when it misses that peer, but not after an announced restart. Such a request starts a check, which
 * probes the peer in rounds. The peer becomes `suspect` if all of this is true:
 *
 * 1. It has signed no answer for 3 s.
 * 2. The reporter had the last session with it that this cluster knows of, and has received nothing since its request.
 * 3. All relays answer at once and have received nothing for 3 s, so none has a session with the peer. A relay keeps its session
 *    until it finds the peer unreachable itself, so a paused peer gets as much time as a direct observer gives it.
 *
 * Any other result changes nothing, so the usual timeouts apply. In particular, the silence of a relay is no evidence.
 */
export class RelayChecks {
  readonly #context: Context;
  readonly #membership: Membership;
  readonly #relays: Relays;
  readonly #probes: IndirectProbes;
  readonly #checks = new Map<ClusterId, Check>();

  constructor(context: Context, membership: Membership, relays: Relays, probes: IndirectProbes) {
    this.#context = context;
    this.#membership = membership;
    this.#relays = relays;
    this.#probes = probes;
  }

  /** Handles a request to probe another cluster. It has no hops if it comes from a cluster of a full mesh that misses the target. */
  receiveRequest(from: Session, { target, asker, hops }: ProbeRequest): void {
    const { nowMs, limits, timers } = this.#context;
    if (!limits.hasFastDetection || hops > 0 || asker !== from.cluster || from.isWithReplica) return;
    const peer = this.#membership.get(target);
    if (peer?.state !== "relayed" || target === asker || this.#checks.has(target)) return;
    if (!from.quota.failureReports.take(nowMs)) return;
    const check: Check = {
      peer,
      reporter: from,
      startedAtMs: nowMs,
      nextRound: timers.create(() => this.#startRound(check)),
      roundStartedAtMs: nowMs,
      pending: new Set(),
    };
    this.#checks.set(target, check);
    this.#startRound(check);
  }

  probeSucceeded(target: ClusterId): void {
    const check = this.#checks.get(target);
    if (check !== undefined) this.#end(check);
    this.#membership.get(target)?.onIndirectSignOfLife("nonce");
  }

  /** Handles the answer of a relay that has no signature of the peer. */
  probeFailed(relay: Session, { target, heardMsAgo }: ProbeReply, sentAtMs: number): void {
    const check = this.#checks.get(target);
    if (check === undefined || sentAtMs < check.startedAtMs) return;
    if (relay === check.reporter && !this.#isReportValid(check, heardMsAgo, sentAtMs)) {
      this.#end(check);
      return;
    }
    const { nowMs, limits } = this.#context;
    const isPrompt = nowMs - sentAtMs < PROMPT_RATIO * limits.relayTimeoutMs;
    // A relay that has too many probes answers at once, even if it has a session.
    const hasNoSession = isPrompt && (heardMsAgo ?? CHECK_MIN_MS) >= CHECK_MIN_MS;
    if (!hasNoSession || sentAtMs !== check.roundStartedAtMs || !check.pending.delete(relay)) return;
    if (check.pending.size === 0 && sentAtMs - check.startedAtMs >= CHECK_MIN_MS) this.#suspect(check);
  }

  #isReportValid({ peer, startedAtMs }: Check, heardMsAgo: number | undefined, sentAtMs: number): boolean {
    if (heardMsAgo === undefined || heardMsAgo < sentAtMs - startedAtMs) return false;
    const heardMs = this.#context.nowMs - heardMsAgo;
    return heardMs >= (peer.lastHeardMs ?? heardMs) - RELAY_DELAY_MAX_MS;
  }

  #startRound(check: Check): void {
    const { peer, reporter, startedAtMs } = check;
    const { nowMs } = this.#context;
    const isInDoubt =
      this.#membership.get(peer.cluster) === peer && ["relayed", "suspect"].includes(peer.state);
    if (!isInDoubt || reporter.phase !== "open" || nowMs - startedAtMs > CHECK_MAX_MS) {
      this.#end(check);
      return;
    }
    const relays = [...new Set([reporter, ...this.#relays.forProbe(peer.cluster, false)])];
    check.roundStartedAtMs = nowMs;
    check.pending = new Set(relays);
    const twoRoundTripsMs = relays.map(({ rttMs = 0 }) => 2 * rttMs);
    const roundMs = Math.max(ROUND_MIN_MS, ROUND_PER_MEMBER_MS * this.#membership.count, ...twoRoundTripsMs);
    check.nextRound.set(nowMs + roundMs);
    this.#probes.probeRelayed(peer.cluster, relays);
  }

  #suspect({ peer, reporter }: Check): void {
    const { nowMs, limits } = this.#context;
    const multiplier = this.#membership.get(reporter.cluster)?.lateHeartbeats.lossMultiplier(nowMs) ?? 1;
    const cause = `No direct connection, and ${reporter.cluster} has lost its connection`;
    peer.lostByRelays(cause, limits.suspicionTimeoutMinMs * multiplier);
  }

  #end({ peer, nextRound }: Check): void {
    nextRound.clear();
    this.#checks.delete(peer.cluster);
  }
}
