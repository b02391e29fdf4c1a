import { hashText } from "../selection/hash.ts";

/**
 * Same limit as in Kubernetes' EndpointSlice controller. Slices are small, because every node reads the whole slice after
 * each change.
 */
export const MAX_ENDPOINTS_PER_SLICE = 100;
/**
 * Two chunks (the contents of two slices) are joined if together they have at most this many items. The number is far below the
 * maximum, so that chunks are not split and joined repeatedly.
 */
const JOIN_AT_MOST = 50;
/** Chunks are the leaves of a binary tree over the hashes of the items. This maximum depth allows 4096 leaves. */
const MAX_DEPTH = 12;
/** A full leaf at the maximum depth cannot be split. Its additional chunks are numbered from here on. */
const FIRST_OVERFLOW = 2 ** (MAX_DEPTH + 1);
/** All numbers of chunks are below this one. */
export const MAX_CHUNK_NUMBER = 10_000;

export interface Chunk<T> {
  readonly number: number;
  readonly items: readonly T[];
}

interface HashedItem<T> {
  readonly item: T;
  readonly hash: number;
}

/**
 * Cuts a list into chunks of at most {@link MAX_ENDPOINTS_PER_SLICE} items. The hash of an item decides its chunk, so adding or removing
 * an item changes only one chunk. A full chunk keeps its number and about half of its items, and a new chunk gets the others.
 * @param items at most 10,000
 * @param existing numbers of the existing chunks
 * @returns sorted by number
 */
export function cutIntoChunks<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  existing: Iterable<number>,
): readonly Chunk<T>[] {
  const numbers = new Set(existing);
  const split = findSplitNodes(numbers);
  const chunks: Chunk<T>[] = [];
  let nextOverflow = FIRST_OVERFLOW;
  const cut = (node: number, depth: number, part: readonly HashedItem<T>[]): void => {
    if (part.length === 0) return;
    if (depth < MAX_DEPTH && (part.length > MAX_ENDPOINTS_PER_SLICE || split.has(node))) {
      const isRight = ({ hash }: HashedItem<T>) => ((hash >>> (31 - depth)) & 1) === 1;
      const right = part.filter(isRight);
      // Do not join a chunk with an empty chunk: that would only rename it.
      const isJoined = part.length <= JOIN_AT_MOST && right.length > 0 && right.length < part.length;
      if (!isJoined) {
        const left = part.filter((each) => !isRight(each));
        cut(node * 2, depth + 1, left);
        cut(node * 2 + 1, depth + 1, right);
        return;
      }
    }
    for (let from = 0; from < part.length; from += MAX_ENDPOINTS_PER_SLICE) {
      const number = from === 0 ? numberOf(node, numbers) : nextOverflow++;
      chunks.push({
        number,
        items: part.slice(from, from + MAX_ENDPOINTS_PER_SLICE).map(({ item }) => item),
      });
    }
  };
  const hashed = items.map((item) => ({ item, hash: hashText(keyOf(item)) }));
  cut(1, 0, hashed);
  return chunks.sort((a, b) => a.number - b.number);
}

/**
 * Returns the number of the chunk at a node. Walks up the tree while the node is a left child, and returns that node minus 1.
 * After a split, the left half therefore keeps the number of the whole chunk. The walks of two chunks share no node, so numbers
 * are unique.
 *
 * The walk stops early if it reaches the number of an existing slice. This keeps the numbers that older releases assigned.
 */
function numberOf(node: number, existing: ReadonlySet<number>): number {
  let first = node;
  while (!existing.has(first - 1) && first % 2 === 0) first /= 2;
  return first - 1;
}

/** Finds the nodes that have chunks below them. Nodes of the binary tree are numbered from 1, as in a heap. */
function findSplitNodes(existing: Iterable<number>): ReadonlySet<number> {
  const split = new Set<number>();
  for (const number of existing) {
    if (!Number.isSafeInteger(number) || number < 0 || number >= FIRST_OVERFLOW - 1) continue;
    for (let node = (number + 1) >>> 1; node > 0 && !split.has(node); node >>>= 1) split.add(node);
  }
  return split;
}
