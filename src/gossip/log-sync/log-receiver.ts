import { compareVersions, type Version } from "../../model/record.ts";
import { HashTree } from "../../store/hash-tree.ts";
import type { HeadOrder } from "../../store/head-order.ts";
import {
  adoptHead,
  heldOf,
  type LogState,
  type Merge,
  mergeDelta,
  mergeTree,
} from "../../store/log-state.ts";
import { MEMORY_REMEDY } from "../../store/memory-budget.ts";
import {
  type Beacon,
  type BucketHashes,
  type Delta,
  type LogId,
  logKey,
  type NackReason,
  NO_WANT,
  type SignedHead,
} from "../../wire/frames.ts";
import { baseOf, type VerifiedHead, withBeacon } from "../../wire/heads.ts";
import type { Context } from "../context/context.ts";
import type { Channel } from "../context/transport.ts";
import type { IncomingLogs } from "./incoming-logs.ts";
import type { PendingAcks } from "./pending-acks.ts";
import type { PendingHeads } from "./pending-heads.ts";
import { RunningTreeSyncs } from "./running-tree-syncs.ts";
import type { SendScheduler } from "./send-scheduler.ts";
import { StagedDelta } from "./staged-delta.ts";
import type { TreeSyncReceiver, TreeSyncStep } from "./tree-sync-receiver.ts";

/** The peer broke the protocol: the session ends. */
export interface Violation {
  readonly kind: "violation";
  readonly message: string;
}

/** The log of the received records, and the version of that log after the records are applied. */
interface Target {
  readonly log: LogId;
  readonly to: Version;
}

/** Maximum number of refused logs that are remembered. It is higher than the maximum number of clusters. */
const NACKED_MAX_COUNT = 4_096;

const TOO_MANY_BYTES = "The sessions with this cluster have too many unverified records in total";
const NO_MEMORY = `Changes of the exports are refused: ${MEMORY_REMEDY}`;

/**
 * Receives logs on one session. A log has the records of one cluster, its origin. The origin signs a head, which has the root
 * hash of these records. Received records are buffered ("staged"), and are stored only if they match the head.
 */
export class LogReceiver {
  readonly #context: Context;
  readonly #incoming: IncomingLogs;
  readonly #scheduler: SendScheduler;
  readonly #acks: PendingAcks;
  readonly #heads: PendingHeads;
  /** The incomplete delta of each stream. */
  readonly #staging = new Map<Channel, StagedDelta>();
  readonly #treeSyncs = new RunningTreeSyncs();
  /** Logs refused with a nack. No second nack is sent until the peer starts to send the log again. */
  readonly #nacked = new Set<string>();
  /** Logs to request again later, because they changed too often or are being received on another session. */
  readonly #postponed = new Map<string, LogId>();
  /** The last version of the peer's own log that this session has acknowledged. */
  #ackedOfPeer: Version | undefined;

  constructor(
    context: Context,
    incoming: IncomingLogs,
    scheduler: SendScheduler,
    acks: PendingAcks,
    heads: PendingHeads,
  ) {
    this.#context = context;
    this.#incoming = incoming;
    this.#scheduler = scheduler;
    this.#acks = acks;
    this.#heads = heads;
  }

