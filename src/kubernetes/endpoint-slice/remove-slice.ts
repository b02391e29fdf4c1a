import {
  ORIGIN_ANNOTATION,
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
} from "../../model/well-known-labels.ts";
import { omit, pick } from "../../text/json.ts";
import { decodeMeta } from "../objects/decode-metadata.ts";
import { ENDPOINT_SLICES, keyOf } from "../objects/resources.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import type { ObjectWriter, WritableObject } from "../reconcile/object-writer.ts";
import type { ReconcileOutcome } from "../reconcile/reconcile-result.ts";
import type { WriteResult } from "../reconcile/write-result.ts";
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
    : deleteSlice(slice, writer, signal));
  outcome.addUnlessGone(`EndpointSlice ${key}`, result);
}

/**
 * Deletes a slice. If the slice has Pod references, an update first removes its endpoints, because Linkerd keeps the endpoints of a deleted
 * slice if their Pods no longer exist.
 * Slices that Kubernetes wrote are only deleted, because Causeway's admission policy forbids the daemon to update them.
 */
async function deleteSlice(
  slice: EndpointSliceObject,
  writer: ObjectWriter,
  signal: AbortSignal,
): Promise<WriteResult> {
  const { meta, isManaged, readyPods } = slice;
  if (!isManaged || readyPods === undefined) return writer.remove(ENDPOINT_SLICES, keyOf(meta), meta, signal);
  const update = await writer.replace(ENDPOINT_SLICES, withoutEndpoints(slice), meta, signal);
  // Delete the slice even if the update was refused, so that kube-proxy stops using its endpoints.
  if (update.kind !== "written" && update.kind !== "refused") return update;
  const updated = update.kind === "written" ? decodeMeta(update.object, String, []) : meta;
  return writer.remove(ENDPOINT_SLICES, keyOf(meta), updated ?? meta, signal);
}

/** Returns the slice without endpoints. It keeps its labels and owner references, so that it is found again if the deletion fails. */
function withoutEndpoints({ meta, addressType }: EndpointSliceObject): WritableObject {
  const { namespace, name, labels } = meta;
  const annotations = omit(meta.annotations, [ORIGIN_ANNOTATION]);
  const ownerReferences = meta.owners.map((owner) => ({ apiVersion: "v1", ...owner }));
  return {
    metadata: { namespace, name, labels, annotations, ownerReferences },
    addressType,
    ports: [],
    endpoints: [],
  };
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
