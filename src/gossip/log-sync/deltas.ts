import type { HeadMark } from "../../model/member.ts";
import { type LogRecord, recordBytes, sizeOf } from "../../store/hash-tree.ts";
import { deltaAfter, type LogState } from "../../store/log-state.ts";
import type { Delta, LogId } from "../../wire/frames.ts";

/** The records that a peer lacks: one complete frame if they fit, or else a list that the caller splits into chunks. */
export type Changes =
  | { readonly kind: "frame"; readonly frame: Delta; readonly sizeBytes: number }
  | { readonly kind: "records"; readonly records: readonly LogRecord[]; readonly sizeBytes: number };

const CURSORS_MAX_COUNT = 8;

/**
 * Computes what changed in a log (all records of one cluster) after a cursor (the version that a peer has). The result is cached,
 * because most peers have the same cursor. These peers share one frame object, which is encoded once.
 */
export class Deltas {
  readonly #chunkBytes: number;
  readonly #cache = new WeakMap<LogState, Map<string, Changes | undefined>>();

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
  }

  /**
   * @param cursor undefined if the peer has nothing of the log
   * @returns undefined if the changes after the cursor are not known
   */
  after(log: LogId, state: LogState, cursor: HeadMark | undefined): Changes | undefined {
    const key = cursor === undefined ? "" : `${cursor.epoch}/${cursor.nonce}/${cursor.seq}`;
    const cached = this.#cache.get(state) ?? new Map<string, Changes | undefined>();
    this.#cache.set(state, cached);
    if (cached.has(key)) return cached.get(key);
    const changes = this.#compute(log, state, cursor);
    for (const oldest of cached.keys()) if (cached.size >= CURSORS_MAX_COUNT) cached.delete(oldest);
    cached.set(key, changes);
    return changes;
  }

  #compute(log: LogId, state: LogState, cursor: HeadMark | undefined): Changes | undefined {
    const records = cursor === undefined ? liveRecords(state) : deltaAfter(state, cursor);
    if (records === undefined) return undefined;
    records.sort(byKind);
    const sizeBytes = sizeOf(records);
    if (sizeBytes > this.#chunkBytes) return { kind: "records", records, sizeBytes };
    return { kind: "frame", frame: deltaChunk(log, state, cursor, records, 0, true), sizeBytes };
  }
}

export function deltaChunk(
  log: LogId,
  { head }: LogState,
  from: HeadMark | undefined,
  records: readonly LogRecord[],
  chunk: number,
  isLast: boolean,
): Delta {
  const { epoch, seq } = head.head.mark;
  return {
    kind: "delta",
    log,
    ...(from && { from: { epoch: from.epoch, seq: from.seq, nonce: from.nonce } }),
    to: { epoch, seq },
    chunk,
    records,
    dropped: [],
    repair: false,
    completedBuckets: [],
    ...(isLast && { head: head.signed }),
  };
}

/** Returns the exclusive end index of the chunk that begins at `start`. Its last record may make it exceed `chunkBytes`. */
export function endOfChunk(records: readonly LogRecord[], start: number, chunkBytes: number): number {
  let end = start;
  for (let left = chunkBytes; end < records.length && left > 0; end += 1) left -= recordBytes(records[end]!);
  return end;
}

function liveRecords({ tree }: LogState): LogRecord[] {
  return [...tree.records()].filter(({ payload }) => payload !== undefined);
}

/** The member record first, then services, then endpoints. */
function byKind(a: LogRecord, b: LogRecord): number {
  return a.key.charCodeAt(0) - b.key.charCodeAt(0) || (a.keyHash < b.keyHash ? -1 : 1);
}
