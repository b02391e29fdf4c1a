import type { HeadMark } from "../../model/member.ts";
import { compareVersions } from "../../model/record.ts";
import { type LogRecord, sizeOf } from "../../store/hash-tree.ts";
import { type LogState, prefixOf } from "../../store/log-state.ts";
import type { BinaryText } from "../../wire/binary.ts";
import type { BucketHashes, Delta, Held, LogId, Nack, Want } from "../../wire/frames.ts";
import { baseOf, type VerifiedHead } from "../../wire/heads.ts";
import { type Deltas, deltaChunk, endOfChunk } from "./deltas.ts";
import { TreeSyncSender } from "./tree-sync-sender.ts";

/** The next message for one log. A beacon is a counter in the head that rises with each signature. */
export type LogMessage =
  | { readonly kind: "head"; readonly head: VerifiedHead }
  /** The peer has this head with an earlier beacon. */
  | { readonly kind: "beacon"; readonly head: VerifiedHead }
  | { readonly kind: "records"; readonly frame: Delta | BucketHashes; readonly head: VerifiedHead };

/** The records cannot be sent yet: the peer has granted no flow control credit, or they are too large for this stream. */
interface Blocked {
  readonly kind: "blocked";
  readonly by: "credit" | "size";
}

export interface SendLimits {
  readonly hasCredit: boolean;
  /** Maximum size of the records that may be sent on this stream. Larger transfers use the bulk stream. */
  readonly maxBytes: number;
  /** Charges the peer's CPU quota for collecting records, even if they are not sent. */
  spend(sizeBytes: number): void;
}

interface LogSenderLimits {
  readonly chunkBytes: number;
  readonly pauseMs: number;
  /** Maximum size of a delta that the peer accepts. Larger changes are sent by comparing hash trees, bucket by bucket. */
  readonly stagingBytes: number;
}

/** Estimated share of a log that is read to compare hash trees. The peer's CPU quota is charged for this share. */
const TREE_SYNC_SHARE = 1 / 8;

/** A delta that is sent in chunks. If the log changes during the transfer, those changes follow in another delta. */
interface Transfer {
  readonly state: LogState;
  readonly from: HeadMark | undefined;
  readonly records: readonly LogRecord[];
  sentCount: number;
  chunk: number;
  remainingBytes: number;
}

interface Sent {
  readonly mark: HeadMark;
  readonly rootPrefix: BinaryText;
}

/**
 * Sends one log to one peer. There is no queue: each message is built from the newest state and from what the peer holds. A
 * record that changed a thousand times since the last message is sent once. Sent data counts as received until the peer reports
 * otherwise.
 */
export class LogSender {
  readonly #log: LogId;
  readonly #deltas: Deltas;
  readonly #limits: LogSenderLimits;
  #held: Held | undefined;
  #requestedFrom: HeadMark | undefined;
  /** The state that the peer has once everything sent has arrived. */
  #sent: Sent | undefined;
  /** Hash (`baseOf`) of the last head that was sent. A beacon is sent only for the same head. */
  #sentBase: BinaryText | undefined;
  #transfer: Transfer | undefined;
  #treeSync: TreeSyncSender | undefined;
  /** Whether the peer requested the log. Records are then sent even if the peer's root hash suggests that it has them. */
  #needsRecords = false;
  #needsTreeSync = false;
  /** Hash of the certificate of the last head that was sent. */
  #sentLeaf: BinaryText | undefined;
  /** Hash of the certificate that the peer reported as unknown. The first such report causes a retry, later ones a pause. */
  #unknownLeaf: BinaryText | undefined;
  /** Set when the peer refused the log. Nothing is sent until `untilMs`, or until the epoch or the certificate changes. */
  #pause:
    | { readonly epoch: bigint; readonly leaf: BinaryText | undefined; readonly untilMs: number }
    | undefined;
  #refusal: Nack | undefined;

  constructor(log: LogId, deltas: Deltas, limits: LogSenderLimits, held?: Held) {
    this.#log = log;
    this.#deltas = deltas;
    this.#limits = limits;
    this.#held = held;
  }

