import type { HeadMark } from "../model/member.ts";
import { compareVersions, type Version } from "../model/record.ts";
import type { BinaryText } from "../wire/binary.ts";
import { type Held, type LogId, PREFIX_BYTES } from "../wire/frames.ts";
import type { Head, VerifiedHead } from "../wire/heads.ts";
import { HashTree, type LogRecord } from "./hash-tree.ts";

/**
 * An accepted log: all records of one cluster (the origin), and their signed summary (the head). Immutable. proto/README.md,
 * "Terms", defines epoch, seq, beacon, cursor and delta.
 */
export interface LogState {
  readonly head: VerifiedHead;
  readonly tree: HashTree;
  /** The oldest version from which a delta can be computed. */
  readonly floor: Version;
}

export interface LogQuota {
  readonly records: number;
  readonly sizeBytes: number;
  /**
   * Maximum number of tombstones (markers of deleted records). Above it, all are removed. Peers with an older state of the log then
   * cannot receive a delta, and must compare hash trees.
   */
  readonly tombstones: number;
  /** Limit for one bucket of the tree. An attacker could choose keys that all belong to one bucket, to make changes slow. */
  readonly bucketRecords: number;
  /** The size for which there is memory now. Absent: memory is no limit. */
  readonly memoryBytes?: number;
}

export type Merge =
  | { readonly kind: "applied"; readonly state: LogState }
  /** The delta cannot be applied, because the stored state lacks the version at which it starts. */
  | { readonly kind: "gap" }
  | { readonly kind: "rootMismatch" }
  | { readonly kind: "overQuota"; readonly message: string }
  | { readonly kind: "memoryFull" };

export function compareMarks(a: HeadMark, b: HeadMark): number {
  const order = compareVersions(a, b);
  if (order !== 0 || a.beacon === b.beacon) return order;
  return a.beacon < b.beacon ? -1 : 1;
}

/**
 * Replaces the head of a log whose records are unchanged.
 *
 * If versions between the two heads were skipped, `floor` rises to the new head. A record may have changed and changed back in
 * those versions, and a delta would miss that change.
 */
export function adoptHead(state: LogState, head: VerifiedHead): LogState {
  const { mark, continues } = head.head;
  const known = state.head.head.mark;
  const isSamePoint = continues?.nonce === known.nonce && compareVersions(continues, known) === 0;
  const isNext = isSamePoint && mark.seq === continues.seq;
  const hasGap = compareVersions(mark, known) !== 0 && !isNext;
  return { head, tree: state.tree, floor: hasGap ? mark : state.floor };
}

/**
 * Applies the changes between `from` and the head.
 * @param from absent: `records` is the complete log, and `state` is ignored
 * @param records changes and tombstones, with the version of the head
 */
export function mergeDelta(
  state: LogState | undefined,
  from: (Version & { readonly nonce: string }) | undefined,
  records: readonly LogRecord[],
  head: VerifiedHead,
  quota: LogQuota,
): Merge {
  if (from === undefined) return verifyTree(HashTree.empty.with(records), head, head.head.mark, quota);
  if (state === undefined || !isBetween(state, from, head.head)) return { kind: "gap" };
  return verifyTree(state.tree.with(records), head, state.floor, quota);
}

export function mergeTree(tree: HashTree, head: VerifiedHead, quota: LogQuota): Merge {
  return verifyTree(tree, head, head.head.mark, quota);
}

export function deltaAfter(state: LogState, cursor: HeadMark): LogRecord[] | undefined {
  return isServable(state, cursor) ? state.tree.changedAfter(cursor) : undefined;
}

const heldHeads = new WeakMap<VerifiedHead, Held>();

/** Returns the summary that informs peers which version of a log is stored here. It is cached, because many peers receive it. */
export function heldOf(log: LogId, { head }: LogState): Held {
  const known = heldHeads.get(head);
  if (known !== undefined) return known;
  const { mark, root } = head.head;
  const held = { log, mark, rootPrefix: prefixOf(root) };
  heldHeads.set(head, held);
  return held;
}

