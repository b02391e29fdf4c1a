import { isServiceName, namespaceOf } from "../model/names.ts";
import {
  beginsState,
  type Entry,
  type History,
  mayOmit,
  type ReportedEntry,
  type Subject,
  subjectKey,
  topicKey,
} from "./entry.ts";
import { LastEntries } from "./last-entries.ts";
import { SAME_CHANGE_MS } from "./merge.ts";
import { markUnwrittenMoves } from "./unwritten-moves.ts";

export interface HistoryQuery {
  /** Leaves out what was over longer ago. */
  readonly sinceSeconds?: number | undefined;
  /** A service or a namespace. Entries about whole clusters are always included. */
  readonly scope?: string | undefined;
}

/** The response of `/history`. */
export interface HistoryDocument extends History, HistoryQuery {
  readonly cluster: string;
  readonly peers: readonly string[];
  readonly nowMs: number;
  readonly entries: readonly ReportedEntry[];
  /** Why new entries are only in the daemon's memory. */
  readonly notStored?: string | undefined;
}

/** @param current the states that last now, which a large entry may not list */
export function reportHistory(
  history: History,
  { sinceSeconds = Infinity, scope }: HistoryQuery,
  current: Iterable<Subject>,
  nowMs: number,
): Pick<HistoryDocument, keyof History> {
  const sinceMs = nowMs - sinceSeconds * 1_000;
  const entries = history.entries.flatMap((entry) => narrow(entry, scope) ?? []);
  const inScope = [...current].filter(({ service }) => service !== undefined && overlaps(service, scope));
  return {
    beganMs: history.beganMs,
    entries: markUnwrittenMoves(addDurations({ ...history, entries }, inScope)).filter((entry) =>
      reaches(entry, sinceMs),
    ),
    dropped: history.dropped.filter((each) => each.untilMs >= sinceMs && overlaps(each.scope, scope)),
  };
}

/** Whether an entry, or the state that it began, is not older than a time. */
export function reaches({ lasting, atMs, endMs = atMs }: ReportedEntry, sinceMs: number): boolean {
  return lasting === true || endMs >= sinceMs;
}

/** Removes the services outside the scope. A large entry that may concern the scope keeps its count. */
function narrow(entry: Entry, scope: string | undefined): Entry | undefined {
  if (scope === undefined || entry.count === 0) return entry;
  const services = entry.services.filter((service) => overlaps(service, scope));
  const mayHaveMore = isServiceName(scope)
    ? services.length === 0 && mayOmit(entry, namespaceOf(scope))
    : mayOmit(entry, scope);
  const sinceMs = entry.sinceMs?.filter((_, at) => services.includes(entry.services[at]!));
  if (mayHaveMore) return { ...entry, services, sinceMs };
  return services.length === 0 ? undefined : { ...entry, services, sinceMs, count: services.length };
}

function overlaps(name: string, scope = "*"): boolean {
  const contains = (outer: string, inner: string): boolean => outer === "*" || inner.startsWith(`${outer}/`);
  return name === scope || contains(name, scope) || contains(scope, name);
}

function addDurations(history: History, current: readonly Subject[]): readonly ReportedEntry[] {
  const { entries } = history;
  const last = new LastEntries();
  const ends = new Map<Entry, Entry>();
  /** For an entry that continues or ends a state: when that state began, for each of its subjects. */
  const startsMs = new Map<Entry, readonly (number | undefined)[]>();
  for (const entry of entries) {
    const starts = last.before(entry).map((before, at) => {
      if (before === undefined || !beginsState(before)) return entry.sinceMs?.[at];
      const place = entry.count === 0 ? 0 : before.services.indexOf(entry.services[at]!);
      // The entries that began the state may have been dropped, or may not list the service.
      return Math.min(startsMs.get(before)?.[place] ?? before.atMs, entry.sinceMs?.[at] ?? Infinity);
    });
    startsMs.set(entry, starts);
    for (const each of last.add(entry)) if (beginsState(each)) ends.set(each, entry);
  }
  const lasting = findLasting(history, last, current);
  return entries.map((entry): ReportedEntry => {
    if (lasting.has(entry)) return { ...entry, lasting: true };
    const starts = entry.level === "ok" ? startsMs.get(entry)!.filter((each) => each !== undefined) : [];
    if (starts.length > 0) {
      const [lastedMs, longestMs] = [entry.atMs - Math.max(...starts), entry.atMs - Math.min(...starts)];
      return { ...entry, lastedMs, ...(longestMs - lastedMs > SAME_CHANGE_MS && { longestMs }) };
    }
    const end = ends.get(entry);
    return {
      ...entry,
      endMs: end?.atMs ?? entry.endMs,
      ...(end?.level === "unknown" && { endUnknown: true }),
    };
  });
}

function findLasting(
  { entries, dropped }: History,
  last: LastEntries,
  current: readonly Subject[],
): ReadonlySet<Entry> {
  // If the end of a service's state may have been dropped, only `current` can show that it lasts.
  const certain = last
    .open()
    .filter(
      ({ subject: { service }, entry }) =>
        service === undefined ||
        !dropped.some(({ scope, untilMs }) => untilMs >= entry.atMs && overlaps(service, scope)),
    );
  const open = new Map(certain.map(({ subject, entry }) => [subjectKey(subject), entry]));
  const newestFirst = Map.groupBy(entries.filter(beginsState).reverse(), topicKey);
  const unlisted = current.flatMap((subject) => {
    if (open.has(subjectKey(subject))) return [];
    const service = subject.service!;
    const mayInclude = (entry: Entry): boolean =>
      mayOmit(entry, namespaceOf(service)) || entry.services.includes(service);
    return newestFirst.get(topicKey(subject))?.find(mayInclude) ?? [];
  });
  return new Set([...open.values(), ...unlisted]);
}
