import type { Version } from "../../model/record.ts";
import {
  bucketOf,
  byKeyHash,
  type HashTree,
  hashBranch,
  hashBucket,
  type LogRecord,
  logRecord,
  recordBytes,
  sizeOf,
} from "../../store/hash-tree.ts";
import { prefixOf } from "../../store/log-state.ts";
import type { BinaryText } from "../../wire/binary.ts";
import {
  type Delta,
  FANOUT,
  type NackReason,
  ROOT_INDEX,
  type TreeNode,
  WANT_LISTS_MAX_BYTES,
  type Want,
  type WantedBucket,
} from "../../wire/frames.ts";
import type { VerifiedHead } from "../../wire/heads.ts";

export type TreeSyncStep =
  | { readonly kind: "waiting"; readonly want?: Pick<Want, "inner" | "buckets"> }
  | { readonly kind: "complete"; readonly tree: HashTree }
  | { readonly kind: "failed"; readonly reason: NackReason; readonly message: string };

export interface TreeSyncLimits {
  /** Maximum size of records that are not verified yet, because their bucket is incomplete. */
  readonly stagingBytes: number;
  /** Maximum size of verified records. */
  readonly quotaBytes: number;
}

interface StagedBucket {
  readonly records: LogRecord[];
  readonly dropped: Set<BinaryText>;
}

const EMPTY_BUCKET = hashBucket([]);
const EMPTY_INNER = hashBranch(Array.from({ length: FANOUT }, () => EMPTY_BUCKET));
const WAITING: TreeSyncStep = { kind: "waiting" };

/**
 * Receives a log by comparing hash trees, in three steps: the 16 hashes below the root, the hashes below the inner nodes that
 * differ, and the records of the buckets that differ. Each step is verified against the previous one, and the first against the
 * signed root hash in `head`. Forged records therefore never use more memory than `stagingBytes`.
 */
export class TreeSyncReceiver {
  readonly head: VerifiedHead;
  readonly #base: HashTree;
  readonly #limits: TreeSyncLimits;
  readonly #version: Version;
  /** Hashes of the inner nodes whose children were requested. */
  readonly #innerHashes = new Map<number, BinaryText>();
  /** Hashes of the buckets whose records were requested. */
  readonly #bucketHashes = new Map<number, BinaryText>();
  readonly #differingBuckets: number[] = [];
  /** Buckets that were requested without a list of the stored records. The peer sends all records of these buckets. */
  readonly #requestedWhole = new Set<number>();
  readonly #staged = new Map<number, StagedBucket>();
  readonly #verified = new Map<number, readonly LogRecord[]>();
  #stagedBytes = 0;
  #verifiedBytes = 0;
  #hasRequestedBuckets = false;
  #nextChunk = 0;

  /** @param base the stored records of the log */
  constructor(head: VerifiedHead, base: HashTree, limits: TreeSyncLimits) {
    this.head = head;
    this.#base = base;
    this.#limits = limits;
    const { epoch, seq } = head.head.mark;
    this.#version = { epoch, seq };
  }

  get sizeBytes(): number {
    return this.#stagedBytes + this.#verifiedBytes;
  }