/** The first 8 bytes of a hash are enough to find differences. The full root hash is checked afterwards. */
export function prefixOf(digest: BinaryText): BinaryText {
  return digest.slice(0, PREFIX_BYTES) as BinaryText;
}

function verifyTree(tree: HashTree, head: VerifiedHead, floor: Version, quota: LogQuota): Merge {
  // Check the hash before the quota: the origin must not be blamed for records that it did not sign.
  if (tree.live !== head.head.count || tree.root() !== head.head.root) return { kind: "rootMismatch" };
  const state = applyTombstoneLimit({ head, tree, floor }, quota);
  const { live, sizeBytes, widest } = state.tree;
  if (live > quota.records || sizeBytes > quota.sizeBytes) {
    const message = `${live} records of ${sizeBytes} bytes: at most ${quota.records} of ${quota.sizeBytes}`;
    return { kind: "overQuota", message };
  }
  if (widest > quota.bucketRecords)
    return { kind: "overQuota", message: `${widest} records in one bucket: at most ${quota.bucketRecords}` };
  return sizeBytes > maxBytesOf(quota) ? { kind: "memoryFull" } : { kind: "applied", state };
}

function maxBytesOf({ sizeBytes, memoryBytes = sizeBytes }: LogQuota): number {
  return Math.min(sizeBytes, memoryBytes);
}

/** Removes the tombstones that the origin has removed, or all of them if the log exceeds a limit with them. */
function applyTombstoneLimit(state: LogState, quota: LogQuota): LogState {
  const { mark, gcFloor } = state.head.head;
  const { tombstones, widest, sizeBytes } = state.tree;
  const isFull =
    tombstones > quota.tombstones || widest > quota.bucketRecords || sizeBytes > maxBytesOf(quota);
  const upTo = isFull ? mark : gcFloor;
  return upTo === undefined ? state : forgetTombstones(state, upTo);
}

export function forgetTombstones(state: LogState, upTo: Version): LogState {
  const tree = state.tree.withoutTombstones(upTo);
  if (tree === state.tree) return state;
  return { ...state, tree, floor: compareVersions(upTo, state.floor) > 0 ? upTo : state.floor };
}

/**
 * Whether the delta from `from` to `to` can be applied to the state. The state must be at `from` or later.
 *
 * If the state is later than `from` and in an earlier epoch than `to`, then `to` must continue the state's epoch. Otherwise two
 * replicas were leaders at the same time, and the state may have changes that `to` lacks.
 */
function isBetween(state: LogState, from: Version & { readonly nonce: string }, to: Head): boolean {
  if (!isAtLeast(state, from)) return false;
  const { mark } = state.head.head;
  if (mark.epoch === to.mark.epoch || compareVersions(mark, from) === 0) return true;
  const { continues } = to;
  return continues?.nonce === mark.nonce && compareVersions(mark, continues) <= 0;
}

function isAtLeast(state: LogState, from: Version & { readonly nonce: string }): boolean {
  const { mark } = state.head.head;
  if (mark.epoch === from.epoch && mark.nonce !== from.nonce) return false;
  return compareVersions(mark, from) >= 0;
}

/**
 * Whether a peer at the cursor can receive a delta. The cursor must not be before the floor. It must be in the epoch of the
 * head, or in the part of the previous epoch that the head continues.
 */
function isServable({ head, floor }: LogState, cursor: HeadMark): boolean {
  if (compareVersions(cursor, floor) < 0) return false;
  const { mark, continues } = head.head;
  if (cursor.epoch === mark.epoch) return cursor.nonce === mark.nonce && cursor.seq <= mark.seq;
  if (continues === undefined || cursor.nonce !== continues.nonce) return false;
  return cursor.epoch === continues.epoch && cursor.seq <= continues.seq;
}
