import { Ring } from "./ring.ts";
import type { Group } from "./scopes.ts";

/** The groups that share one budget of handshakes, in the order of their turns. */
export class Rotation {
  /** The groups of each namespace. */
  readonly namespaces = new Ring<Ring<Group>>();
  targetCount = 0;
  readonly #byNamespace = new Map<string, Ring<Group>>();

  add(group: Group): void {
    const ring = this.#byNamespace.getOrInsertComputed(group.namespace, () => new Ring());
    this.namespaces.add(ring.add(group));
  }

  delete(group: Group): void {
    const ring = this.#byNamespace.get(group.namespace)!;
    ring.delete(group);
    if (ring.size > 0) return;
    this.namespaces.delete(ring);
    this.#byNamespace.delete(group.namespace);
  }
}