  receiveRoot(nodes: readonly TreeNode[]): TreeSyncStep {
    const node = nodes.find(({ index }) => index === ROOT_INDEX);
    if (node === undefined || hashBranch(node.children) !== this.head.head.root) {
      return failed("rootMismatch", "The hashes below the root do not match it");
    }
    const own = this.#base.childHashes(ROOT_INDEX);
    for (const [index, hash] of node.children.entries()) if (hash !== own[index]) this.#addInner(index, hash);
    if (this.#innerHashes.size === 0) return this.#requestBuckets();
    return { kind: "waiting", want: { inner: [...this.#innerHashes.keys()], buckets: [] } };
  }

  receiveInner(nodes: readonly TreeNode[]): TreeSyncStep {
    for (const { index, children } of nodes) {
      const hash = this.#innerHashes.get(index);
      if (hash === undefined) continue;
      if (hashBranch(children) !== hash)
        return failed("rootMismatch", `The hashes below inner node ${index} do not match it`);
      this.#innerHashes.delete(index);
      const own = this.#base.childHashes(index);
      for (const [child, childHash] of children.entries()) {
        if (childHash !== own[child]) this.#addBucket(index * FANOUT + child, childHash);
      }
    }
    return this.#innerHashes.size > 0 ? WAITING : this.#requestBuckets();
  }

  /**
   * Receives records of buckets. A chunk out of order belongs to an earlier sync of the log and is ignored: hashes and records
   * may arrive on different connections, so old records may arrive after the hashes of a new sync.
   */
  receiveRecords({ chunk, records, dropped, completedBuckets }: Delta): TreeSyncStep {
    if (!this.#hasRequestedBuckets || (chunk !== 0 && chunk !== this.#nextChunk)) return WAITING;
    if (chunk === 0) {
      this.#staged.clear();
      this.#stagedBytes = 0;
    }
    this.#nextChunk = chunk + 1;
    for (const record of records) {
      const problem = this.#stage(logRecord(record, this.#version));
      if (problem !== undefined) return problem;
    }
    for (const prefix of dropped) {
      const problem = this.#stageDropped(bucketOf(prefix), prefix);
      if (problem !== undefined) return problem;
    }
    for (const bucket of completedBuckets) {
      const problem = this.#verify(bucket);
      if (problem !== undefined) return problem;
    }
    return this.#bucketHashes.size > 0 ? WAITING : this.#complete();
  }

  #addInner(index: number, hash: BinaryText): void {
    if (hash !== EMPTY_INNER) {
      this.#innerHashes.set(index, hash);
      return;
    }
    for (let child = 0; child < FANOUT; child += 1) this.#verified.set(index * FANOUT + child, []);
  }

  #addBucket(bucket: number, hash: BinaryText): void {
    if (hash === EMPTY_BUCKET) {
      this.#verified.set(bucket, []);
      return;
    }
    this.#bucketHashes.set(bucket, hash);
    this.#differingBuckets.push(bucket);
  }

  /**
   * Requests the records of the buckets that differ. The request lists the records that are already stored here, so that the peer
   * sends only the differences. If a bucket's list does not fit into the frame, the whole bucket is requested.
   */
  #requestBuckets(): TreeSyncStep {
    this.#hasRequestedBuckets = true;
    if (this.#bucketHashes.size === 0) return this.#complete();
    let leftBytes = WANT_LISTS_MAX_BYTES;
    const buckets = this.#differingBuckets.map((bucket): WantedBucket => {
      const held = listOf(this.#live(bucket));
      leftBytes -= held.length;
      return held.length === 0 || leftBytes < 0 ? { bucket } : { bucket, held };
    });
    for (const { bucket, held } of buckets) if (held === undefined) this.#requestedWhole.add(bucket);
    return { kind: "waiting", want: { inner: [], buckets } };
  }

  #stage(record: LogRecord): TreeSyncStep | undefined {
    const bucket = bucketOf(record.keyHash);
    if (this.#verified.has(bucket)) return undefined;
    if (!this.#bucketHashes.has(bucket) || record.payload === undefined) {
      return failed("rootMismatch", `A record of bucket ${bucket} was not requested`);
    }
    this.#stagedOf(bucket).records.push(record);
    this.#stagedBytes += recordBytes(record);
    if (this.#stagedBytes <= this.#limits.stagingBytes) return undefined;
    return failed("stagingFull", `More than ${this.#limits.stagingBytes} bytes of unverified records`);
  }

  #stageDropped(bucket: number, prefix: BinaryText): TreeSyncStep | undefined {
    if (this.#verified.has(bucket)) return undefined;
    const { dropped } = this.#stagedOf(bucket);
    dropped.add(prefix);
    if (this.#bucketHashes.has(bucket) && dropped.size <= this.#live(bucket).length) return undefined;
    return failed("rootMismatch", `More records of bucket ${bucket} are dropped than are stored`);
  }

  #verify(bucket: number): TreeSyncStep | undefined {
    if (this.#verified.has(bucket)) return undefined;
    const hash = this.#bucketHashes.get(bucket);
    if (hash === undefined) return failed("rootMismatch", `Bucket ${bucket} was not requested`);
    const { records, dropped } = this.#stagedOf(bucket);
    const received = new Map(records.map((record) => [record.keyHash, record]));
    const isWhole = this.#requestedWhole.has(bucket);
    const kept = this.#live(bucket).filter(({ keyHash, contentHash }) => {
      const sent = received.get(keyHash);
      return sent === undefined
        ? !isWhole && !dropped.has(prefixOf(keyHash))
        : sent.contentHash === contentHash;
    });
    // A whole bucket repeats unchanged records. The stored ones stay in use, so that only changes need more memory.
    for (const { keyHash } of kept) received.delete(keyHash);
    const merged = [...kept, ...received.values()].sort(byKeyHash);
    if (hashBucket(merged) !== hash)
      return failed("rootMismatch", `The records of bucket ${bucket} do not match its hash`);
    this.#stagedBytes -= sizeOf(records);
    this.#verifiedBytes += sizeOf([...received.values()]);
    this.#bucketHashes.delete(bucket);
    this.#staged.delete(bucket);
    this.#verified.set(bucket, merged);
    if (this.#verifiedBytes <= this.#limits.quotaBytes) return undefined;
    return failed("overQuota", `The log has more than ${this.#limits.quotaBytes} bytes`);
  }

  #complete(): TreeSyncStep {
    return { kind: "complete", tree: this.#base.withBuckets(this.#verified) };
  }

  #live(bucket: number): readonly LogRecord[] {
    return this.#base.bucket(bucket).filter(({ payload }) => payload !== undefined);
  }

  #stagedOf(bucket: number): StagedBucket {
    const staged = this.#staged.get(bucket) ?? { records: [], dropped: new Set<BinaryText>() };
    this.#staged.set(bucket, staged);
    return staged;
  }
}

/** Encodes a list of records. Each entry is the first 8 bytes of the key hash, then the first 8 bytes of the content hash. */
function listOf(records: readonly LogRecord[]): BinaryText {
  return records
    .map(({ keyHash, contentHash }) => prefixOf(keyHash) + prefixOf(contentHash))
    .join("") as BinaryText;
}

function failed(reason: NackReason, message: string): TreeSyncStep {
  return { kind: "failed", reason, message };
}