  /** Bytes of received records that are not stored yet. */
  get pendingBytes(): number {
    const staged = [...this.#staging.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return staged + this.#treeSyncs.sizeBytes;
  }

  isSyncingTree(log: LogId): boolean {
    return this.#treeSyncs.has(log);
  }

  request(log: LogId): void {
    if (this.#treeSyncs.has(log)) return;
    const state = this.#incoming.logs.get(log);
    this.#acks.send({ ...NO_WANT, log, ...(state && { held: heldOf(log, state) }) }, log);
  }

  receiveHeads(heads: readonly SignedHead[]): void {
    for (const signed of heads) {
      const verified = this.#incoming.verify(signed);
      if (typeof verified !== "string") this.#receiveHead(verified);
    }
  }

  receiveDelta(delta: Delta, channel: Channel): Violation | undefined {
    if (!delta.repair) return this.#receiveChunk(delta, channel) ?? this.#checkNackedCount();
    this.#advanceTreeSync(delta.log, delta.to, (sync) => sync.receiveRecords(delta));
    return undefined;
  }

  receiveHashes({ log, version, head, nodes }: BucketHashes): Violation | undefined {
    if (head !== undefined) this.#beginTreeSync(log, version, head);
    this.#advanceTreeSync(log, version, (sync) =>
      head === undefined ? sync.receiveInner(nodes) : sync.receiveRoot(nodes),
    );
    return this.#checkNackedCount();
  }

  streamClosed(channel: Channel): void {
    this.#staging.delete(channel);
  }

  /** Repeats the request for each postponed log, and for each log whose tree sync (comparison of hash trees) has stalled. */
  tick(): void {
    for (const log of this.#postponed.values()) this.request(log);
    this.#postponed.clear();
    const { nowMs, limits } = this.#context;
    for (const log of this.#treeSyncs.removeStalled(nowMs - limits.treeSyncIdleMs)) this.request(log);
  }

  #receiveHead(verified: VerifiedHead): void {
    const { head } = verified;
    const log = { origin: head.cluster, scope: head.scope };
    const { logs } = this.#incoming;
    if (this.#incoming.isPublished(log)) logs.receiveOwnHead(verified);
    if (!this.#incoming.isAdmitted(log)) return;
    this.#scheduler.receiveHead(head);
    const order = logs.orderOf(head);
    const state = logs.get(log);
    if (head.phase === "rebuilding") {
      this.#incoming.receiveSignOfLife(verified);
    } else if (order !== "newer") {
      this.#receiveOldHead(log, order, verified);
    } else if (state?.tree.root() === head.root) {
      this.#adopt(log, state, verified);
    } else {
      // Process a head of this cluster's own log at once. Its records may never arrive: the sending replica may lack them.
      if (logs.isOwn(head)) this.#incoming.receiveSignOfLife(verified);
      this.request(log);
    }
  }

  receiveBeacon({ log, version, beacon, signature, base }: Beacon): void {
    const held = this.#incoming.logs.get(log)?.head;
    const order = held === undefined ? 1 : compareVersions(version, held.head.mark);
    if (held === undefined || order > 0) {
      if (this.#incoming.isAdmitted(log)) this.request(log);
    } else if (order === 0 && beacon > held.head.mark.beacon) {
      const isSameHead = baseOf(held.signed.head) === base;
      const rebuilt = { head: withBeacon(held.signed.head, beacon), signature };
      const verified = isSameHead && this.#incoming.verify(rebuilt, true);
      if (typeof verified === "object") this.#receiveHead(verified);
      else if (verified !== "other") this.request(log);
    }
  }

  #receiveChunk(delta: Delta, channel: Channel): Violation | undefined {
    if (delta.chunk === 0) this.#staging.set(channel, this.#stage(delta));
    const staging = this.#staging.get(channel);
    if (staging === undefined || !staging.isNextChunk(delta)) {
      return {
        kind: "violation",
        message: `Chunk ${delta.chunk} of log ${logKey(delta.log)} is out of order`,
      };
    }
    const { stagingBytes } = this.#context.limits;
    if (!staging.addChunk(delta, stagingBytes))
      this.#refuse(staging, "stagingFull", `More than ${stagingBytes} bytes of unverified records`);
    if (delta.head === undefined) {
      if (!staging.isRefused && this.#isOverLimit) this.#refuse(staging, "stagingFull", TOO_MANY_BYTES);
      if (!staging.isRefused && !this.#incoming.hasRoomForPending(staging.log)) {
        // The delta may consist of deletions, which would free memory. In a comparison of hash trees, they need none.
        this.#incoming.recordRefusal(staging.log, "MemoryFull", NO_MEMORY);
        this.#refuse(staging, "stagingFull", NO_MEMORY);
      }
      return undefined;
    }
    this.#staging.delete(channel);
    if (!staging.isRefused) this.#applyDelta(staging, delta.head);
    return undefined;
  }

  #stage(delta: Delta): StagedDelta {
    const { log, from } = delta;
    const staging = new StagedDelta(delta);
    const state = this.#incoming.logs.get(log);
    if (!this.#incoming.isAdmitted(log)) this.#refuse(staging, "notAdmitted", "The origin is not a member");
    else if (from !== undefined && !isBase(state, from))
      this.#refuse(staging, "gap", "The delta begins after the stored version");
    else this.#nacked.delete(logKey(log));
    return staging;
  }

  #refuse(staging: StagedDelta, reason: NackReason, message: string): void {
    staging.refuse();
    this.#nack(staging, reason, message);
  }

  /** The protocol has no reason for this, so the nack says `overQuota`. The sender then pauses, and tries again later. */
  #refuseForMemory(target: Target): void {
    this.#incoming.recordRefusal(target.log, "MemoryFull", NO_MEMORY);
    this.#nack(target, "overQuota", NO_MEMORY);
  }

  /** Whether all sessions with the peer's cluster together have more than `limits.pendingBytes` of records not yet stored. */
  get #isOverLimit(): boolean {
    const { pendingBytes } = this;
    if (pendingBytes === 0) return false;
    const others = this.#incoming.otherReceivers;
    const totalBytes = others.reduce((sum, receiver) => sum + receiver.pendingBytes, pendingBytes);
    return totalBytes > this.#context.limits.pendingBytes;
  }

  #applyDelta({ log, from, to, records }: StagedDelta, signed: SignedHead): void {
    const head = this.#verifyNewer(log, to, signed);
    if (head === undefined) return;
    const { logs } = this.#incoming;
    this.#applyMerge({ log, to }, mergeDelta(logs.get(log), from, records, head, logs.quotaOf(log)));
  }

  #applyMerge(target: Target, merge: Merge): void {
    const { log } = target;
    if (merge.kind === "applied") {
      if (this.#mayChange(log)) this.#store(log, merge.state);
    } else if (merge.kind === "gap") {
      this.#nack(target, "gap", "The delta begins after the stored version");
    } else if (merge.kind === "memoryFull") {
      this.#refuseForMemory(target);
    } else if (merge.kind === "overQuota") {
      this.#incoming.recordRefusal(log, "OverQuota", merge.message);
      this.#nack(target, "overQuota", merge.message);
    } else {
      const message = "The hash of the records does not match the head";
      this.#incoming.recordRefusal(log, "RootMismatch", message);
      this.#nack(target, "rootMismatch", message);
    }
  }

  #beginTreeSync(log: LogId, to: Version, signed: SignedHead): void {
    this.#treeSyncs.remove(log);
    this.#nacked.delete(logKey(log));
    const head = this.#verifyNewer(log, to, signed);
    if (head === undefined) return;
    const { logs } = this.#incoming;
    const state = logs.get(log);
    if (state?.tree.root() === head.head.root) {
      this.#adopt(log, state, head);
    } else if (this.#incoming.otherReceivers.some((other) => other.isSyncingTree(log))) {
      this.#postponed.set(logKey(log), log);
    } else {
      const { limits, nowMs } = this.#context;
      const bounds = { stagingBytes: limits.stagingBytes, quotaBytes: logs.quotaOf(log).sizeBytes };
      this.#treeSyncs.begin(log, head, state?.tree ?? HashTree.empty, bounds, nowMs);
    }
  }

