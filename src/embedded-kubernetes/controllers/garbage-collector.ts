import type { KubeObject, ObjectKey, OwnerReference, ResourceName } from "../api/objects.ts";
import type { ObjectEvent } from "../api/storage.ts";
import { FOREGROUND, ORPHAN } from "../api/write/deletion.ts";
import type { Context } from "./context.ts";

interface Location {
  readonly resource: ResourceName;
  readonly key: ObjectKey;
}

/**
 * Deletes objects whose owners are all deleted. It also implements two propagation policies: Foreground deletes the dependents
 * before their owner, and Orphan keeps them.
 */
export function startGarbageCollector({ storage, queue, parts }: Context): void {
  /** Location of each object that has an owner, or a Foreground or Orphan finalizer, by UID. */
  const locations = new Map<string, Location>();
  /** UIDs of dependents by the UID of their owner. */
  const dependents = new Map<string, Set<string>>();
  const enqueue = queue.register("garbage", reconcile);
  parts.use(storage.subscribe(undefined, onEvent, { initial: true }));

  function onEvent({ type, resource, object, previous }: ObjectEvent): void {
    const { uid, ownerReferences = [], finalizers = [] } = object.metadata;
    for (const owner of previous?.metadata.ownerReferences ?? []) unlink(owner, uid);
    locations.delete(uid);
    if (type === "DELETED") {
      for (const dependent of dependents.get(uid) ?? []) enqueue(dependent);
      return;
    }
    for (const owner of ownerReferences)
      dependents.set(owner.uid, (dependents.get(owner.uid) ?? new Set()).add(uid));
    if (ownerReferences.length === 0 && !finalizers.includes(FOREGROUND) && !finalizers.includes(ORPHAN))
      return;
    locations.set(uid, { resource, key: object.metadata });
    enqueue(uid);
  }

  function unlink({ uid: owner }: OwnerReference, uid: string): void {
    const uids = dependents.get(owner);
    uids?.delete(uid);
    if (uids?.size === 0) dependents.delete(owner);
    if (locations.has(owner)) enqueue(owner);
  }

  function find(uid: string): KubeObject | undefined {
    const location = locations.get(uid);
    const object = location && storage.get(location.resource, location.key);
    return object?.metadata.uid === uid ? object : undefined;
  }

  function reconcile(uid: string): undefined {
    const object = find(uid);
    const { deletionTimestamp, ownerReferences = [], finalizers = [] } = object?.metadata ?? {};
    if (deletionTimestamp !== undefined) finish(uid, finalizers);
    else if (object && ownerReferences.length > 0 && !ownerReferences.some((owner) => exists(owner, object)))
      remove(uid, "Background");
  }

  function exists({ apiVersion, kind, name, uid }: OwnerReference, { metadata }: KubeObject): boolean {
    const info = storage.resourceOf(apiVersion, kind);
    if (info === undefined) return true; // An owner of an unknown kind cannot be checked.
    const namespace = info.namespaced ? metadata.namespace : undefined;
    return storage.get(info.resource, { namespace, name })?.metadata.uid === uid;
  }

  function finish(uid: string, finalizers: readonly string[]): void {
    const dependentUids = [...(dependents.get(uid) ?? [])];
    if (finalizers.includes(ORPHAN)) {
      for (const dependent of dependentUids) disown(dependent, uid);
      release(uid, ORPHAN);
    } else if (finalizers.includes(FOREGROUND)) {
      if (dependentUids.length === 0) release(uid, FOREGROUND);
      for (const dependent of dependentUids)
        if (find(dependent)?.metadata.deletionTimestamp === undefined) remove(dependent, "Foreground");
    }
  }

  function remove(uid: string, propagationPolicy: "Background" | "Foreground"): void {
    const location = locations.get(uid);
    if (location)
      storage.delete(location.resource, location.key, { preconditions: { uid }, propagationPolicy });
  }

  function disown(dependent: string, owner: string): void {
    const owners = find(dependent)?.metadata.ownerReferences ?? [];
    patch(dependent, {
      ownerReferences: owners.filter(({ uid }) => uid !== owner).map((other) => ({ ...other })),
    });
  }

  function release(uid: string, name: string): void {
    const finalizers = find(uid)?.metadata.finalizers ?? [];
    patch(uid, { finalizers: finalizers.filter((finalizer) => finalizer !== name) });
  }

  function patch(uid: string, metadata: Parameters<typeof storage.patch>[2]): void {
    const location = locations.get(uid);
    if (location) storage.patch(location.resource, location.key, { metadata: { uid, ...metadata } });
  }
}
