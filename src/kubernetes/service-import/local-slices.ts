import type { ServiceName } from "../../model/names.ts";
import { isIgnored, isRead } from "../endpoint-slice/endpoint-moves.ts";
import { removeSlice } from "../endpoint-slice/remove-slice.ts";
import { sourceOf } from "../endpoint-slice/write-slices.ts";
import { isBuiltIn } from "../informer/slice-owner.ts";
import { ENDPOINT_SLICES, ENDPOINTS, keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ApiContext } from "../reconcile/controller-context.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import { hasSelector } from "./derived-object.ts";
import type { ServiceView } from "./service-view.ts";

/** The EndpointSlices of a derived Service that list the pods of this cluster. */
export interface LocalSlices {
  /** Those that Kubernetes wrote for the selector. */
  readonly builtIn: readonly EndpointSliceObject[];
  /** Those that Causeway wrote. */
  readonly imported: readonly EndpointSliceObject[];
}

export function readLocalSlices(context: ApiContext, service: ServiceName, view: ServiceView): LocalSlices {
  const { informers, cluster } = context;
  return {
    builtIn: readBuiltIn(context, view),
    imported: informers.sliceIndex.ofImport(service).filter((slice) => sourceOf(slice) === cluster),
  };
}

/** Whether kube-proxy reads the imported slices, or ignores them. `missing`: they were deleted, or were never written. */
export function stateOfImported({ imported }: LocalSlices): "read" | "ignored" | "missing" {
  if (imported.some(({ meta }) => isRead(meta.labels))) return "read";
  return imported.length > 0 && imported.every(({ meta }) => isIgnored(meta.labels)) ? "ignored" : "missing";
}

/**
 * Deletes the Endpoints and EndpointSlices that Kubernetes wrote while the derived Service had a selector. Kubernetes keeps
 * these objects when the selector is removed, and part of the traffic would go to outdated endpoints.
 */
export async function removeBuiltInSlices(
  context: ApiContext,
  view: ServiceView,
  outcome: ReconcileOutcome,
  signal: AbortSignal,
): Promise<void> {
  const { writer } = context;
  // While the Service has a selector, Kubernetes would write the slices again. Removing the selector triggers a new reconcile.
  if (view.confirmed === undefined || hasSelector(view.confirmed)) return;
  const left = readBuiltIn(context, view);
  if (left.length === 0) return;
  // Delete the Endpoints object first: the built-in controller would create new slices from it.
  const key = keyOf(view.confirmed.meta);
  outcome.addUnlessGone(`Endpoints ${key}`, await writer.remove(ENDPOINTS, key, undefined, signal));
  for (const slice of left) await removeSlice(slice, writer, outcome, signal);
}

/**
 * Leaves out the slices that the daemon has just deleted. Empty if the Service belongs to another controller: its endpoints may
 * have been written by hand.
 */
function readBuiltIn({ informers, writer }: ApiContext, { confirmed }: ServiceView): LocalSlices["builtIn"] {
  if (!confirmed?.isManaged) return [];
  return informers.sliceIndex
    .ofService(keyOf(confirmed.meta))
    .filter(
      (slice) => isBuiltIn(slice) && writer.cacheHasOwnWrites(ENDPOINT_SLICES, keyOf(slice.meta), slice.meta),
    );
}
