import { MAX_ATTACHED_PER_IMPORT } from "../../model/attached-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { KeyIndex } from "../../runtime/key-index.ts";

/**
 * Finds the Services that are attached to an import. Only the first {@link MAX_ATTACHED_PER_IMPORT} are admitted, and the others
 * wait for a place. So a new annotation never takes the endpoints of another Service away.
 */
export class AttachedIndex {
  readonly #admitted = new KeyIndex<ServiceName>();
  readonly #waiting = new KeyIndex<ServiceName>();

  add(imported: ServiceName, key: string): void {
    const hasPlace = this.#admitted.keysOf(imported).size < MAX_ATTACHED_PER_IMPORT;
    (hasPlace ? this.#admitted : this.#waiting).add(imported, key);
  }

  /** @returns the Service that gets the free place */
  delete(imported: ServiceName, key: string): string | undefined {
    const [next] = this.admittedTo(imported).has(key) ? this.#waiting.keysOf(imported) : [];
    this.#admitted.delete(imported, key);
    this.#waiting.delete(imported, next ?? key);
    if (next !== undefined) this.#admitted.add(imported, next);
    return next;
  }

  admittedTo(imported: ServiceName): ReadonlySet<string> {
    return this.#admitted.keysOf(imported);
  }
}
