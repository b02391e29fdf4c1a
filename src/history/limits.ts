import { type Dropped, type Entry, type History, MAX_AGE_MS, topicKey } from "./entry.ts";
import { LastEntries } from "./last-entries.ts";

/** With the other fields, this stays below the 256 KiB that the annotations of an object may take. */
export const MAX_BYTES = 192 * 1_024;
/** In a full history, a namespace with more than this loses its entries first. */
const NAMESPACE_BYTES = MAX_BYTES / 10;
/** In that namespace, a service with more than this loses its entries first. */
const SERVICE_BYTES = NAMESPACE_BYTES / 4;
/** This limit always applies, so that the writes for a flapping service stay small. */
const MAX_OF_SERVICE = 60;
export const MAX_DROPPED = 20;

interface Item {
  readonly entry: Entry;
  readonly bytes: number;
  /** Entries about clusters, and entries about several namespaces, each count as one namespace. */
  readonly namespace: string;
  /** Its first service, or else its topic. */
  readonly source: string;
}

/** Removes the entries that are too old or do not fit, and records the second kind in `dropped`. */
export function applyLimits(history: History, nowMs: number): History {
  const lasting = new Set(new LastEntries(history.entries).open().map(({ entry }) => entry));
  const oldestMs = nowMs - MAX_AGE_MS;
  const items = history.entries
    .filter((entry) => (entry.endMs ?? entry.atMs) >= oldestMs || lasting.has(entry))
    .map(toItem);
  const kept = new Set(items);
  for (const same of Map.groupBy(items, ({ source }) => source).values())
    for (const item of same.slice(0, -MAX_OF_SERVICE)) kept.delete(item);
  for (let bytes = sumBytes([...kept]); bytes > MAX_BYTES; ) {
    const candidates = findCandidates([...kept]);
    const oldest = candidates.find(({ entry }) => !lasting.has(entry)) ?? candidates[0]!;
    kept.delete(oldest);
    bytes -= oldest.bytes;
  }
  const dropped = [...history.dropped, ...items.filter((item) => !kept.has(item)).map(toDropped)];
  return {
    beganMs: history.beganMs,
    entries: Array.from(kept, ({ entry }) => entry),
    dropped: foldDropped(dropped.filter(({ untilMs }) => untilMs >= oldestMs)),
  };
}

function toItem(entry: Entry): Item {
  return {
    entry,
    bytes: Buffer.byteLength(JSON.stringify(entry)) + 1,
    namespace: entry.count === 0 ? "" : (entry.namespace ?? "*"),
    source: entry.count === 0 ? topicKey(entry) : `${entry.services[0]} ${entry.count === 1}`,
  };
}

function findCandidates(items: readonly Item[]): readonly Item[] {
  const ofNamespace = findLargest(items, "namespace", NAMESPACE_BYTES);
  if (ofNamespace === undefined) return items;
  return findLargest(ofNamespace, "source", SERVICE_BYTES) ?? ofNamespace;
}

function findLargest(
  items: readonly Item[],
  by: "namespace" | "source",
  minBytes: number,
): readonly Item[] | undefined {
  const groups = Array.from(Map.groupBy(items, (item) => item[by]).values(), (group) => ({
    group,
    bytes: sumBytes(group),
  }));
  return groups.filter(({ bytes }) => bytes > minBytes).sort((a, b) => b.bytes - a.bytes)[0]?.group;
}

function sumBytes(items: readonly Item[]): number {
  return items.reduce((sum, { bytes }) => sum + bytes, 0);
}

function toDropped({ entry: { count, services, namespace, atMs } }: Item): Dropped {
  return { scope: (count === 1 ? services[0] : namespace) ?? "*", untilMs: atMs };
}

/** Keeps the newest time of each scope. The scope `*` replaces those that exceed the limit. */
function foldDropped(all: readonly Dropped[]): readonly Dropped[] {
  const times = new Map<string, number>();
  for (const { scope, untilMs } of all.toSorted((a, b) => b.untilMs - a.untilMs))
    times.getOrInsert(times.has(scope) || times.size < MAX_DROPPED - 1 ? scope : "*", untilMs);
  return Array.from(times, ([scope, untilMs]) => ({ scope, untilMs }));
}
