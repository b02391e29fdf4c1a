import {
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
} from "../../model/well-known-labels.ts";
import { omit, pick } from "../../text/json.ts";
import { ENDPOINT_SLICES, keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ObjectWriter, WritableObject } from "../reconcile/object-writer.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import { OWN_ANNOTATIONS, OWN_LABELS } from "./slice-metadata.ts";

/** Deletes a slice, or empties it if it is deleted already: data planes use a slice for as long as a finalizer holds it. */
export async function removeSlice(
  slice: EndpointSliceObject,
  writer: ObjectWriter,
  outcome: ReconcileOutcome,
  signal: AbortSignal,
): Promise<void> {
  const { meta } = slice;
  const key = keyOf(meta);
  const result = await (meta.deleting
    ? writer.replace(ENDPOINT_SLICES, emptied(slice), meta, signal)
    : writer.remove(ENDPOINT_SLICES, key, meta, signal));
  outcome.addUnlessGone(`EndpointSlice ${key}`, result);
}

/**
 * An emptied slice belongs to no import and no cluster, so it is neither removed again nor restored after a restart. It keeps the
 * label of its Service, because Cilium up to 1.17 would otherwise keep its endpoints.
 */
function emptied({ meta, addressType }: EndpointSliceObject): WritableObject {
  const labels = {
    ...omit(meta.labels, OWN_LABELS),
    ...pick(meta.labels, [SERVICE_NAME_LABEL]),
    [SLICE_MANAGED_BY_LABEL]: SLICE_MANAGED_BY,
  };
  const annotations = omit(meta.annotations, OWN_ANNOTATIONS);
  return {
    metadata: { namespace: meta.namespace, name: meta.name, labels, annotations },
    addressType,
    ports: [],
    endpoints: [],
  };
}
