import { CLEANUP_FINALIZER } from "../kinds/crd.ts";
import { type KindDefinition, resourceOf } from "../kinds/definition.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES } from "../kinds/resources.ts";
import type { Namespace } from "../kinds/types.ts";
import type { KubeObject } from "../objects.ts";
import type { DeleteOptions } from "../storage.ts";
import { timeText } from "./server-fields.ts";

/** Finalizers of the propagation policies Foreground and Orphan. The garbage collector removes them. */
export const FOREGROUND = "foregroundDeletion";
export const ORPHAN = "orphan";

/** Sets the deletion timestamp, and the finalizers that the propagation policy requires. */
export function markDeleted(
  old: KubeObject,
  definition: KindDefinition,
  { propagationPolicy, gracePeriodSeconds }: DeleteOptions,
  nowMs: number,
): KubeObject {
  const { deletionTimestamp, deletionGracePeriodSeconds: before = Number.POSITIVE_INFINITY } = old.metadata;
  const isNamespace = resourceOf(definition) === NAMESPACES;
  // A second deletion can only shorten the grace period of the first.
  const grace = Math.min(before, definition.rules.graceSeconds?.(old, gracePeriodSeconds) ?? 0);
  const isLater = deletionTimestamp !== undefined && (isNamespace || grace === before);
  const next = {
    ...old,
    metadata: {
      ...old.metadata,
      finalizers: finalizersOf(old, definition, propagationPolicy),
      deletionTimestamp: isLater ? deletionTimestamp : timeText(nowMs + grace * 1000),
      ...(isNamespace ? {} : { deletionGracePeriodSeconds: grace }),
    },
  } as KubeObject;
  return isNamespace
    ? ({ ...next, status: { ...(old as Namespace).status, phase: "Terminating" } } as Namespace)
    : next;
}

function finalizersOf(
  { metadata }: KubeObject,
  definition: KindDefinition,
  policy: DeleteOptions["propagationPolicy"],
): readonly string[] {
  const finalizers = new Set(metadata.finalizers);
  const isDefinition = resourceOf(definition) === CUSTOM_RESOURCE_DEFINITIONS;
  if (isDefinition && metadata.deletionTimestamp === undefined) finalizers.add(CLEANUP_FINALIZER);
  if (policy === undefined) return [...finalizers];
  finalizers.delete(FOREGROUND);
  finalizers.delete(ORPHAN);
  if (policy !== "Background") finalizers.add(policy === "Foreground" ? FOREGROUND : ORPHAN);
  return [...finalizers];
}

/** Whether a deleted object can be removed: it has no grace period and no finalizers, including `spec.finalizers` of a Namespace. */
export function isRemovable(object: KubeObject): boolean {
  const { deletionTimestamp, finalizers = [], deletionGracePeriodSeconds = 0 } = object.metadata;
  const ofNamespace = object.kind === "Namespace" ? ((object as Namespace).spec?.finalizers ?? []) : [];
  const isHeld = finalizers.length + ofNamespace.length + deletionGracePeriodSeconds > 0;
  return deletionTimestamp !== undefined && !isHeld;
}
