/** Rules that only the exporting cluster can apply, because they need the local Namespace object or the status of the ServiceExport. */
import type { ServiceExportState } from "../../model/record.ts";
import { isOfOtherInstance, type Promotion, primaryOf } from "../../model/term.ts";
import { CLOCK_SKEW_MS } from "./order.ts";
import type { TermInput } from "./term-view.ts";

/** Stands for the uid of a namespace that was deleted before this cluster could record it. */
const DELETED_UID = "deleted";

/**
 * Adds the uid of the service's namespace to a promotion that makes this cluster the primary.
 * @param isReported whether this cluster had lost its copy of the promotion, and has learned it again from a member. In that case,
 * `DELETED_UID` is added if the namespace is missing or newer than the promotion, because the original namespace was deleted.
 */
export function withNamespace(
  promotion: Promotion,
  { self, namespace, members }: TermInput,
  isReported: boolean,
): Promotion {
  if (primaryOf(promotion) !== self || isOfOtherInstance(promotion, members.instanceOf(self)))
    return promotion;
  const { sinceMs = Number.POSITIVE_INFINITY } = promotion;
  const isDeleted = namespace === undefined || (namespace.createdAtMs ?? 0) > sinceMs + CLOCK_SKEW_MS;
  const namespaceUid = isReported && isDeleted ? DELETED_UID : namespace?.uid;
  return { ...(namespaceUid && { namespaceUid }), ...promotion };
}

/**
 * Marks an export that clients must not use. There are two cases:
 * - The export was a standby, and its cluster has lost the stored terms.
 * - The export is the primary, but its namespace was recreated, so its data may be gone. Its endpoints are removed too.
 * @param wasStandby whether the status of the ServiceExport shows it as a standby
 */
export function markUnusable(
  state: ServiceExportState,
  namespaceUid: string | undefined,
  wasStandby: boolean,
): ServiceExportState {
  const { followed } = state.record;
  if (followed === undefined)
    return wasStandby ? { ...state, record: { ...state.record, hasForgottenTerms: true } } : state;
  if (followed.namespaceUid === undefined || followed.namespaceUid === namespaceUid) return state;
  const { externalAddresses: _, ...record } = state.record;
  const withheldEndpoints = state.endpoints.filter(({ ready }) => ready).length;
  return { ...state, record: { ...record, withheldEndpoints }, endpoints: [] };
}