  #advanceTreeSync(log: LogId, to: Version, receive: (sync: TreeSyncReceiver) => TreeSyncStep): void {
    const sync = this.#treeSyncs.get(log, to, this.#context.nowMs);
    if (sync === undefined) return;
    const received = receive(sync);
    const step: TreeSyncStep =
      received.kind === "waiting" && this.#isOverLimit
        ? { kind: "failed", reason: "stagingFull", message: TOO_MANY_BYTES }
        : received;
    if (step.kind === "waiting" && !this.#incoming.hasRoomForPending(log)) {
      this.#treeSyncs.remove(log);
      this.#refuseForMemory({ log, to });
      return;
    }
    if (step.kind === "waiting") {
      if (step.want !== undefined) this.#acks.send({ ...NO_WANT, log, version: to, ...step.want }, log);
      return;
    }
    this.#treeSyncs.remove(log);
    const { logs } = this.#incoming;
    const order = logs.orderOf(sync.head.head);
    if (order !== "newer") {
      this.#receiveOldHead(log, order, sync.head);
    } else if (step.kind === "complete") {
      this.#context.counters.event("repair");
      this.#applyMerge({ log, to }, mergeTree(step.tree, sync.head, logs.quotaOf(log)));
    } else {
      const refusal = step.reason === "overQuota" ? "OverQuota" : "RepairFailed";
      this.#incoming.recordRefusal(log, refusal, step.message);
      this.#nack({ log, to }, step.reason, step.message);
    }
  }

  /** Verifies the head of received records. @returns undefined if it was refused, or is not newer than the stored head */
  #verifyNewer(log: LogId, to: Version, signed: SignedHead): VerifiedHead | undefined {
    const isAdmitted = this.#incoming.isAdmitted(log);
    const verified = isAdmitted ? this.#incoming.verify(signed) : "notAdmitted";
    if (typeof verified === "string") {
      this.#nack({ log, to }, verified, "The head was refused");
      return undefined;
    }
    const { head } = verified;
    const isOfLog = head.cluster === log.origin && head.scope === log.scope;
    if (!isOfLog || compareVersions(head.mark, to) !== 0 || head.phase === "rebuilding") {
      this.#nack({ log, to }, "headInvalid", "The head has another log or version than announced");
      return undefined;
    }
    this.#scheduler.receiveHead(head);
    const order = this.#incoming.logs.orderOf(head);
    if (order === "newer") return verified;
    this.#receiveOldHead(log, order, verified);
    return undefined;
  }

  #receiveOldHead(log: LogId, order: Exclude<HeadOrder, "newer">, verified: VerifiedHead): void {
    const to = verified.head.mark;
    const state = this.#incoming.logs.get(log);
    if (order === "beacon") {
      if (state !== undefined && this.#mayChange(log)) this.#incoming.store(log, adoptHead(state, verified));
      // The records may have come through a relay or another replica. Without an ack, their origin would report that this cluster lags.
      const isAcknowledged = this.#ackedOfPeer !== undefined && compareVersions(this.#ackedOfPeer, to) === 0;
      if (this.#isOfPeer(log) && !isAcknowledged) this.#acknowledge(log);
      return;
    }
    if (order === "older" || order === "nonceConflict") this.#heads.returnToOrigin(log);
    if (order === "nonceConflict") this.#incoming.forwardToOrigin(verified);
    if (order === "equivocation") {
      const message = `Two heads of epoch ${to.epoch}, seq ${to.seq} have different roots`;
      this.#incoming.recordRefusal(log, "Equivocation", message);
      this.#nack({ log, to }, "equivocation", message);
    } else if (order === "nonceConflict") {
      this.#nack({ log, to }, "rollback", `Another process of the origin also began epoch ${to.epoch}`);
    } else if (state === undefined) {
      const message = `Epoch ${to.epoch}, seq ${to.seq} is older than the last head accepted before this daemon started`;
      this.#incoming.recordRefusal(log, "Rollback", message);
      this.#nack({ log, to }, "rollback", message);
    } else {
      this.#acknowledge(log);
    }
  }

  /** Accepts a later head for the records that are stored already. */
  #adopt(log: LogId, state: LogState, verified: VerifiedHead): void {
    if (this.#mayChange(log)) this.#store(log, adoptHead(state, verified));
  }

  #mayChange(log: LogId): boolean {
    const allowance = this.#incoming.logs.takeHead(log);
    if (allowance === "now") return true;
    const message = "The log changes too often: only some of its states are accepted";
    if (allowance === "tooOften") this.#incoming.recordRefusal(log, "TooManyHeads", message);
    this.#postponed.set(logKey(log), log);
    return false;
  }

  #store(log: LogId, state: LogState): void {
    this.#nacked.delete(logKey(log));
    this.#incoming.store(log, state);
    this.#acknowledge(log);
  }

  #acknowledge(log: LogId): void {
    const state = this.#incoming.logs.get(log);
    if (state === undefined) return;
    this.#acks.acknowledge(heldOf(log, state));
    if (this.#isOfPeer(log)) this.#ackedOfPeer = state.head.head.mark;
  }

  #isOfPeer({ origin }: LogId): boolean {
    return origin === this.#incoming.session.cluster;
  }

  /** Limits the memory that a peer can use up by sending logs that do not exist. */
  #checkNackedCount(): Violation | undefined {
    if (this.#nacked.size <= NACKED_MAX_COUNT) return undefined;
    return { kind: "violation", message: `More than ${NACKED_MAX_COUNT} logs were refused` };
  }

  #nack({ log, to }: Target, reason: NackReason, message: string): void {
    if (this.#nacked.has(logKey(log))) return;
    this.#nacked.add(logKey(log));
    const state = this.#incoming.logs.get(log);
    const held = state && { held: heldOf(log, state) };
    this.#acks.send({ kind: "nack", log, to, reason, message, ...held }, log);
  }
}

function isBase(state: LogState | undefined, from: NonNullable<Delta["from"]>): boolean {
  return state !== undefined && compareVersions(state.head.head.mark, from) >= 0;
}
