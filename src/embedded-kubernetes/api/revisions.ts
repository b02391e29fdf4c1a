import type { KubeObject, ObjectKey } from "./objects.ts";
import { deepFreeze } from "./objects.ts";
import { StatusError } from "./status-error.ts";
import type { ObjectEvent } from "./storage.ts";

export interface Revision extends ObjectEvent {
  readonly revision: number;
  readonly bytes: number;
}

export interface RevisionLimits {
  readonly maxObjects: number;
  readonly maxBytes: number;
  readonly historyEvents: number;
}

export interface Snapshot {
  readonly objects: readonly KubeObject[];
  readonly revision: number;
}

interface Entry {
  readonly object: KubeObject;
  readonly bytes: number;
}

/** Objects of one resource. Keys are `<namespace>/<name>`, or `/<name>` in cluster-scoped kinds. `keys` is sorted, as in etcd. */
interface Collection {
  readonly entries: Map<string, Entry>;
  readonly keys: string[];
}

type Listener = (event: Revision) => void;

interface Subscription {
  readonly listener: Listener;
  readonly afterRevision: number;
  open: boolean;
}

type Delivery =
  | { readonly kind: "event"; readonly event: Revision }
  | { readonly kind: "initial"; readonly subscription: Subscription; readonly events: readonly Revision[] };

const HISTORY_BYTES_PER_OBJECT_BYTE = 0.5;

/**
 * A versioned store, which has the role of etcd. Each write increments the revision. The store keeps a limited history of
 * changes, so that a watch can resume, and all pages of a list show the same revision.
 */
export class Revisions {
  readonly #limits: RevisionLimits;
  readonly #collections = new Map<string, Collection>();
  readonly #subscriptions = new Set<Subscription>();
  #history: Revision[] = [];
  #historyBytes = 0;
  #revision = 1;
  #objectCount = 0;
  #bytes = 0;
  #deliveries: Delivery[] = [];
  /** By resource. Each page of a list needs the same snapshot. */
  readonly #lastSnapshots = new Map<string, Snapshot & { readonly namespace: string | undefined }>();

  constructor(limits: RevisionLimits) {
    this.#limits = limits;
  }

  get revision(): number {
    return this.#revision;
  }

  /** The history begins after this revision. */
  get compactedRevision(): number {
    return this.#revision - this.#history.length;
  }

  get objectCount(): number {
    return this.#objectCount;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(resource: string, key: ObjectKey): KubeObject | undefined {
    return this.#collections.get(resource)?.entries.get(keyOf(key))?.object;
  }

  count(resource: string): number {
    return this.#collections.get(resource)?.keys.length ?? 0;
  }

  /** Returns the current objects of one or all namespaces, sorted by key. */
  *values(resource: string, namespace?: string): IterableIterator<KubeObject> {
    const collection = this.#collections.get(resource);
    if (!collection) return;
    const prefix = namespace === undefined ? "" : `${namespace}/`;
    for (const key of collection.keys.slice(lowerBound(collection.keys, prefix))) {
      if (!key.startsWith(prefix)) return;
      const entry = collection.entries.get(key);
      if (entry) yield entry.object;
    }
  }

