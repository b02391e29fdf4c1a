import { compareVersions } from "../../model/record.ts";
import { compareMarks, heldOf } from "../../store/log-state.ts";
import { equalBytes } from "../../wire/binary.ts";
import {
  type Ack,
  type Beacon,
  type Held,
  type LogId,
  logKey,
  NO_WANT,
  type ReceiveLimits,
  type Want,
} from "../../wire/frames.ts";
import { baseOf, type VerifiedHead } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { Channel } from "../context/transport.ts";
import type { Session } from "../session/session.ts";
import type { IncomingLogs } from "./incoming-logs.ts";
import { LogReceiver, type Violation } from "./log-receiver.ts";
import type { LogMessage } from "./log-sender.ts";
import { LOGS_PER_FRAME, PendingAcks } from "./pending-acks.ts";
import { PendingHeads } from "./pending-heads.ts";
import { SendScheduler } from "./send-scheduler.ts";
import { type SyncFrame, SyncStream } from "./sync-stream.ts";

/**
 * Synchronises logs with one peer, in both directions. A frame is built only when its stream is ready to send, so that it
 * contains the newest state. Flow control credit is sent first, then acks and requests, then heads, then records.
 */
export class LogSync {
  readonly acks: PendingAcks;
  readonly heads: PendingHeads;
  readonly scheduler: SendScheduler;
  readonly receiver: LogReceiver;
  readonly #context: Context;
  readonly #session: Session;
  readonly #incoming: IncomingLogs;
  readonly #peerLimits: ReceiveLimits;
  readonly #streams: { readonly session: SyncStream; bulk?: SyncStream };
  /**
   * When to send the first digest (a hash of all logs). It is delayed so that both sides can first get each log directly from the
   * cluster that wrote it.
   */
  #firstDigestMs: number;

  constructor(context: Context, incoming: IncomingLogs, peerLimits: ReceiveLimits) {
    const { logs, session } = incoming;
    const { limits, nowMs } = context;
    this.#context = context;
    this.#session = session;
    this.#incoming = incoming;
    this.#peerLimits = peerLimits;
    this.#firstDigestMs = this.#hasOtherLogs(logs.held()) ? nowMs + limits.meshFetchDelayMs : nowMs;
    this.#streams = { session: new SyncStream(context, session, peerLimits) };
    this.acks = new PendingAcks(context, logs);
    this.scheduler = new SendScheduler(context, incoming, this.acks, peerLimits);
    this.heads = new PendingHeads(incoming, this.scheduler);
    this.receiver = new LogReceiver(context, incoming, this.scheduler, this.acks, this.heads);
  }

  /** Starts or stops following a log. The peer sends all changes of a followed log. */
  follow(log: LogId, isWanted: boolean): void {
    const state = this.#incoming.logs.get(log);
    const held = state && isWanted && { held: heldOf(log, state) };
    const flag = isWanted ? { follow: true as const } : { stop: true as const };
    this.acks.send({ ...NO_WANT, log, ...held, ...flag }, log, "follow");
  }

  /** Reports to the peer that this replica has a newer state of a log. The peer can then request the records. */
  announce(log: LogId): void {
    const state = this.#incoming.logs.get(log);
    if (state !== undefined && this.heads.isNewer(state.head)) this.acks.acknowledge(heldOf(log, state));
  }

  /** If the peer has the newest records of a log, sends only the beacon (a signed sign of life). Otherwise calls `announce`. */
  pushBeacon(log: LogId): void {
    const held = this.scheduler.heldOf(log)?.mark;
    const newest = this.#incoming.logs.get(log)?.head.head.mark;
    if (newest === undefined || (held !== undefined && compareMarks(held, newest) >= 0)) return;
    if (held !== undefined && compareVersions(held, newest) === 0) this.scheduler.push(log);
    else this.announce(log);
  }