  get held(): Held | undefined {
    return this.#held;
  }

  /**
   * The head that the peer held at its last request, unless it has refused something since. {@link held} is less certain: it may
   * include a beacon that the peer could not verify.
   */
  get requestedFrom(): HeadMark | undefined {
    return this.#requestedFrom;
  }

  get isBusy(): boolean {
    return this.#transfer !== undefined || this.#treeSync !== undefined;
  }

  /** Whether the peer has acknowledged everything that was sent. */
  get isSettled(): boolean {
    if (this.isBusy) return false;
    return this.#sent === undefined || this.#sent.mark === this.#held?.mark;
  }

  /** When the pause ends. {@link next} may then return a message again. */
  get pausedUntilMs(): number | undefined {
    return this.#pause?.untilMs;
  }

  /** The peer's last refusal that caused a pause. Undefined once the peer has accepted that version, or a later one. */
  get refusal(): Nack | undefined {
    return this.#refusal;
  }

  receiveAck(held: Held): void {
    this.#held = held;
    if (this.#refusal !== undefined && compareVersions(held.mark, this.#refusal.to) >= 0)
      this.#refusal = undefined;
    const synced = this.#treeSync?.state.head.head.mark;
    if (synced !== undefined && compareVersions(held.mark, synced) >= 0) this.#treeSync = undefined;
    if (this.#sent !== undefined && compareVersions(held.mark, this.#sent.mark) < 0) return;
    this.#sent = held;
    this.#needsRecords = false;
    this.#needsTreeSync = false;
  }

  receiveNack(nack: Nack, nowMs: number): void {
    const { reason, held, to } = nack;
    const wasSyncing = this.#treeSync !== undefined;
    this.restart(held);
    this.#requestedFrom = undefined;
    this.#needsTreeSync = reason === "rootMismatch" || reason === "stagingFull";
    const isRetried = reason === "certificateUnknown" && this.#unknownLeaf !== this.#sentLeaf;
    this.#unknownLeaf = reason === "certificateUnknown" ? this.#sentLeaf : undefined;
    const isFinal = reason !== "gap" && !isRetried && !this.#needsTreeSync;
    if (isFinal || wasSyncing) {
      const untilMs = nowMs + this.#limits.pauseMs;
      this.#pause = { epoch: to.epoch, leaf: this.#sentLeaf, untilMs };
      this.#refusal = nack;
    }
  }

  /** Handles a request of the peer for the newest state, or for parts of the hash tree. */
  want(want: Want): void {
    const sync = this.#treeSync;
    if (want.version === undefined) {
      this.restart(want.held);
      this.#requestedFrom = want.held?.mark;
      this.#needsRecords = true;
      this.#pause = undefined;
    } else if (sync !== undefined && compareVersions(sync.state.head.head.mark, want.version) === 0) {
      sync.want(want);
    } else {
      this.restart(want.held);
      this.#needsTreeSync = true;
    }
  }

  restart(held: Held | undefined): void {
    this.#held = held;
    this.#sent = undefined;
    this.#sentBase = undefined;
    this.#transfer = undefined;
    this.#treeSync = undefined;
  }

  /**
   * @param state the newest state of the log
   * @returns undefined if the peer has everything, or must answer first
   */
  next(state: LogState, limits: SendLimits, nowMs: number): LogMessage | Blocked | undefined {
    if (this.#isPaused(state, nowMs)) return undefined;
    if (this.#treeSync !== undefined) return this.#nextOfTreeSync(this.#treeSync, limits);
    if (this.#transfer !== undefined) return this.#nextChunk(this.#transfer, limits);
    const peer = this.#sent ?? this.#held;
    if (peer === undefined) return this.#sendRecords(state, undefined, limits);
    const { mark, root } = state.head.head;
    const order = compareVersions(mark, peer.mark);
    if (order < 0) return undefined;
    if (order === 0 && mark.nonce === peer.mark.nonce) {
      // A peer that requests records that it already has may hold a different head. A beacon is valid only for the same head, so
      // send the whole head in that case.
      const kind = this.#needsRecords ? "head" : "beacon";
      return mark.beacon > peer.mark.beacon ? this.#sendHead(state, kind) : undefined;
    }
    if (peer.rootPrefix === prefixOf(root) && !this.#needsRecords) return this.#sendHead(state, "head");
    return this.#sendRecords(state, peer.mark, limits);
  }

  #sendRecords(
    state: LogState,
    from: HeadMark | undefined,
    limits: SendLimits,
  ): LogMessage | Blocked | undefined {
    if (!limits.hasCredit) return { kind: "blocked", by: "credit" };
    const changes = this.#needsTreeSync ? undefined : this.#deltas.after(this.#log, state, from);
    limits.spend(changes?.sizeBytes ?? 0);
    if (changes === undefined || changes.sizeBytes > this.#limits.stagingBytes) {
      limits.spend(state.tree.sizeBytes * TREE_SYNC_SHARE);
      this.#treeSync = new TreeSyncSender(this.#log, state, this.#limits.chunkBytes);
      this.#sentLeaf = state.head.head.leafSha256;
      return this.#nextOfTreeSync(this.#treeSync, limits);
    }
    const blocked = blockedBy(changes.sizeBytes, limits);
    if (blocked !== undefined) return blocked;
    this.#setSent(state);
    if (changes.kind === "frame") return { kind: "records", frame: changes.frame, head: state.head };
    const { records, sizeBytes } = changes;
    this.#transfer = { state, from, records, sentCount: 0, chunk: 0, remainingBytes: sizeBytes };
    return this.#nextChunk(this.#transfer, limits);
  }

  #sendHead(state: LogState, kind: "head" | "beacon"): LogMessage {
    const isOther = this.#sentBase !== undefined && this.#sentBase !== baseOf(state.head.signed.head);
    this.#setSent(state);
    return { kind: isOther ? "head" : kind, head: state.head };
  }

  #setSent({ head }: LogState): void {
    this.#sent = { mark: head.head.mark, rootPrefix: prefixOf(head.head.root) };
    this.#sentBase = baseOf(head.signed.head);
    this.#sentLeaf = head.head.leafSha256;
  }

  #nextChunk(transfer: Transfer, limits: SendLimits): LogMessage | Blocked {
    const { state, from, records, chunk } = transfer;
    const blocked = blockedBy(transfer.remainingBytes, limits);
    if (blocked !== undefined) return blocked;
    const end = endOfChunk(records, transfer.sentCount, this.#limits.chunkBytes);
    const isLast = end === records.length;
    const chunkRecords = records.slice(transfer.sentCount, end);
    const frame = deltaChunk(this.#log, state, from, chunkRecords, chunk, isLast);
    transfer.sentCount = end;
    transfer.chunk += 1;
    transfer.remainingBytes -= sizeOf(chunkRecords);
    if (isLast) this.#transfer = undefined;
    return { kind: "records", frame, head: state.head };
  }

  #nextOfTreeSync(sync: TreeSyncSender, limits: SendLimits): LogMessage | Blocked | undefined {
    const { pendingBytes } = sync;
    const blocked = pendingBytes > 0 ? blockedBy(pendingBytes, limits) : undefined;
    if (blocked !== undefined) return blocked;
    const frame = sync.next();
    return frame && { kind: "records", frame, head: sync.state.head };
  }

  #isPaused({ head }: LogState, nowMs: number): boolean {
    if (this.#pause === undefined) return false;
    const { epoch, leaf, untilMs } = this.#pause;
    if (nowMs < untilMs && head.head.mark.epoch === epoch && head.head.leafSha256 === leaf) return true;
    this.#pause = undefined;
    return false;
  }
}

function blockedBy(sizeBytes: number, { hasCredit, maxBytes }: SendLimits): Blocked | undefined {
  if (sizeBytes > maxBytes) return { kind: "blocked", by: "size" };
  return hasCredit ? undefined : { kind: "blocked", by: "credit" };
}
