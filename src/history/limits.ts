import { type Dropped, type Entry, type History, MAX_AGE_MS, topicKey } from "./entry.ts";
import { LastEntries } from "./last-entries.ts";

/** With the other fields, this stays below the 256 KiB that the annotations of an object may take. */
export const MAX_BYTES = 192 * 1_024;
/** In a full history, a namespace with more than this loses its entries first. */
const NAMESPACE_BYTES = MAX_BYTES / 10;
/** In that namespace, a service with more than this loses its entries first. */
const SERVICE_BYTES = NAMESPACE_BYTES / 4;
/** Maximum entries about one subject, such as the moves of a service. It keeps the writes for a flapping service small. */
const MAX_OF_SUBJECT = 60;
export const MAX_DROPPED = 20;

interface Item {
  readonly entry: Entry;
  readonly bytes: number;
  /** The state that it began has not ended. */
  readonly isLasting: boolean;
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
    .map((entry) => toItem(entry, lasting.has(entry)));
  const kept = new Set(items);
  for (const same of Map.groupBy(items, ({ entry, source }) => `${source} ${topicKey(entry)}`).values())
    for (const item of same.slice(0, -MAX_OF_SUBJECT)) if (!item.isLasting) kept.delete(item);
  evictUntilFitting(kept);
  const dropped = [...history.dropped, ...items.filter((item) => !kept.has(item)).map(toDropped)];
  return {
    beganMs: history.beganMs,
    entries: Array.from(kept, ({ entry }) => entry),
    dropped: foldDropped(dropped.filter(({ untilMs }) => untilMs >= oldestMs)),
  };
}

function toItem(entry: Entry, isLasting: boolean): Item {
  return {
    entry,
    isLasting,
    bytes: Buffer.byteLength(JSON.stringify(entry)) + 1,
    namespace: entry.count === 0 ? "" : (entry.namespace ?? "*"),
    source: entry.count === 0 ? topicKey(entry) : `${entry.services[0]} ${entry.count === 1}`,
  };
}

/** All items, those of a namespace, or those of one source in a namespace. */
interface Group {
  /** The next one to evict is last. It can contain items that are evicted already. */
  readonly stack: Item[];
  bytes: number;
}

/** Evicts from the largest source of the largest namespace: the oldest entry first, and lasting states last. */
function evictUntilFitting(kept: Set<Item>): void {
  const stack = [...kept].sort((a, b) => Number(a.isLasting) - Number(b.isLasting)).reverse();
  const all: Group = { stack, bytes: sumBytes(stack) };
  if (all.bytes <= MAX_BYTES) return;
  const namespaces = findLargeGroups(all, "namespace", NAMESPACE_BYTES);
  const sources = new Map(
    namespaces.entries().map(([name, group]) => [name, findLargeGroups(group, "source", SERVICE_BYTES)]),
  );
  while (all.bytes > MAX_BYTES) {
    const namespace = findLargest(namespaces, NAMESPACE_BYTES);
    const source = namespace && findLargest(sources.get(namespace.stack[0]!.namespace)!, SERVICE_BYTES);
    const item = (source ?? namespace ?? all).stack.pop()!;
    if (!kept.delete(item)) continue;
    for (const group of [all, namespaces.get(item.namespace), sources.get(item.namespace)?.get(item.source)])
      if (group !== undefined) group.bytes -= item.bytes;
  }
}

function findLargeGroups(
  parent: Group,
  by: "namespace" | "source",
  minBytes: number,
): ReadonlyMap<string, Group> {
  return new Map(
    Map.groupBy(parent.stack, (item) => item[by])
      .entries()
      .map(([name, stack]): [string, Group] => [name, { stack, bytes: sumBytes(stack) }])
      .filter(([, { bytes }]) => bytes > minBytes),
  );
}

function findLargest(groups: ReadonlyMap<string, Group>, minBytes: number): Group | undefined {
  let largest: Group | undefined;
  for (const group of groups.values()) if (group.bytes > (largest?.bytes ?? minBytes)) largest = group;
  return largest;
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