  /**
   * Sends the peer the missing records of this cluster's own log, or of all logs if the peer is another replica.
   * @param held the logs that the peer holds, from its hello
   */
  start(held: readonly Held[]): void {
    const { logs } = this.#incoming;
    logs.receiveMentions(held);
    this.#reportAcknowledged(held);
    const heldByKey = new Map(held.map((each) => [logKey(each.log), each]));
    const sent = this.#session.isWithReplica ? logs.held().map(({ log }) => log) : [logs.own];
    for (const log of sent) this.scheduler.push(log, heldByKey.get(logKey(log)));
    for (const each of held) this.scheduler.receiveHeld(each);
    if (this.#hasOtherLogs(held)) this.#firstDigestMs = Number.POSITIVE_INFINITY;
    this.heads.returnLaterEpoch();
  }

  #hasOtherLogs(held: readonly Held[]): boolean {
    return held.some(({ log }) => !this.#incoming.isPublished(log) && log.origin !== this.#session.cluster);
  }

  /** @param sizeBytes size of the frame on the wire */
  receive(frame: SyncFrame, channel: Channel, sizeBytes: number): Violation | undefined {
    const stream = this.#streams[channel];
    if (stream === undefined) return undefined;
    switch (frame.kind) {
      case "credit":
        stream.credit.add(frame.bytes);
        return undefined;
      case "delta":
        if (stream.receive(frame, sizeBytes, this.#context.nowMs))
          return this.receiver.receiveDelta(frame, channel);
        return { kind: "violation", message: "More records than the granted credit" };
      case "bucketHashes":
        return this.receiver.receiveHashes(frame);
      case "heads":
        this.receiver.receiveHeads(frame.heads);
        return undefined;
      case "beacons":
        for (const beacon of frame.beacons) this.receiver.receiveBeacon(beacon);
        return undefined;
      case "trust":
        for (const certificate of frame.certificates) this.#incoming.learnCertificate(certificate);
        return undefined;
      case "ack":
        this.#receiveAck(frame);
        return undefined;
      case "nack":
        if (frame.reason === "certificateUnknown") this.#repeatCertificate(frame.log);
        this.scheduler.receiveNack(frame);
        return undefined;
      case "want":
        this.#receiveWant(frame);
        return undefined;
    }
  }

  next(channel: Channel): SyncFrame | undefined {
    const stream = this.#streams[channel];
    if (stream === undefined) return undefined;
    const { nowMs } = this.#context;
    const granted = stream.grant(this.#session.rttMs ?? 0, nowMs);
    if (granted > 0) return { kind: "credit", bytes: granted };
    const reply = channel === "session" ? this.acks.next(nowMs) : undefined;
    if (reply !== undefined) return reply;
    if (stream.queue.length === 0) this.#fillQueue(stream, channel);
    return stream.queue.shift();
  }

  /** @param sizeBytes size of the frame on the wire */
  sent(frame: SyncFrame, channel: Channel, sizeBytes: number): void {
    if (frame.kind === "delta") this.#streams[channel]?.sent(frame, sizeBytes);
  }

  bulkOpened(): void {
    this.#streams.bulk = new SyncStream(this.#context, this.#session, this.#peerLimits);
  }

  bulkClosed(): void {
    delete this.#streams.bulk;
    this.receiver.streamClosed("bulk");
    this.scheduler.bulkClosed();
  }

  tick(): void {
    if (this.#context.nowMs >= this.#firstDigestMs) {
      this.acks.sendDigest();
      this.#firstDigestMs = Number.POSITIVE_INFINITY;
    }
    this.receiver.tick();
    this.scheduler.tick();
  }

  #receiveAck({ held, digest }: Ack): void {
    for (const each of held) this.scheduler.receiveAck(each);
    this.#reportAcknowledged(held);
    if (digest !== undefined && !equalBytes(digest, this.#incoming.logs.digest())) this.acks.acknowledgeAll();
  }

  #reportAcknowledged(held: readonly Held[]): void {
    const version = held.find(({ log }) => this.#incoming.isPublished(log))?.mark;
    if (version !== undefined)
      this.#context.outbox.add({ kind: "acknowledged", peer: this.#session.cluster, version });
  }

  #receiveWant(want: Want): void {
    for (const log of want.heads) this.heads.request(log);
    if (want.log !== undefined && !want.follow && this.#hasNewestRecords(want.held))
      this.#repeatCertificate(want.log);
    this.scheduler.receiveWant(want);
  }

  /** Whether the peer has the newest records. If such a peer still requests the log, it could not verify the head's signature. */
  #hasNewestRecords(held: Held | undefined): boolean {
    const newest = held && this.#incoming.logs.get(held.log)?.head.head.mark;
    return newest !== undefined && compareVersions(newest, held!.mark) === 0;
  }

  /** Whether the peer's request shows that it has verified an earlier head with the same certificate. */
  #hasCertificateOf({ head }: VerifiedHead): boolean {
    const mark = this.scheduler.requestedFromOf({ origin: head.cluster, scope: head.scope });
    return mark !== undefined && this.#incoming.logs.signers.isSignedAlike(head, mark);
  }

  #repeatCertificate(log: LogId): void {
    const leaf = this.#incoming.logs.get(log)?.head.head.leafSha256;
    if (leaf !== undefined) for (const stream of Object.values(this.#streams)) stream.repeatCertificate(leaf);
  }

  /** Queues the heads and beacons of several logs, and the records of at most one log. */
  #fillQueue(stream: SyncStream, channel: Channel): void {
    const heads = channel === "session" ? this.heads.take() : [];
    const beacons: VerifiedHead[] = [];
    const limits = stream.sendLimits(this.#context.nowMs);
    let records: Extract<LogMessage, { kind: "records" }> | undefined;
    for (const key of this.scheduler.pendingOn(channel)) {
      if (records !== undefined || heads.length + beacons.length >= LOGS_PER_FRAME) break;
      const message = this.scheduler.next(key, channel, limits);
      if (message?.kind === "head") heads.push(message.head);
      else if (message?.kind === "beacon") beacons.push(message.head);
      else records = message;
    }
    // Only a delta is repeated at once if the peer lacks the certificate after all.
    const isKnown = records?.frame.kind === "delta" && this.#hasCertificateOf(records.head);
    const needed = records === undefined || isKnown ? heads : [...heads, records.head];
    stream.queueCertificates(needed, this.scheduler.headsPendingOn(channel));
    if (heads.length > 0) stream.queue.push({ kind: "heads", heads: heads.map(({ signed }) => signed) });
    if (beacons.length > 0) stream.queue.push({ kind: "beacons", beacons: beacons.map(toBeacon) });
    if (records !== undefined) stream.queue.push(records.frame);
  }
}

function toBeacon({ head, signed }: VerifiedHead): Beacon {
  const { cluster: origin, scope, mark } = head;
  const { epoch, seq, beacon } = mark;
  const log = { origin, scope };
  const version = { epoch, seq };
  return { log, version, beacon, signature: signed.signature, base: baseOf(signed.head) };
}
