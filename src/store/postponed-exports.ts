import { DaemonError } from "../model/errors.ts";
import type { Withheld } from "../model/member.ts";
import type { ClusterId, ServiceName } from "../model/names.ts";
import { parseKey } from "../wire/keys.ts";
import { type RecordChange, recordBytes } from "./hash-tree.ts";
import { type ImportedObjects, MEMORY_REMEDY, type MemoryBudget } from "./memory-budget.ts";
import type { ChangeSource, ServiceIndex } from "./service-index.ts";
import type { RecordRefusal } from "./withheld.ts";

/** Where changes come from, and how their refusal is reported. */
export interface Delivery extends ChangeSource {
  /** Whether the origin has priority when memory is short. */
  readonly isPinned: boolean;
  readonly refused: (refusal: RecordRefusal) => void;
}

/** All changes of one export since the state that is in the index. */
interface Postponed {
  readonly changes: readonly RecordChange[];
  readonly delivery: Delivery;
}

/** About the records of 30 more endpoints. */
const SMALL_GROWTH_BYTES = 2_048;
/** No record needs more than this multiple of its size once it is decoded and imported. */
const MAX_EXPANSION = 50;
/** Memory for one postponed change. The record itself is part of its log. */
const CHANGE_BYTES = 120;

/**
 * Passes the changes of other clusters to the index while there is memory for them. Otherwise all changes of an export wait
 * together, and its previous state stays in use. Changes that need no more memory never wait.
 */
export class PostponedExports {
  readonly #index: ServiceIndex;
  readonly #memory: MemoryBudget;
  readonly #objects: ImportedObjects;
  readonly #byOrigin = new Map<ClusterId, Map<ServiceName, Postponed>>();

  constructor(index: ServiceIndex, memory: MemoryBudget, objects: ImportedObjects) {
    this.#objects = objects;
    this.#index = index;
    this.#memory = memory;
  }

  get isEmpty(): boolean {
    return this.#byOrigin.size === 0;
  }

  /** @param changes must contain all changed records of each export that they affect */
  apply(origin: ClusterId, changes: readonly RecordChange[], delivery: Delivery): void {
    const maxBytes =
      MAX_EXPANSION * changes.reduce((sum, { after }) => sum + (after ? recordBytes(after) : 0), 0);
    if (!this.#byOrigin.has(origin) && this.#memory.roomFor("newExport") > maxBytes) {
      this.#applyNow(origin, changes, delivery);
      return;
    }
    for (const [service, group] of Map.groupBy(changes, serviceOf)) {
      if (service === undefined) this.#applyNow(origin, group, delivery);
      else this.#applyExport(origin, service, group, delivery);
    }
  }

  /** Applies the postponed changes for which there is memory now. Yields after each export. */
  *resume(): Generator<void, void> {
    for (const [origin, exports] of this.#byOrigin) {
      for (const [service, { changes, delivery }] of exports) {
        if (this.#fits(origin, service, changes, delivery)) {
          this.#delete(origin, service);
          this.#applyNow(origin, changes, delivery);
        }
        yield;
      }
    }
  }

  withheldOf(origin: ClusterId): readonly Withheld[] {
    const exports = this.#byOrigin.get(origin);
    if (exports === undefined) return [];
    const [example] = exports.keys();
    const message = `${exports.size} new or grown exports are not imported, such as ${example}: ${MEMORY_REMEDY}`;
    return [{ reason: "MemoryFull", count: exports.size, message }];
  }

  forget(origin: ClusterId): void {
    for (const service of this.#byOrigin.get(origin)?.keys() ?? []) this.#delete(origin, service);
  }

  #applyExport(
    origin: ClusterId,
    service: ServiceName,
    next: readonly RecordChange[],
    latest: Delivery,
  ): void {
    const isFirst = !this.#byOrigin.has(origin);
    const before = this.#delete(origin, service);
    const changes = before === undefined ? next : joinChanges(before.changes, next);
    // The age of an export is checked against the time at which it first arrived.
    const evidence = before?.delivery.evidence;
    const delivery = evidence === undefined ? latest : { ...latest, evidence };
    if (this.#fits(origin, service, changes, delivery)) {
      this.#applyNow(origin, changes, delivery);
      return;
    }
    const exports = this.#byOrigin.get(origin) ?? new Map<ServiceName, Postponed>();
    this.#byOrigin.set(origin, exports.set(service, { changes, delivery }));
    this.#memory.addExports(changes.length * CHANGE_BYTES);
    if (isFirst)
      delivery.refused({ reason: "MemoryFull", message: `Cannot import ${service}: ${MEMORY_REMEDY}` });
  }

  #fits(
    origin: ClusterId,
    service: ServiceName,
    changes: readonly RecordChange[],
    { isPinned }: Delivery,
  ): boolean {
    const services = this.#index.of(origin);
    const isIndexed = services?.has(service) === true;
    // An export that is in use must stay: it was restored at the start, or the leader among the replicas has imported it.
    if (services?.restored?.has(service) || (!isIndexed && this.#objects.hasSlices(origin, service)))
      return true;
    let bytes = 0;
    for (const { before, after } of changes)
      bytes += (after ? recordBytes(after) : 0) - (before ? recordBytes(before) : 0);
    if (bytes <= 0) return true;
    if (!isIndexed) return this.#memory.roomFor(isPinned ? "largeGrowth" : "newExport") > 0;
    return this.#memory.roomFor(isPinned || bytes <= SMALL_GROWTH_BYTES ? "smallGrowth" : "largeGrowth") > 0;
  }

  #applyNow(origin: ClusterId, changes: readonly RecordChange[], delivery: Delivery): void {
    for (const refusal of this.#index.apply(origin, changes, delivery)) delivery.refused(refusal);
  }

  #delete(origin: ClusterId, service: ServiceName): Postponed | undefined {
    const exports = this.#byOrigin.get(origin);
    const postponed = exports?.get(service);
    if (exports === undefined || postponed === undefined) return undefined;
    exports.delete(service);
    if (exports.size === 0) this.#byOrigin.delete(origin);
    this.#memory.addExports(-postponed.changes.length * CHANGE_BYTES);
    return postponed;
  }
}

/** @returns undefined for a record that belongs to no export. The index reports it if its key is invalid */
function serviceOf({ before, after }: RecordChange): ServiceName | undefined {
  try {
    const key = parseKey((after ?? before)!.key);
    return "service" in key ? key.service : undefined;
  } catch (cause) {
    if (cause instanceof DaemonError) return undefined;
    throw cause;
  }
}

/** Returns the changes from the state before `first` to the state after `second`. */
function joinChanges(
  first: readonly RecordChange[],
  second: readonly RecordChange[],
): readonly RecordChange[] {
  const byKey = Map.groupBy([...first, ...second], ({ before, after }) => (after ?? before)!.key);
  return [...byKey.values()].flatMap((changes) => {
    const [{ before }, { after }] = [changes[0]!, changes.at(-1)!];
    return before === undefined && after === undefined
      ? []
      : { ...(before && { before }), ...(after && { after }) };
  });
}
