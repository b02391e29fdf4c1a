import { namespaceOf } from "../model/names.ts";
import { clip } from "../text/printable.ts";
import {
  byTime,
  type Change,
  type Entry,
  MAX_MESSAGE_LENGTH,
  MAX_NAMES,
  subjectKey,
  topicKey,
} from "./entry.ts";

/** The changes of further causes in one batch share an entry. */
const MAX_CAUSES = { total: 48, ofNamespace: 12 } as const;
/** A change joins a group only if it follows the group's last change within this time. */
const TOGETHER_MS = 5_000;
/** Counts, shares and times, which differ between the services of one outage. Digits in the names of clusters must not match. */
const DETAILS = /\d+ of \d+|\d+ %|\d{4}-[\d-]+T[\d:.]+Z/g;

interface Group {
  readonly position: number;
  readonly hasSeveralCauses: boolean;
  readonly changes: Change[];
}

/** Makes one entry of the services that have changed together for one cause. The changes of each service keep their order. */
export function groupChanges(changes: readonly Change[]): readonly Entry[] {
  const groups: Group[] = [];
  const newestByCause = new Map<string, Group>();
  const positions = new Map<string, number>();
  const causes = new Causes();
  for (const change of changes.toSorted(byTime)) {
    const cause = causes.admit(change);
    const key = `${topicKey(change)} ${change.level} ${cause ?? ""}`;
    const subject = subjectKey(change);
    let group = newestByCause.get(key);
    if (group === undefined || !canJoin(group, change, positions.get(subject))) {
      group = { position: groups.length, hasSeveralCauses: cause === undefined, changes: [] };
      groups.push(group);
      newestByCause.set(key, group);
    }
    group.changes.push(change);
    positions.set(subject, group.position);
  }
  return groups.map(toEntry);
}

/** The same text for all messages that differ only in their numbers and times. */
export function withoutDetails(message: string): string {
  return message.replace(DETAILS, "");
}

/** @param lastPosition of the group with the previous change of the same subject */
function canJoin({ position, changes }: Group, change: Change, lastPosition = -1): boolean {
  return position > lastPosition && change.atMs - changes.at(-1)!.atMs <= TOGETHER_MS;
}

class Causes {
  readonly #admitted = new Set<string>();
  readonly #counts = new Map<string, number>();

  /** @returns undefined if the batch or the namespace has too many other causes */
  admit({ message, service }: Change): string | undefined {
    const cause = withoutDetails(message);
    if (service === undefined || this.#admitted.has(cause)) return cause;
    const count = this.#counts.get(namespaceOf(service)) ?? 0;
    if (count >= MAX_CAUSES.ofNamespace || this.#admitted.size >= MAX_CAUSES.total) return undefined;
    this.#counts.set(namespaceOf(service), count + 1);
    this.#admitted.add(cause);
    return cause;
  }
}

function toEntry({ changes, hasSeveralCauses }: Group): Entry {
  const { atMs, kind, code, object, attached, level, message, service } = changes[0]!;
  const services = changes.flatMap((each) => each.service ?? []).sort();
  const namespaces = [...new Set(services.map(namespaceOf))];
  const others = hasSeveralCauses ? "; the others have various causes" : "";
  const note = changes.every((each) => each.message === message) ? "" : ` (for ${service}${others})`;
  const unwritten = changes.flatMap((each) => each.unwrittenSinceMs ?? []);
  return {
    atMs,
    kind,
    code,
    object,
    attached,
    level,
    message: clip(message, MAX_MESSAGE_LENGTH - note.length - 1) + note,
    count: services.length,
    services: services.slice(0, MAX_NAMES),
    namespace: namespaces.length === 1 ? namespaces[0] : undefined,
    unwrittenSinceMs: unwritten.length === changes.length ? Math.min(...unwritten) : undefined,
  };
}
