import type { ClusterId } from "../../model/names.ts";
import { quote, toPrintable } from "../../text/printable.ts";
import type { RefusedSigner } from "../../trust/signatures.ts";
import { type BinaryText, sha256 } from "../../wire/binary.ts";
import type { Frame, GoAwayReason, Heartbeat, Held, Hello, LogId, Nack } from "../../wire/frames.ts";
import type { Handshake } from "../connections/handshake.ts";
import type { Links } from "../connections/links.ts";
import type { Context } from "../context/context.ts";
import type { CpuQuota } from "../context/cpu-quotas.ts";
import type { LinkId } from "../context/effects.ts";
import type { OutgoingFrame } from "../context/outbox.ts";
import type { Timer } from "../context/timer-queue.ts";
import type { Channel, LinkPeer } from "../context/transport.ts";
import { IncomingLogs, type IncomingLogsParts } from "../log-sync/incoming-logs.ts";
import type { LogReceiver } from "../log-sync/log-receiver.ts";
import { LogSync } from "../log-sync/log-sync.ts";
import { isSyncFrame, type SyncFrame } from "../log-sync/sync-stream.ts";
import type { ApiOutages } from "../membership/api-outages.ts";
import type { HostChecks } from "../membership/host-checks.ts";
import type { Self } from "../membership/own-member.ts";
import type { StallBypass } from "../overlay/stall-bypass.ts";
import type { WantedSessions } from "../overlay/wanted-sessions.ts";
import { BulkStreamOpener } from "./bulk-stream-opener.ts";
import { FrameReader } from "./frame-reader.ts";
import { Heartbeats } from "./heartbeats.ts";
import { SessionReplacer } from "./session-replacer.ts";
import { SilenceDetector } from "./silence-detector.ts";

/** The only supported version of the protocol. */
export const PROTOCOL = 1;

export type ViolationReason = "FrameInvalid" | "ProtocolViolation" | "TooManyFrames";

export interface SessionParts extends IncomingLogsParts {
  readonly self: Self;
  readonly handshake: Handshake;
  readonly links: Links;
  readonly wantedSessions: WantedSessions;
  readonly hostChecks: HostChecks;
  readonly stallBypass: StallBypass;
  readonly apiOutages: ApiOutages;
}

const TICK_MS = 1_000;

type Phase =
  /** The peer's hello has not arrived. */
  | "awaitingHello"
  /** This side has accepted the peer. */
  | "accepted"
  /** Both sides have accepted each other. */
  | "open"
  | "ended";

/** The connection with one replica of a cluster. Dispatches received frames, and sends a frame when a stream is writable. */
export class Session {
  readonly link: LinkId;
  readonly peer: LinkPeer;
  /** Where the session was dialed; undefined if the peer dialed it. */
  readonly address: string | undefined;
  /** When the first of the two certificates of its link expires (wall clock). */
  readonly notAfterMs: number;
  readonly bulk: BulkStreamOpener;
  readonly quota: CpuQuota;
  /** SHA-256 of the certificate in this cluster's hello; undefined until the hello is sent. */
  ownLeaf: BinaryText | undefined;
  readonly #context: Context;
  readonly #parts: SessionParts;
  readonly #reader: FrameReader;
  readonly #silence: SilenceDetector;
  readonly #heartbeats: Heartbeats;
  readonly #replacer: SessionReplacer;
  readonly #helloTimeout: Timer;
  readonly #nextTick: Timer;
  readonly #nextSend: Timer;
  #phase: Phase = "awaitingHello";
  #openSinceMs: number | undefined;
  #hello: Omit<Hello, "held"> | undefined;
  #logSync: LogSync | undefined;
  #isWritable = true;
  #isApiDown: boolean | undefined;
  #refusedSigner: RefusedSigner | undefined;

