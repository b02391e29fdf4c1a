import { compareVersions, type Version } from "../../model/record.ts";
import type { HashTree } from "../../store/hash-tree.ts";
import { type LogId, logKey } from "../../wire/frames.ts";
import type { VerifiedHead } from "../../wire/heads.ts";
import { type TreeSyncLimits, TreeSyncReceiver } from "./tree-sync-receiver.ts";

interface TreeSync {
  readonly log: LogId;
  readonly receiver: TreeSyncReceiver;
  progressAtMs: number;
}

/** The logs that one session receives by comparing hash trees. */
export class RunningTreeSyncs {
  readonly #syncs = new Map<string, TreeSync>();

  has(log: LogId): boolean {
    return this.#syncs.has(logKey(log));
  }

  /** Bytes of records that are not stored yet. */
  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const { receiver } of this.#syncs.values()) sizeBytes += receiver.sizeBytes;
    return sizeBytes;
  }

  /** @param base the stored records of the log */
  begin(log: LogId, head: VerifiedHead, base: HashTree, limits: TreeSyncLimits, nowMs: number): void {
    const receiver = new TreeSyncReceiver(head, base, limits);
    this.#syncs.set(logKey(log), { log, receiver, progressAtMs: nowMs });
  }

  /** Returns the running sync for this version of the log, and records that the sync made progress. */
  get(log: LogId, to: Version, nowMs: number): TreeSyncReceiver | undefined {
    const sync = this.#syncs.get(logKey(log));
    if (sync === undefined || compareVersions(sync.receiver.head.head.mark, to) !== 0) return undefined;
    sync.progressAtMs = nowMs;
    return sync.receiver;
  }

  remove(log: LogId): void {
    this.#syncs.delete(logKey(log));
  }

  /** Removes the syncs that have received nothing since this time. @returns their logs */
  removeStalled(sinceMs: number): readonly LogId[] {
    const stalled = [...this.#syncs.values()].filter(({ progressAtMs }) => progressAtMs <= sinceMs);
    for (const { log } of stalled) this.remove(log);
    return stalled.map(({ log }) => log);
  }
}
