import {
  ATTACHED_CLUSTER_LABEL,
  HEADLESS_LABEL,
  MOVED_ANNOTATION,
  ORIGIN_ANNOTATION,
  RECORD_ANNOTATION,
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_CLUSTER_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../model/well-known-labels.ts";
import type { SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { StringMap } from "../../text/json.ts";
import { omit } from "../../text/json.ts";
import { type AlteredContents, sliceContent, sliceDigest } from "../objects/slice-content.ts";
import type { EndpointSliceObject } from "../objects/types.ts";
import { isSameOrigin, originText } from "./origin-annotation.ts";
import { isSameRecord, recordText } from "./record-annotation.ts";

/** Labels and annotations that only this daemon sets and removes. */
export const OWN_LABELS = [
  SOURCE_SERVICE_LABEL,
  SOURCE_CLUSTER_LABEL,
  SLICE_MANAGED_BY_LABEL,
  SERVICE_NAME_LABEL,
  HEADLESS_LABEL,
  ATTACHED_CLUSTER_LABEL,
] as const;
export const OWN_ANNOTATIONS = [RECORD_ANNOTATION, ORIGIN_ANNOTATION, MOVED_ANNOTATION] as const;

/**
 * Labels and annotations for a slice to write, including those that other controllers have added.
 * @param moved value of {@link MOVED_ANNOTATION}
 */
export function sliceMetadata(
  plan: SlicePlan,
  observed: EndpointSliceObject | undefined,
  moved?: string,
): { readonly labels: StringMap; readonly annotations: StringMap } {
  return {
    labels: { ...omit(observed?.meta.labels, OWN_LABELS), ...plan.labels },
    annotations: {
      ...omit(observed?.meta.annotations, OWN_ANNOTATIONS),
      ...planAnnotations(plan),
      ...(moved === undefined ? {} : { [MOVED_ANNOTATION]: moved }),
    },
  };
}

/** The annotations that `restoreRecords` reads after a restart. */
export function planAnnotations(plan: SlicePlan): StringMap {
  const origin = originText(plan);
  return {
    ...(plan.record === undefined ? {} : { [RECORD_ANNOTATION]: recordText(plan.record) }),
    ...(origin === undefined ? {} : { [ORIGIN_ANNOTATION]: origin }),
  };
}

/**
 * Whether a slice has the planned content, labels and annotations. The version in {@link RECORD_ANNOTATION} is ignored, so that a
 * new version alone causes no write.
 */
export function isAsPlanned(
  { meta, digest }: EndpointSliceObject,
  plan: SlicePlan,
  moved?: string,
  altered?: AlteredContents,
): boolean {
  return (
    meta.annotations[MOVED_ANNOTATION] === moved &&
    isSameOrigin(meta.annotations[ORIGIN_ANNOTATION], plan) &&
    OWN_LABELS.every((label) => meta.labels[label] === plan.labels[label]) &&
    isSameRecord(meta.annotations[RECORD_ANNOTATION], plan.record) &&
    digest === (altered?.digestOf(sliceContent(plan)) ?? sliceDigest(sliceContent(plan)))
  );
}