  constructor(
    context: Context,
    parts: SessionParts,
    link: LinkId,
    peer: LinkPeer,
    address: string | undefined,
  ) {
    this.link = link;
    this.peer = peer;
    this.address = address;
    this.notAfterMs = parts.handshake.notAfterMsOf(peer);
    this.#silence = new SilenceDetector(context.limits.silenceMaxMs, context.nowMs);
    this.bulk = new BulkStreamOpener(context, this, parts.links);
    this.#context = context;
    this.#parts = parts;
    this.quota = context.quotas.of(peer.cluster, context.nowMs);
    this.#reader = new FrameReader(context, this.quota);
    this.#heartbeats = new Heartbeats(context, parts, this, this.#silence);
    this.#replacer = new SessionReplacer(context, parts, this);
    this.#helloTimeout = context.timers.create(() => this.end("other", "No hello in time"));
    this.#nextSend = context.timers.create(() => this.#sendNextFrames());
    this.#nextTick = context.timers.create(() => this.#tick());
  }

  get cluster(): ClusterId {
    return this.peer.cluster;
  }

  /** Whether the peer is another replica of this cluster. */
  get isWithReplica(): boolean {
    return this.cluster === this.#parts.self.cluster;
  }

  get isDialed(): boolean {
    return this.address !== undefined;
  }

  get phase(): Phase {
    return this.#phase;
  }

  get openSinceMs(): number | undefined {
    return this.#openSinceMs;
  }

  get hello(): Omit<Hello, "held"> | undefined {
    return this.#hello;
  }

  /** When the last frame arrived; at first, when the session began. */
  get lastFrameMs(): number {
    return this.#silence.lastFrameMs;
  }

  /** Time at which the peer counts as silent. Each frame that arrives postpones it. */
  get silentAtMs(): number {
    return this.#silence.silentAtMs;
  }

  get lateAtMs(): number {
    return this.#silence.lateAtMs;
  }

  get rttMs(): number | undefined {
    return this.#silence.rttMs;
  }

  get isLossy(): boolean {
    return this.#silence.isLossy;
  }

  /** Whether heartbeats arrive. The peer sends them only once the session is open on its side too. */
  get isWorking(): boolean {
    return this.#phase === "open" && this.#silence.hasHeartbeat && this.#context.nowMs < this.silentAtMs;
  }

  /** Whether the last heartbeat reported an outage of the sender's API server; undefined before the first one. */
  get isApiDown(): boolean | undefined {
    return this.#isApiDown;
  }

  get logReceiver(): LogReceiver | undefined {
    return this.#logSync?.receiver;
  }

  /** The version of a log that the peer has stored; undefined if the peer has not reported it. */
  heldOf(log: LogId): Held | undefined {
    return this.#logSync?.scheduler.heldOf(log);
  }

  get ownLogRefusal(): Nack | undefined {
    return this.#logSync?.scheduler.ownLogRefusal;
  }

  isFollowed(log: LogId): boolean {
    return this.#logSync?.scheduler.isFollowed(log) ?? false;
  }

  /** Whether one more signature or certificate may be checked for the peer. */
  mayCheck(): boolean {
    return this.#phase !== "ended" && this.quota.checks.take(this.#context.nowMs);
  }

  start(): void {
    const hello = this.#parts.handshake.helloFor(this.peer);
    this.ownLeaf = sha256(hello.certificate.leaf);
    this.#context.outbox.send(this.link, hello, false);
    this.#helloTimeout.set(this.#context.nowMs + this.#context.limits.handshakeMs);
  }

