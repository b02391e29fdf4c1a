import { namespaceOf, type ServiceName } from "../model/names.ts";
import { beginsState, type Entry, mayOmit, type Subject, topicKey } from "./entry.ts";

/** Follows a history from its oldest entry on, and knows the last entry about each subject. */
export class LastEntries {
  readonly #byTopic = new Map<string, Map<ServiceName | undefined, Entry>>();
  /** The last entry of each topic that omits some of its services. */
  readonly #large = new Map<string, Entry>();

  constructor(entries: readonly Entry[] = []) {
    for (const entry of entries) this.add(entry);
  }

  /** @returns the entries that it replaces for at least one subject */
  add(entry: Entry): ReadonlySet<Entry> {
    const last = this.#byTopic.getOrInsertComputed(topicKey(entry), () => new Map());
    const replaced = new Set(this.before(entry).filter((each) => each !== undefined));
    // The state of a service is no longer known if it may be among those that a large entry omits.
    for (const [service, old] of entry.count > entry.services.length ? last : []) {
      if (!service || !mayOmit(entry, namespaceOf(service)) || beginsState(old) === beginsState(entry))
        continue;
      last.delete(service);
      replaced.add(old);
    }
    if (entry.count > entry.services.length) this.#large.set(topicKey(entry), entry);
    for (const service of servicesOf(entry)) last.set(service, entry);
    return replaced;
  }

  /** The last entry about each subject of an entry that has not been added yet. */
  before(entry: Entry): readonly (Entry | undefined)[] {
    const last = this.#byTopic.get(topicKey(entry));
    return servicesOf(entry).map((service) => last?.get(service));
  }

  /** The last entry that may concern the services of another entry without listing them. */
  largeBefore(entry: Entry): Entry | undefined {
    const large = this.#large.get(topicKey(entry));
    return large && entry.services.every((each) => mayOmit(large, namespaceOf(each))) ? large : undefined;
  }

  /** Each subject with its last entry. */
  *all(): Generator<{ readonly subject: Subject; readonly entry: Entry }> {
    for (const last of this.#byTopic.values())
      for (const [service, entry] of last) {
        const { kind, code, object, attached } = entry;
        yield { subject: { kind, code, object, attached, service }, entry };
      }
  }

  /** The states that have begun and not ended. */
  open(): IteratorObject<{ readonly subject: Subject; readonly entry: Entry }> {
    return this.all().filter(({ entry }) => beginsState(entry));
  }
}

function servicesOf({ count, services }: Entry): readonly (ServiceName | undefined)[] {
  return count === 0 ? [undefined] : services;
}