  /**
   * The objects at an earlier revision.
   * @throws StatusError Expired if the history does not include it
   */
  snapshot(resource: string, requested: number, namespace?: string): Snapshot {
    const revision = Math.min(requested, this.#revision);
    if (revision < this.compactedRevision) throw expired(revision, this.compactedRevision);
    let last = this.#lastSnapshots.get(resource);
    if (last?.revision !== revision || last.namespace !== namespace) {
      last = { revision, namespace, objects: this.#objectsAt(resource, revision, namespace) };
      this.#lastSnapshots.set(resource, last);
    }
    return { objects: last.objects, revision };
  }

  #objectsAt(resource: string, revision: number, namespace: string | undefined): readonly KubeObject[] {
    if (revision === this.#revision) return [...this.values(resource, namespace)];
    const past = new Map<string, KubeObject>();
    for (const object of this.values(resource, namespace)) past.set(keyOf(object.metadata), object);
    for (const event of this.#after(revision).reverse()) {
      if (event.resource !== resource) continue;
      if (namespace !== undefined && event.object.metadata.namespace !== namespace) continue;
      const key = keyOf(event.object.metadata);
      if (event.previous) past.set(key, event.previous);
      else past.delete(key);
    }
    const keys = [...past.keys()].sort();
    return keys.flatMap((key) => past.get(key) ?? []);
  }

  /**
   * Changes of a resource after a revision, oldest first.
   * @throws StatusError Expired if the history does not include all of them
   */
  since(resource: string, revision: number): readonly Revision[] {
    if (revision < this.compactedRevision) throw expired(revision, this.compactedRevision);
    return this.#after(revision).filter((event) => event.resource === resource);
  }

  /**
   * Writes a valid object, and sets its resource version.
   * @throws StatusError InternalError if the store is full
   */
  put(resource: string, draft: KubeObject): KubeObject {
    const revision = this.#revision + 1;
    const metadata = { ...draft.metadata, resourceVersion: String(revision) };
    const object = deepFreeze({ ...draft, metadata });
    const { bytes, before } = this.#store(resource, object);
    const type = before ? "MODIFIED" : "ADDED";
    this.#record({
      type,
      resource,
      object,
      ...(before ? { previous: before.object } : {}),
      revision,
      bytes,
    });
    return object;
  }

  *all(): IterableIterator<readonly [resource: string, object: KubeObject]> {
    for (const resource of this.#collections.keys()) {
      for (const object of this.values(resource)) yield [resource, object];
    }
  }

  /**
   * Loads the objects of another store before the first write, without events.
   * @throws StatusError InternalError if the store is full
   */
  restore(revision: number, objects: Iterable<readonly [resource: string, object: KubeObject]>): void {
    for (const [resource, object] of objects) this.#store(resource, deepFreeze(object));
    this.#revision = revision;
  }