  receive(bytes: Uint8Array): void {
    if (this.#phase === "ended") return;
    const frame = this.#read(bytes);
    if (frame === undefined) return;
    this.#dispatch(frame, bytes.length);
    this.#sendNextFrames();
  }

  receiveBulk(bytes: Uint8Array): void {
    if (this.#logSync === undefined || this.#phase === "ended") return;
    const frame = this.#read(bytes);
    if (frame === undefined || frame.kind === "unknown") return;
    this.bulk.used();
    if (isSyncFrame(frame)) this.#synchronise(frame, "bulk", bytes.length, this.#logSync);
    else this.#endForViolation("ProtocolViolation", `Received ${frame.kind} on the bulk stream`);
    this.#sendNextFrames();
  }

  writable(): void {
    this.#isWritable = true;
    this.#sendNextFrames();
  }

  bulkWritable(): void {
    this.bulk.isWritable = true;
    this.#sendNextFrames();
  }

  /** Calls `change`, then sends the next frames. Does nothing before the peer's hello and after the end of the session. */
  withLogs(change: (logs: LogSync) => void): void {
    if (this.#logSync === undefined || this.#phase === "ended") return;
    change(this.#logSync);
    this.#sendNextFrames();
  }

  send(frame: OutgoingFrame): void {
    if (this.#phase !== "ended") this.#context.outbox.send(this.link, frame, false);
  }

  /** Restarts the timeouts of the session, because this process was paused. */
  resetAfterPause(): void {
    const { nowMs, limits } = this.#context;
    this.#silence.resetAfterPause(nowMs);
    if (this.#helloTimeout.isSet) this.#helloTimeout.set(nowMs + limits.handshakeMs);
  }

  /** Sends the reason, and closes the link. */
  end(reason: GoAwayReason, message: string, withinMs = 0): void {
    if (this.#phase === "ended") return;
    this.send({ kind: "goAway", reason, message, withinMs, retryAfterMs: 0 });
    this.#parts.links.close(this.link, message);
    this.stop();
  }

  /**
   * Ends the session at its next tick, because the peer signs with a refused certificate. The delay limits the rate of
   * reconnects: a replica of the peer may still have an accepted certificate, and send the same head on each new session.
   */
  refuseCertificate(signer: RefusedSigner): void {
    this.#refusedSigner = signer;
    this.#parts.violations.addRefusal(this, undefined, signer.reason, signer.message);
  }

  stop(): void {
    this.#phase = "ended";
    this.#heartbeats.stop();
    this.bulk.stop();
    this.#helloTimeout.clear();
    this.#nextTick.clear();
    this.#nextSend.clear();
  }

  #read(bytes: Uint8Array): Frame | undefined {
    this.#silence.frameReceived(this.#context.nowMs);
    const frame = this.#reader.read(bytes);
    if (frame.kind === "invalid") {
      this.#endForViolation(frame.reason, frame.message);
      return undefined;
    }
    if (this.#phase === "open") this.#parts.membership.get(this.cluster)?.messageReceived();
    return frame;
  }

  #dispatch(frame: Frame, sizeBytes: number): void {
    if (frame.kind === "unknown") return;
    if (frame.kind === "goAway") {
      this.#parts.handshake.receiveGoAway(this, frame);
      const cause = `${this.cluster} ended the session with the message ${quote(toPrintable(frame.message))}`;
      if (frame.reason === "other" || frame.reason === "duplicateSession")
        this.#parts.membership.get(this.cluster)?.sessionEndedByPeer(this, cause);
      this.#parts.links.close(this.link, cause);
    } else if (frame.kind === "hello") {
      this.#receiveHello(frame);
    } else if (this.#logSync === undefined) {
      this.#endForViolation("ProtocolViolation", `Received ${frame.kind} before hello`);
    } else {
      this.#dispatchAccepted(frame, sizeBytes, this.#logSync);
    }
  }

  #dispatchAccepted(
    frame: Exclude<Frame, { kind: "unknown" | "goAway" | "hello" }>,
    sizeBytes: number,
    logSync: LogSync,
  ): void {
    const { hostChecks, liveness, replicas, stallBypass } = this.#parts;
    if (frame.kind === "helloAck") {
      this.#open();
    } else if (frame.kind === "heartbeat") {
      this.#receiveHeartbeat(frame);
    } else if (frame.kind === "want" && frame.bulk) {
      this.bulk.requested();
    } else if (frame.kind === "probeRequest" || frame.kind === "probeReply") {
      liveness.probes.receive(this, frame);
    } else if (frame.kind === "losses" || frame.kind === "failedHosts") {
      hostChecks.receiveReports(this, frame);
    } else if (frame.kind === "heard") {
      replicas.receiveReport(this, frame);
    } else if (isSyncFrame(frame)) {
      this.#synchronise(frame, "session", sizeBytes, logSync);
      if (frame.kind === "heads" && frame.forwardTo !== undefined) stallBypass.forward(this, frame.forwardTo);
    }
  }

  #receiveHeartbeat(beat: Heartbeat): void {
    const isFirst = !this.#silence.hasHeartbeat;
    this.#isApiDown = beat.isApiDown ?? false;
    this.#heartbeats.receive(beat);
    if (isFirst) for (const other of this.#parts.sessions.with(this.cluster)) other.#replacer.endIfReplaced();
  }

  #synchronise(frame: SyncFrame, channel: Channel, sizeBytes: number, logSync: LogSync): void {
    const violation = logSync.receive(frame, channel, sizeBytes);
    if (violation !== undefined) this.#endForViolation("ProtocolViolation", violation.message);
  }

  #receiveHello(hello: Hello): void {
    if (this.#hello !== undefined) {
      this.#endForViolation("ProtocolViolation", "Received hello twice");
      return;
    }
    const rejection = this.#parts.handshake.receiveHello(this, hello);
    if (this.#phase === "ended") return;
    if (rejection !== undefined) {
      this.end(rejection.goAway, rejection.message);
      return;
    }
    const { held, ...withoutLogs } = hello;
    this.#hello = withoutLogs;
    this.#phase = "accepted";
    this.send({ kind: "helloAck", protocol: PROTOCOL, features: [] });
    const incoming = new IncomingLogs(this.#context, this, this.#parts);
    this.#logSync = new LogSync(this.#context, incoming, hello.limits);
    this.#logSync.start(held);
  }

  #open(): void {
    if (this.#phase !== "accepted") return;
    this.#phase = "open";
    this.#openSinceMs = this.#context.nowMs;
    this.#helloTimeout.clear();
    this.#parts.links.sessionOpened(this);
    this.#heartbeats.start();
    this.#tick();
  }

  /** Sends one frame on each stream that can take one. The next follows when the stream is writable again. */
  #sendNextFrames(): void {
    if (this.#phase === "ended") return;
    if (this.#isWritable && this.#sendNext("session", this.link)) this.#isWritable = false;
    const { link, isWritable } = this.bulk;
    if (link !== undefined && isWritable && this.#sendNext("bulk", link)) {
      this.bulk.isWritable = false;
      this.bulk.used();
    }
    const nextMs = this.#isWritable ? this.#logSync?.acks.nextMs : undefined;
    if (nextMs === undefined) this.#nextSend.clear();
    else this.#nextSend.set(nextMs);
  }

  #sendNext(channel: Channel, link: LinkId): boolean {
    const frame = this.#logSync?.next(channel);
    if (frame === undefined) return false;
    this.#logSync?.sent(frame, channel, this.#context.outbox.send(link, frame, true));
    return true;
  }

  #tick(): void {
    if (this.#refusedSigner !== undefined) {
      this.#endForCertificate(this.#refusedSigner);
      return;
    }
    this.#logSync?.tick();
    this.#nextTick.set(this.#context.nowMs + this.#context.jitter(TICK_MS));
    this.#replacer.tick();
    this.#sendNextFrames();
  }

  #endForCertificate({ reason, message }: RefusedSigner): void {
    const remedy =
      reason === "UntrustedAuthority"
        ? `If the CA of ${this.cluster} has changed, run causeway join --replace --contexts HERE,PEER`
        : `Renew the certificate of ${this.cluster}`;
    this.end("certificate", `${message}. ${remedy}`);
  }

  #endForViolation(reason: ViolationReason, message: string): void {
    this.#parts.violations.add(this, reason, message);
    this.end("violation", message);
  }
}
