import type { HeadMark } from "../../model/member.ts";
import { compareVersions, type Version } from "../../model/record.ts";
import { compareMarks, heldOf, type LogState, prefixOf } from "../../store/log-state.ts";
import {
  type Held,
  type LogId,
  logKey,
  type Nack,
  type ReceiveLimits,
  type Want,
} from "../../wire/frames.ts";
import type { Head, VerifiedHead } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { Channel } from "../context/transport.ts";
import type { ReplicatedLogs } from "../logs/replicated-logs.ts";
import type { IncomingLogs } from "./incoming-logs.ts";
import { type LogMessage, LogSender, type SendLimits } from "./log-sender.ts";
import type { PendingAcks } from "./pending-acks.ts";

interface ScheduledLog {
  readonly log: LogId;
  readonly sender: LogSender;
  /**
   * The stream for the records. A log stays on the bulk stream until the peer has acknowledged everything, because later records
   * on the session stream could overtake earlier ones.
   */
  channel: Channel;
}

/** Maximum number of logs that one peer may follow, and of logs for which the peer's state is remembered. */
const LOGS_MAX_COUNT = 4_096;

/**
 * Decides which logs are sent to one peer, and on which stream. This cluster's own log is always sent. The peer can request any
 * other log once, or "follow" it to receive all its changes.
 */
export class SendScheduler {
  readonly #context: Context;
  readonly #incoming: IncomingLogs;
  readonly #logs: ReplicatedLogs;
  readonly #acks: PendingAcks;
  readonly #peerStagingBytes: number;
  readonly #scheduled = new Map<string, ScheduledLog>();
  /** Scheduled logs that may have something to send, by stream. */
  readonly #pending: Record<Channel, Set<string>> = { session: new Set(), bulk: new Set() };
  readonly #followed = new Set<string>();
  /** The states of other clusters' logs that the peer has reported. */
  readonly #peerHeld = new Map<string, Held>();
  /** For each log: the last version at which the peer's copy had different content than the local copy. */
  readonly #conflicts = new Map<string, Version>();
  /** Until this time, all records are sent on the session stream, because the bulk stream could not be opened. */
  #noBulkUntilMs = 0;

  constructor(context: Context, incoming: IncomingLogs, acks: PendingAcks, peerLimits: ReceiveLimits) {
    this.#context = context;
    this.#incoming = incoming;
    this.#logs = incoming.logs;
    this.#acks = acks;
    this.#peerStagingBytes = peerLimits.stagingBytes;
  }

  /** The state of a log that the peer holds; undefined if the peer has not reported it. */
  heldOf(log: LogId): Held | undefined {
    return this.#scheduled.get(logKey(log))?.sender.held ?? this.#peerHeld.get(logKey(log));
  }

  /** See {@link LogSender.requestedFrom}. */
  requestedFromOf(log: LogId): HeadMark | undefined {
    return this.#scheduled.get(logKey(log))?.sender.requestedFrom;
  }

  /** Why the peer does not accept the changes of this cluster's own log. */
  get ownLogRefusal(): Nack | undefined {
    return this.#scheduled.get(logKey(this.#logs.own))?.sender.refusal;
  }

  isFollowed(log: LogId): boolean {
    return this.#followed.has(logKey(log));
  }

  /**
   * Schedules the newest state of a log for sending.
   * @param held the state of the log that the peer holds
   */
  push(log: LogId, held?: Held): void {
    const { sender } = this.#schedule(log);
    if (held !== undefined) sender.receiveAck(held);
    this.#setPending(logKey(log));
  }

  /** Records which state of a log the peer holds. If that state is later than the stored one, the log is requested. */
  receiveHeld(held: Held): void {
    if (this.#incoming.isPublished(held.log)) return;
    this.#rememberHeld(logKey(held.log), held);
    const state = this.#logs.get(held.log);
    if (state === undefined || compareVersions(held.mark, state.head.head.mark) > 0)
      this.#incoming.receiveHeld(held);
    else if (isConflict(held, heldOf(held.log, state))) this.#receiveConflict(held);
    // The peer sends beacons only after it has learned that this replica has the records.
    else if (compareMarks(held.mark, state.head.head.mark) > 0)
      this.#acks.acknowledge(heldOf(held.log, state));
  }

  /**
   * Requests the peer's head of the log, once per version. It can prove that the log's author signed two
   * different contents.
   */
  #receiveConflict({ log, mark }: Held): void {
    const known = this.#conflicts.get(logKey(log));
    if (known !== undefined && compareVersions(known, mark) === 0) return;
    this.#conflicts.set(logKey(log), mark);
    this.#acks.requestHead(log);
  }

  /** Records the peer's state of a log. A peer that sends a head has the state that the head describes. */
  receiveHead({ cluster: origin, scope, mark, root, phase }: Head): void {
    if (phase === "rebuilding") return;
    const held = { log: { origin, scope }, mark, rootPrefix: prefixOf(root) };
    this.#rememberHeld(logKey(held.log), held);
    this.#scheduled.get(logKey(held.log))?.sender.receiveAck(held);
  }