  /** @returns the last state of the object, with the revision of the removal as resource version */
  remove(resource: string, last: KubeObject): KubeObject {
    const collection = this.#collectionOf(resource);
    const key = keyOf(last.metadata);
    const before = collection.entries.get(key);
    if (!before) return last;
    collection.entries.delete(key);
    collection.keys.splice(lowerBound(collection.keys, key), 1);
    this.#objectCount -= 1;
    this.#bytes -= before.bytes;
    const revision = this.#revision + 1;
    const object = deepFreeze({ ...last, metadata: { ...last.metadata, resourceVersion: String(revision) } });
    this.#record({
      type: "DELETED",
      resource,
      object,
      previous: before.object,
      revision,
      bytes: before.bytes,
    });
    return object;
  }

  /** Deletes the history. */
  compact(): void {
    this.#history = [];
    this.#historyBytes = 0;
  }

  /**
   * Calls the listener for each later change, in a microtask after the write. With `initial`, the listener receives the current
   * objects first.
   */
  subscribe(listener: Listener, initial?: { readonly resource: string | undefined }): Disposable {
    const subscription: Subscription = { listener, afterRevision: this.#revision, open: true };
    this.#subscriptions.add(subscription);
    if (initial) {
      const resources = initial.resource === undefined ? [...this.#collections.keys()] : [initial.resource];
      const events = resources.flatMap((resource) =>
        [...this.values(resource)].map((object) => addedEvent(resource, object)),
      );
      this.#deliver({ kind: "initial", subscription, events });
    }
    return {
      [Symbol.dispose]: () => {
        subscription.open = false;
        this.#subscriptions.delete(subscription);
      },
    };
  }

  #store(
    resource: string,
    object: KubeObject,
  ): { readonly bytes: number; readonly before: Entry | undefined } {
    const bytes = JSON.stringify(object).length;
    const collection = this.#collectionOf(resource);
    const key = keyOf(object.metadata);
    const before = collection.entries.get(key);
    this.#checkLimits(before, bytes);
    if (!before) {
      collection.keys.splice(lowerBound(collection.keys, key), 0, key);
      this.#objectCount += 1;
    }
    collection.entries.set(key, { object, bytes });
    this.#bytes += bytes - (before?.bytes ?? 0);
    return { bytes, before };
  }

  #collectionOf(resource: string): Collection {
    const known = this.#collections.get(resource);
    if (known) return known;
    const collection: Collection = { entries: new Map(), keys: [] };
    this.#collections.set(resource, collection);
    return collection;
  }

  #checkLimits(before: Entry | undefined, bytes: number): void {
    const { maxObjects, maxBytes } = this.#limits;
    const isMore = !before || bytes > before.bytes;
    if (!isMore) return;
    if (!before && this.#objectCount >= maxObjects) throw full(`${maxObjects} objects`);
    if (this.#bytes + bytes - (before?.bytes ?? 0) > maxBytes) throw full(`${maxBytes} bytes`);
  }

  #record(event: Revision): void {
    this.#revision = event.revision;
    this.#history.push(event);
    this.#historyBytes += event.bytes;
    this.#trimHistory();
    this.#deliver({ kind: "event", event });
  }

  /** Drops an eighth of the history at a time, which is cheaper than dropping one event per write. */
  #trimHistory(): void {
    const { historyEvents, maxBytes } = this.#limits;
    const maxHistoryBytes = maxBytes * HISTORY_BYTES_PER_OBJECT_BYTE;
    while (
      this.#history.length > historyEvents ||
      (this.#historyBytes > maxHistoryBytes && this.#history.length > 1)
    ) {
      const dropped = this.#history.splice(0, Math.ceil(this.#history.length / 8));
      for (const { bytes } of dropped) this.#historyBytes -= bytes;
    }
  }

  #after(revision: number): Revision[] {
    const count = this.#revision - revision;
    return count <= 0 ? [] : this.#history.slice(-count);
  }

  #deliver(delivery: Delivery): void {
    this.#deliveries.push(delivery);
    if (this.#deliveries.length === 1) queueMicrotask(() => this.#dispatchAll());
  }

  #dispatchAll(): void {
    for (let index = 0; index < this.#deliveries.length; index += 1) {
      const delivery = this.#deliveries[index];
      if (delivery) this.#dispatch(delivery);
    }
    this.#deliveries = [];
  }

  #dispatch(delivery: Delivery): void {
    if (delivery.kind === "event") {
      const { event } = delivery;
      for (const { listener, afterRevision, open } of this.#subscriptions) {
        if (open && event.revision > afterRevision) listener(event);
      }
      return;
    }
    for (const event of delivery.events)
      if (delivery.subscription.open) delivery.subscription.listener(event);
  }
}

function addedEvent(resource: string, object: KubeObject): Revision {
  return { type: "ADDED", resource, object, revision: Number(object.metadata.resourceVersion), bytes: 0 };
}

export function keyOf({ namespace, name }: ObjectKey): string {
  return `${namespace ?? ""}/${name}`;
}

/** Index of the first key that is equal or greater. */
function lowerBound(keys: readonly string[], key: string): number {
  return firstIndexWhere(keys, (each) => each >= key);
}

/** Binary search in a list whose matching items come last. @returns its length if none matches */
export function firstIndexWhere<T>(sorted: readonly T[], matches: (item: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(sorted[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

function expired(revision: number, compacted: number): StatusError {
  return new StatusError(410, "Expired", `too old resource version: ${revision} (${compacted})`);
}

function full(bound: string): StatusError {
  return new StatusError(
    500,
    "InternalError",
    `Internal error occurred: the object store is full: it holds ${bound}`,
  );
}
