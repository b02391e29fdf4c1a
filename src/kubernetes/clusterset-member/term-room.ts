import { type ClusterId, namespaceOf, type ServiceName } from "../../model/names.ts";
import { MAX_STORED_TERMS } from "../../model/term.ts";

/** Maximum number of terms that one member can have in one namespace. */
export const MAX_TERMS_PER_NAMESPACE = 100;
/** With this weight, a member alone can fill ten namespaces. Each further one gets about five sixths of the one before. */
const NAMESPACE_WEIGHT = 10;

/**
 * Divides the places for stored terms among members and their namespaces. A place is never taken away. Each gets another place only
 * while more are free than it holds, so it always leaves room for the others.
 */
export class TermRoom {
  /** The member that each place is counted for. */
  readonly #places = new Map<ServiceName, ClusterId>();
  /** By member, and by `member/namespace`. */
  readonly #counts = new Map<string, number>();

  has(service: ServiceName): boolean {
    return this.#places.has(service);
  }

  /** @param isStored whether the term has had a place before the start, and keeps it whatever its member holds */
  request(service: ServiceName, member: ClusterId, isStored = false): void {
    const free = MAX_STORED_TERMS - this.#places.size;
    const [ofMember = 0, ofNamespace = 0] = keysOf(service, member).map((key) => this.#counts.get(key));
    const isWithinShare =
      ofNamespace < MAX_TERMS_PER_NAMESPACE && ofMember + NAMESPACE_WEIGHT * ofNamespace < free;
    if (this.has(service) || free === 0 || !(isWithinShare || isStored)) return;
    this.#places.set(service, member);
    this.#count(service, member, 1);
  }

  release(service: ServiceName): void {
    const member = this.#places.get(service);
    this.#places.delete(service);
    if (member !== undefined) this.#count(service, member, -1);
  }

  #count(service: ServiceName, member: ClusterId, change: number): void {
    for (const key of keysOf(service, member)) {
      const count = (this.#counts.get(key) ?? 0) + change;
      if (count === 0) this.#counts.delete(key);
      else this.#counts.set(key, count);
    }
  }
}

function keysOf(service: ServiceName, member: ClusterId): readonly string[] {
  return [member, `${member}/${namespaceOf(service)}`];
}
