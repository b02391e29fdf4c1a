import type { Clock } from "../../runtime/clock.ts";
import { EVENTS } from "../api/kinds/resources.ts";
import type { Condition } from "../api/kinds/types.ts";
import type { KubeObject, ObjectKey, OwnerReference, ResourceName } from "../api/objects.ts";
import { StatusError } from "../api/status-error.ts";
import type { Storage } from "../api/storage.ts";
import { timeText } from "../api/write/server-fields.ts";
import type { WorkQueue } from "./queue.ts";

export interface Context {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly queue: WorkQueue;
  /** Resources to be disposed of with the controllers. */
  readonly parts: DisposableStack;
}

/** `<namespace>/<name>`, or `<name>` for cluster-scoped kinds. */
export function keyOf({ namespace, name }: ObjectKey): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

export function parseKey(key: string): ObjectKey {
  const [name = "", namespace] = key.split("/").reverse();
  return namespace === undefined ? { name } : { namespace, name };
}

export function timestamp(clock: Clock): string {
  return timeText(clock.wall());
}

export function controllerOf({ metadata }: KubeObject): OwnerReference | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

/** Metadata of an object that a controller creates for its owner. */
export function ownedBy({ apiVersion, kind, metadata }: KubeObject) {
  const { name, uid, namespace } = metadata;
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }];
  return { ...(namespace === undefined ? {} : { namespace }), ownerReferences };
}

export function childrenOf<T extends KubeObject>(
  { storage }: Context,
  children: ResourceName<T>,
  { metadata }: KubeObject,
): readonly T[] {
  const all = storage.list(children, { namespace: metadata.namespace });
  return all.filter((child) => controllerOf(child)?.uid === metadata.uid);
}

/** Enqueues all objects of a kind at the start, and each one that changes. */
export function watchOwn<T extends KubeObject>(
  { storage, parts }: Context,
  resource: ResourceName<T>,
  enqueue: (key: string) => void,
): void {
  parts.use(storage.subscribe(resource, ({ object }) => enqueue(keyOf(object.metadata)), { initial: true }));
}

/** Enqueues the owner of each child that changes. */
export function watchChildren<T extends KubeObject>(
  { storage, parts }: Context,
  children: ResourceName<T>,
  ownerKind: string,
  enqueue: (key: string) => void,
): void {
  parts.use(
    storage.subscribe(children, ({ object }) => {
      const owner = controllerOf(object);
      if (owner?.kind === ownerKind)
        enqueue(keyOf({ namespace: object.metadata.namespace, name: owner.name }));
    }),
  );
}

/** Merges conditions. `lastTransitionTime` changes only if the condition's `status` changes. */
export function mergeConditions(
  present: readonly Condition[] = [],
  updates: readonly Condition[],
  now: string,
): readonly Condition[] {
  const others = present.filter(({ type }) => !updates.some((condition) => condition.type === type));
  const merged = updates.map((condition) => {
    const old = present.find(({ type, status }) => type === condition.type && status === condition.status);
    return { ...condition, lastTransitionTime: old?.lastTransitionTime ?? now };
  });
  return [...others, ...merged];
}

export function recordEvent(
  { storage, clock }: Context,
  { apiVersion, kind, metadata }: KubeObject,
  component: string,
  reason: string,
  message: string,
): void {
  const { name, uid, namespace = "default" } = metadata;
  const now = timestamp(clock);
  try {
    storage.create(EVENTS, {
      metadata: { namespace, generateName: `${name}.` },
      involvedObject: { apiVersion, kind, namespace, name, uid },
      type: "Normal",
      reason,
      message,
      count: 1,
      firstTimestamp: now,
      lastTimestamp: now,
      source: { component },
    });
  } catch (error) {
    // Ignore a StatusError, which occurs if the namespace is terminating and accepts no new objects.
    if (!(error instanceof StatusError)) throw error;
  }
}