  receiveAck(held: Held): void {
    this.receiveHeld(held);
    const key = logKey(held.log);
    const scheduled = this.#scheduled.get(key);
    if (scheduled === undefined) return;
    const { sender } = scheduled;
    sender.receiveAck(held);
    if (sender.isSettled) scheduled.channel = "session";
    if (sender.isSettled && !this.#isContinuous(held.log) && this.#isNewest(held)) this.#remove(key);
    else this.#setPending(key);
  }

  receiveNack(nack: Nack): void {
    this.#scheduled.get(logKey(nack.log))?.sender.receiveNack(nack, this.#context.nowMs);
    this.#setPending(logKey(nack.log));
  }

  receiveWant(want: Want): void {
    const { log } = want;
    if (log === undefined) return;
    const key = logKey(log);
    if (want.stop) {
      this.#followed.delete(key);
      if (!this.#isContinuous(log)) this.#remove(key);
      return;
    }
    if (want.follow && this.#followed.size < LOGS_MAX_COUNT) this.#followed.add(key);
    if (this.#logs.get(log) === undefined) return;
    const { sender } = this.#schedule(log);
    if (!want.follow || !sender.isBusy) sender.want(want);
    this.#setPending(key);
  }

  /** Keys of the logs that may have something to send on a stream. */
  pendingOn(channel: Channel): Iterable<string> {
    return this.#pending[channel];
  }

  *headsPendingOn(channel: Channel): Iterable<VerifiedHead> {
    for (const key of this.#pending[channel]) {
      const state = this.#stateOf(key);
      if (state !== undefined) yield state.head;
    }
  }

  next(key: string, channel: Channel, limits: Omit<SendLimits, "maxBytes">): LogMessage | undefined {
    const { nowMs, limits: config } = this.#context;
    const state = this.#stateOf(key);
    const isBounded = channel === "session" && nowMs >= this.#noBulkUntilMs;
    const maxBytes = isBounded ? config.bulkBytes : Number.POSITIVE_INFINITY;
    const message = state && this.#scheduled.get(key)?.sender.next(state, { ...limits, maxBytes }, nowMs);
    if (message?.kind === "blocked") {
      if (message.by === "size") this.#moveToBulk(key);
      return undefined;
    }
    if (message === undefined) this.#pending[channel].delete(key);
    if (message?.kind === "beacon") this.#beaconSent(key);
    return message;
  }

  /** Moves all logs from the bulk stream to the session stream. Unacknowledged records may be lost, so they are sent again. */
  bulkClosed(): void {
    this.#moveToSession(true);
  }

  bulkFailed(): void {
    this.#noBulkUntilMs = this.#context.nowMs + this.#context.limits.bulkRetryMs;
    this.#moveToSession(false);
  }

  /** Continues with logs whose pause has ended. */
  tick(): void {
    for (const [key, { sender }] of this.#scheduled) {
      const { pausedUntilMs } = sender;
      if (pausedUntilMs !== undefined && pausedUntilMs <= this.#context.nowMs) this.#setPending(key);
    }
  }

  #stateOf(key: string): LogState | undefined {
    const scheduled = this.#scheduled.get(key);
    return scheduled && this.#logs.get(scheduled.log);
  }

  /** Records which state the peer holds. All peers with the same state share one object, to save memory. */
  #rememberHeld(key: string, held: Held): void {
    if (this.#peerHeld.size >= LOGS_MAX_COUNT && !this.#peerHeld.has(key)) return;
    const state = this.#logs.get(held.log);
    const own = state && heldOf(held.log, state);
    this.#peerHeld.set(key, own !== undefined && isSame(held, own) ? own : held);
  }

  /** Treats a sent beacon (a signed proof that a cluster is alive) as received, because peers do not acknowledge beacons. */
  #beaconSent(key: string): void {
    const { log } = this.#scheduled.get(key)!;
    const state = this.#logs.get(log);
    if (state === undefined || this.#isContinuous(log)) return;
    this.#rememberHeld(key, heldOf(log, state));
    this.#remove(key);
  }

  #isNewest({ log, mark }: Held): boolean {
    const newest = this.#logs.get(log)?.head.head.mark;
    return newest === undefined || compareVersions(mark, newest) >= 0;
  }

  /** Whether all changes of a log are sent to the peer without a request. */
  #isContinuous(log: LogId): boolean {
    return this.#incoming.isPublished(log) || this.isFollowed(log);
  }

  #setPending(key: string): void {
    const scheduled = this.#scheduled.get(key);
    if (scheduled !== undefined) this.#pending[scheduled.channel].add(key);
  }

  #remove(key: string): void {
    this.#scheduled.delete(key);
    for (const pending of Object.values(this.#pending)) pending.delete(key);
  }

  #moveToBulk(key: string): void {
    this.#pending.session.delete(key);
    this.#scheduled.get(key)!.channel = "bulk";
    this.#setPending(key);
    this.#incoming.session.bulk.open();
  }

  #moveToSession(isLost: boolean): void {
    for (const [key, scheduled] of this.#scheduled) {
      if (scheduled.channel !== "bulk") continue;
      this.#pending.bulk.delete(key);
      scheduled.channel = "session";
      if (isLost) scheduled.sender.restart(scheduled.sender.held);
      this.#setPending(key);
    }
  }

  #schedule(log: LogId): ScheduledLog {
    const key = logKey(log);
    const known = this.#scheduled.get(key);
    if (known !== undefined) return known;
    const { chunkBytes, pauseMs } = this.#context.limits;
    const limits = { chunkBytes, pauseMs, stagingBytes: this.#peerStagingBytes };
    const sender = new LogSender(log, this.#logs.deltas, limits, this.#peerHeld.get(key));
    const scheduled: ScheduledLog = { log, sender, channel: "session" };
    this.#scheduled.set(key, scheduled);
    return scheduled;
  }
}

function isSame(a: Held, b: Held): boolean {
  return compareMarks(a.mark, b.mark) === 0 && a.mark.nonce === b.mark.nonce && a.rootPrefix === b.rootPrefix;
}

/** Whether one epoch has two nonces, or one version has two contents. A correct cluster never signs both states. */
function isConflict(a: Held, b: Held): boolean {
  if (a.mark.epoch === b.mark.epoch && a.mark.nonce !== b.mark.nonce) return true;
  return compareVersions(a.mark, b.mark) === 0 && a.rootPrefix !== b.rootPrefix;
}
