import { type LogRecord, sizeOf } from "../../store/hash-tree.ts";
import { type LogState, prefixOf } from "../../store/log-state.ts";
import type { BinaryText } from "../../wire/binary.ts";
import {
  type BucketHashes,
  type Delta,
  type LogId,
  PREFIX_BYTES,
  ROOT_INDEX,
  type Want,
  type WantedBucket,
} from "../../wire/frames.ts";
import { deltaChunk, endOfChunk } from "./deltas.ts";

/** The difference between a bucket (the records in one leaf of the hash tree) and the peer's copy of that bucket. */
interface BucketDiff {
  readonly bucket: number;
  readonly records: readonly LogRecord[];
  /** First 8 bytes of the hashes of keys that only the peer has. */
  readonly dropped: readonly BinaryText[];
}

/**
 * Sends a log (all records of one cluster) to a peer that cannot be updated with only the latest changes (a delta). The two sides
 * compare hash trees: this class sends the hashes below the root, then the nodes and buckets that the peer requests. It sends one
 * fixed state of the log. Later changes follow as a delta.
 */
export class TreeSyncSender {
  readonly state: LogState;
  readonly #log: LogId;
  readonly #chunkBytes: number;
  readonly #hashes: BucketHashes[];
  readonly #diffs: BucketDiff[] = [];
  #diffBytes = 0;
  #chunk = 0;
  /** Inner nodes and buckets that the peer has requested. Each of them is sent only once. */
  readonly #requestedInner = new Set<number>();
  readonly #requestedBuckets = new Set<number>();

  constructor(log: LogId, state: LogState, chunkBytes: number) {
    this.state = state;
    this.#log = log;
    this.#chunkBytes = chunkBytes;
    this.#hashes = [{ ...this.#hashesOf([ROOT_INDEX]), head: state.head.signed }];
  }

  /** Bytes of records to send; 0 while hashes are waiting, because they are sent first. */
  get pendingBytes(): number {
    return this.#hashes.length > 0 ? 0 : this.#diffBytes;
  }

  /** Queues the children of inner nodes and the records of buckets that the peer requests. */
  want({ inner, buckets }: Want): void {
    const newInner = inner.filter((index) => addNew(this.#requestedInner, index));
    if (newInner.length > 0) this.#hashes.push(this.#hashesOf(newInner));
    for (const wanted of buckets) {
      if (!addNew(this.#requestedBuckets, wanted.bucket)) continue;
      const diff = diffOf(this.state, wanted);
      this.#diffs.push(diff);
      this.#diffBytes += bytesOf(diff) + 1; // Add 1, because a bucket without differences also needs a frame.
    }
  }

  /** @returns undefined if the peer must request more first */
  next(): BucketHashes | Delta | undefined {
    return this.#hashes.shift() ?? (this.#diffs.length > 0 ? this.#nextChunk() : undefined);
  }

  #hashesOf(indexes: readonly number[]): BucketHashes {
    const { head, tree } = this.state;
    const { epoch, seq } = head.head.mark;
    const nodes = indexes.map((index) => ({ index, children: tree.childHashes(index) }));
    return { kind: "bucketHashes", log: this.#log, version: { epoch, seq }, nodes };
  }

  /** Builds the next chunk. Several small buckets share a chunk, and a large bucket is split. */
  #nextChunk(): Delta {
    const records: LogRecord[] = [];
    const dropped: BinaryText[] = [];
    const completedBuckets: number[] = [];
    let leftBytes = this.#chunkBytes;
    while (leftBytes > 0 && this.#diffs.length > 0) {
      const [part, rest] = split(this.#diffs.shift()!, leftBytes);
      records.push(...part.records);
      dropped.push(...part.dropped);
      leftBytes -= bytesOf(part);
      this.#diffBytes -= bytesOf(part);
      if (bytesOf(rest) > 0) {
        this.#diffs.unshift(rest);
      } else {
        completedBuckets.push(part.bucket);
        this.#diffBytes -= 1;
      }
    }
    const delta = deltaChunk(this.#log, this.state, undefined, records, this.#chunk, false);
    this.#chunk += 1;
    return { ...delta, dropped, repair: true, completedBuckets };
  }
}

function bytesOf({ records, dropped }: BucketDiff): number {
  return sizeOf(records) + PREFIX_BYTES * dropped.length;
}

/** @returns the part of a bucket that fits into the chunk, and the rest */
function split(
  { bucket, records, dropped }: BucketDiff,
  chunkBytes: number,
): readonly [BucketDiff, BucketDiff] {
  const end = endOfChunk(records, 0, chunkBytes);
  const part = records.slice(0, end);
  const droppedEnd = Math.ceil(Math.max(chunkBytes - sizeOf(part), 0) / PREFIX_BYTES);
  return [
    { bucket, records: part, dropped: dropped.slice(0, droppedEnd) },
    { bucket, records: records.slice(end), dropped: dropped.slice(droppedEnd) },
  ];
}

function addNew(set: Set<number>, index: number): boolean {
  const isNew = !set.has(index);
  set.add(index);
  return isNew;
}

/** @param held for each record of the peer: the first 8 bytes of its key hash, then those of its content hash */
function diffOf({ tree }: LogState, { bucket, held }: WantedBucket): BucketDiff {
  const live = tree.bucket(bucket).filter(({ payload }) => payload !== undefined);
  const peer = new Map<string, string>();
  for (let at = 0; at < (held?.length ?? 0); at += 2 * PREFIX_BYTES) {
    peer.set(held!.slice(at, at + PREFIX_BYTES), held!.slice(at + PREFIX_BYTES, at + 2 * PREFIX_BYTES));
  }
  const records = live.filter(
    ({ keyHash, contentHash }) => peer.get(prefixOf(keyHash)) !== prefixOf(contentHash),
  );
  for (const { keyHash } of live) peer.delete(prefixOf(keyHash));
  return { bucket, records, dropped: [...peer.keys()] as BinaryText[] };
}
